package delegate_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

const lockField, colourField, checksumField = "X-Amz-Object-Lock-Mode", "X-Amz-Meta-Colour", "X-Amz-Checksum-Crc32"

// TestClientsGetTheirOwnHeader reads an object whose cached header is another one than S3 shows to the client.
func TestClientsGetTheirOwnHeader(t *testing.T) {
	for _, c := range []struct {
		name, method           string
		signed                 http.Header
		shownLock              string
		lock, colour, checksum string
	}{
		{"a GET with the right", "GET", nil, "COMPLIANCE", "COMPLIANCE", "new", "sum"},
		{"a GET without it", "GET", nil, "", "", "new", "sum"},
		{"a HEAD with the right", "HEAD", nil, "COMPLIANCE", "COMPLIANCE", "new", "sum"},
		{"a HEAD without it", "HEAD", nil, "", "", "new", "sum"},
		{"a HEAD of a range", "HEAD", http.Header{"Range": {"bytes=1-2"}}, "COMPLIANCE", "COMPLIANCE", "new", ""},
		{"a signed range", "GET", http.Header{"Range": {"bytes=1-2"}}, "COMPLIANCE", "", "old", ""},
	} {
		f, j := gatewaytest.StartDelegated(t, nil, nil)
		held := f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", 1000)
		held.Result.Prepared = new(object.Prepared)
		held.Result.Info.Header = []object.Field{
			{Name: checksumField, Value: "sum"}, {Name: colourField, Value: "old"}, {Name: lockField, Value: "GOVERNANCE"},
		}
		j.Header = []object.Field{{Name: colourField, Value: "new"}}
		if c.shownLock != "" {
			j.Header = append(j.Header, object.Field{Name: lockField, Value: c.shownLock})
		}
		for range 2 { // the second permission is remembered
			r := f.NewRequest(c.method, "/acme/k", "", c.signed)
			r.Host = "s3.test"
			r.Header.Set("X-Amz-Checksum-Mode", "ENABLED")
			alice.Sign(r)
			h := f.Send(r).Header
			if h.Get(lockField) != c.lock || h.Get(colourField) != c.colour || h.Get(checksumField) != c.checksum {
				t.Errorf("%s: got %v, want the lock %q, the colour %q and the checksum %q", c.name, h, c.lock, c.colour, c.checksum)
			}
		}
		if asked := len(j.TakeRequests()); asked != 1 {
			t.Errorf("%s: S3 got %d requests, want 1", c.name, asked)
		}
	}
}

// TestPreparedLinesAreNotShared has two clients read an object from memory, whose header lines the gateway caches.
func TestPreparedLinesAreNotShared(t *testing.T) {
	f, j := gatewaytest.StartDelegated(t, nil, nil)
	held := &f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", 1000).Result
	held.Prepared, held.Info.Header = new(object.Prepared), []object.Field{{Name: lockField, Value: "GOVERNANCE"}}
	for _, lock := range []string{"COMPLIANCE", "GOVERNANCE"} {
		j.Header = []object.Field{{Name: lockField, Value: lock}}
		if got := sendToS3(f, "/acme/k", http.Header{"Referer": {lock}}).Header.Get(lockField); got != lock {
			t.Errorf("got the lock %q, want %q", got, lock)
		}
	}
}

// TestARememberedHeaderEndsWithItsEntry changes an object through the node, between identical requests.
func TestARememberedHeaderEndsWithItsEntry(t *testing.T) {
	for name, write := range map[string]func(*object.Info, *gatewaytest.VerifyingS3){
		"a purge": func(info *object.Info, _ *gatewaytest.VerifyingS3) { info.PurgeIndex.Applied++ },
		"another date": func(info *object.Info, j *gatewaytest.VerifyingS3) {
			j.Modified = j.Modified.Add(time.Second)
			info.LastModified = j.Modified
		},
		"other bytes": func(info *object.Info, j *gatewaytest.VerifyingS3) {
			j.ETag = `"2"`
			info.ETag, info.Version = j.ETag, object.VersionOf(j.ETag, info.Size)
		},
	} {
		f, j := gatewaytest.StartDelegated(t, nil, nil)
		held := f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", 1000)
		held.Result.Info.Header = []object.Field{{Name: lockField, Value: "GOVERNANCE"}} // S3 is asked for its header
		sendToS3(f, "/acme/k", nil)
		write(&held.Result.Info, j)
		j.Header = []object.Field{{Name: colourField, Value: "new"}}
		for range 2 {
			if got := sendToS3(f, "/acme/k", nil); got.Status != http.StatusOK || got.Header.Get(colourField) != "new" {
				t.Errorf("%s: got %d %v, want the new header", name, got.Status, got.Header)
			}
		}
		if asked := len(j.TakeRequests()); asked != 2 {
			t.Errorf("%s: S3 got %d requests, want one before the write and one after it", name, asked)
		}
	}
}

// TestOnlyTheAllowedETagIsServed has a store at which the name means another object for the client than for the node.
func TestOnlyTheAllowedETagIsServed(t *testing.T) {
	const own = "the client's own"
	for name, c := range map[string]struct {
		answer object.Permission
		header http.Header
		status int
		body   string
	}{
		"another tenant's bucket": {object.Permission{Status: 200, ETag: `"own"`}, nil, 200, own},
		"a range of it":           {object.Permission{Status: 200, ETag: `"own"`}, http.Header{"Range": {"bytes=4-9"}}, 206, own[4:10]},
		"an object without ETag":  {object.Permission{Status: 200, LastModified: gatewaytest.Modified}, nil, 200, own},
		"a 304 for it":            {object.Permission{Status: 304, ETag: `"own"`}, http.Header{"If-None-Match": {`"own"`}}, 304, ""},
		"a 304 without ETag":      {object.Permission{Status: 304}, http.Header{"If-None-Match": {`"own"`}}, 304, ""},
		"a page of the store":     {object.Permission{Status: 200}, nil, 403, "<Code>AccessDenied</Code>"},
	} {
		f, _ := gatewaytest.StartDelegated(t, nil, func(b *serve.Route) {
			b.S3Access.Permit = func(_ context.Context, w *object.Write) (*object.Permission, error) {
				answer, size := c.answer, int64(len(own))
				if w.Signed.WantsObject && answer.Status == http.StatusOK {
					info := &object.Info{ETag: answer.ETag, Size: size}
					answer.Object = &object.Fetched{Info: info, Size: size, Length: size, Body: io.NopCloser(strings.NewReader(own))}
				}
				return &answer, nil
			}
		})
		f.HoldInAcme("k")
		for range 2 { // the second might be remembered
			got := sendToS3(f, "/acme/k", c.header)
			if got.Status != c.status || !strings.Contains(string(got.Body), c.body) || got.Header.Get("ETag") == `"1"` {
				t.Errorf("%s: got %d %v %.100q, want %d %q", name, got.Status, got.Header, got.Body, c.status, c.body)
			}
		}
	}
}

// TestVariantsNeedTheAllowedSource has a handler that serves a variant in place of each object.
func TestVariantsNeedTheAllowedSource(t *testing.T) {
	for etag, want := range map[string]int{`"1"`: http.StatusOK, `"own"`: http.StatusServiceUnavailable} {
		f, j := gatewaytest.StartDelegated(t, nil, func(b *serve.Route) {
			b.Variants = []serve.Middleware{func(next serve.Handler) serve.Handler {
				return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
					x.Variant.Description = "small"
					return next.Serve(ctx, x)
				})
			}}
		})
		f.HoldInAcme("k")
		info := &f.Node.Hold(object.Key{Bucket: "acme", Name: "k", Variant: "small"}, "small", 10).Result.Info
		info.Header = []object.Field{{Name: "Content-Type", Value: "image/webp"}, {Name: lockField, Value: "GOVERNANCE"}}
		j.ETag = etag
		got := sendToS3(f, "/acme/k", nil)
		isVariant := got.Header.Get("Content-Type") == "image/webp"
		if got.Status != want || isVariant != (want == http.StatusOK) || got.Header.Get(lockField) != "" {
			t.Errorf("S3 allows %s: got %d %v, want %d without a lock", etag, got.Status, got.Header, want)
		}
	}
}

// TestAHitAsksForAByteOnlyIfItsHeaderMayBePersonal prepares an object, and looks at the requests of the next hit.
func TestAHitAsksForAByteOnlyIfItsHeaderMayBePersonal(t *testing.T) {
	lock := object.Field{Name: lockField, Value: "COMPLIANCE"}
	type world struct {
		*gatewaytest.Gateway
		s3     *gatewaytest.VerifyingS3
		cached *object.Info
	}
	for name, c := range map[string]struct {
		prepare      func(world)
		signed       http.Header
		conditions   []string // If-None-Match of each request
		lock, colour string
	}{
		"an ordinary object": {prepare: func(world) {}, conditions: []string{`"1"`}, colour: "cached"},
		"a lock that no node has seen": {
			prepare: func(w world) { w.s3.Header = append(w.s3.Header, lock) }, conditions: []string{`"1"`}, colour: "cached",
		},
		"a lock that only the node may see": {
			prepare: func(w world) { w.cached.Header = append(w.cached.Header, lock) }, conditions: []string{""}, colour: "own",
		},
		"a lock that a HEAD has shown": {
			prepare: func(w world) {
				w.cached.Header, w.s3.Header = w.s3.Header, append(w.s3.Header, lock)
				w.Do("HEAD", w.s3.Presign(alice, "HEAD", "/acme/k"), "Host", "s3.test")
			},
			conditions: []string{""}, lock: lock.Value, colour: "own",
		},
		"other metadata in a HEAD": {
			prepare:    func(w world) { w.Do("HEAD", w.s3.Presign(alice, "HEAD", "/acme/k"), "Host", "s3.test") },
			conditions: []string{""}, colour: "own",
		},
		"the same metadata in a HEAD": {
			prepare: func(w world) {
				w.s3.Header = append(slices.Clone(w.cached.Header), object.Field{Name: "X-Ratelimit-Remaining", Value: "7"})
				w.Do("HEAD", w.s3.Presign(alice, "HEAD", "/acme/k"), "Host", "s3.test")
			},
			conditions: []string{`"1"`}, colour: "cached",
		},
		"another version id": {prepare: func(w world) { w.s3.VersionID = "2" }, conditions: []string{`"1"`, ""}, colour: "own"},
		"a replica's copy":   {prepare: func(w world) { w.cached.Replica = true }, conditions: []string{""}, colour: "own"},
		"another date": {
			prepare: func(w world) { w.s3.Modified = w.s3.Modified.Add(time.Second) }, conditions: []string{`"1"`, ""}, colour: "own",
		},
		"another date, again": {
			prepare: func(w world) {
				w.s3.Modified = w.s3.Modified.Add(time.Second)
				sendToS3(w.Gateway, "/acme/k", http.Header{"Referer": {"first"}})
			},
			conditions: []string{""}, colour: "own",
		},
		"a store whose 304 has had no date": {
			prepare: func(w world) {
				w.HoldInAcme("other")
				w.s3.Modified = time.Time{}
				sendToS3(w.Gateway, "/acme/other", nil)
			},
			conditions: []string{""}, colour: "own",
		},
		"a date of the client": {
			prepare: func(world) {}, signed: http.Header{"If-Modified-Since": {"Mon, 01 Jan 2001 00:00:00 GMT"}},
			conditions: []string{""}, colour: "own",
		},
	} {
		f, s3 := gatewaytest.StartDelegated(t, nil, nil)
		cached := &f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", 1000).Result.Info
		cached.Header, s3.Header = []object.Field{{Name: colourField, Value: "cached"}}, []object.Field{{Name: colourField, Value: "own"}}
		c.prepare(world{f, s3, cached})
		s3.TakeRequests()
		got := sendToS3(f, "/acme/k", c.signed)
		var conditions []string
		for _, r := range s3.TakeRequests() {
			conditions = append(conditions, gatewaytest.HeaderOf(r).Get("If-None-Match"))
		}
		if !slices.Equal(conditions, c.conditions) {
			t.Errorf("%s: S3 got the conditions %q, want %q", name, conditions, c.conditions)
		}
		if h := got.Header; len(got.Body) != 1000 || h.Get(lockField) != c.lock || h.Get(colourField) != c.colour {
			t.Errorf("%s: got %d %v, want the lock %q and the colour %q", name, got.Status, h, c.lock, c.colour)
		}
	}
}
