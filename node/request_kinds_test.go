package node_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/node"
)

// kinds returns the kind that each request had when it was sent, without repetitions.
func (s *timedS3) kinds() (all []object.RequestKind) {
	for _, r := range s.requests() {
		all = append(all, r.kind)
	}
	return slices.Compact(all)
}

func TestRequestsSayWhatTheyAreFor(t *testing.T) {
	const first, resume, ahead, background = object.KindFirst, object.KindResume, object.KindAhead, object.KindBackground
	prewarm := get("k")
	prewarm.Prewarm = true
	for name, row := range map[string]struct {
		size, breaksAt int64
		parallel       int
		req            *object.ReadRequest
		want           []object.RequestKind
	}{
		"a broken body":   {size: 2 * mib, breaksAt: mib + 1, req: get("k"), want: []object.RequestKind{first, resume}},
		"the next extent": {size: object.ExtentBytes + mib, req: get("k"), want: []object.RequestKind{first, ahead}},
		"parallel parts":  {size: 32 * mib, parallel: 8, req: get("k"), want: []object.RequestKind{first, ahead}},
		"prewarming":      {size: mib, req: prewarm, want: []object.RequestKind{background}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) { b.Parallel = row.parallel }))
			o := s3.put("k", "1", row.size)
			s3.serve(connection{rate: 10 * mib}, connection{rate: 10 * mib, breaksAt: row.breaksAt})
			n.read(t, row.req, o)
			if got := s3.kinds(); !slices.Equal(got, row.want) {
				t.Errorf("got the kinds %v, want %v", got, row.want)
			}
		})
	}
}

// attempt is what a request has told the origin.
type attempt struct {
	kind  object.RequestKind
	cause object.Cause
}

// noMotive stands for the cause of a request without a motive.
const noMotive = object.CauseCount

func (s *timedS3) attempts() (all []attempt) {
	for _, r := range s.requests() {
		a := attempt{r.kind, noMotive}
		if r.motive != nil {
			a.cause = r.motive.Cause
		}
		all = append(all, a)
	}
	return all
}

func TestPriorityAndMotiveReachEachRequest(t *testing.T) {
	const first, resume, background = object.KindFirst, object.KindResume, object.KindBackground
	const uncached, expired, requested = object.CauseUncached, object.CauseExpired, object.CauseRequested
	const stale, staleButUsable = 2 * time.Hour, time.Hour + time.Second
	noStore := &object.CacheControl{NoStore: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	low, key, ofVariant := object.NewPriority(background), get("k").Key, variant("k", 100).Key
	lastByte := object.Range{Kind: object.Suffix, Last: 1}
	for name, row := range map[string]struct {
		req        object.ReadRequest
		size       int64
		breaksAt   int64         // of the first body
		cachedFor  time.Duration // since a client has sent the same request; 0 for a cold cache
		isUnstored bool
		want       []attempt
	}{
		"a client's miss":   {req: object.ReadRequest{Key: key}, want: []attempt{{first, uncached}}},
		"a background miss": {req: object.ReadRequest{Key: key, Priority: low}, want: []attempt{{background, uncached}}},
		"a background HEAD and a gap": {
			req:  object.ReadRequest{Key: key, Range: lastByte, Priority: low},
			want: []attempt{{background, uncached}, {background, noMotive}},
		},
		"prewarming a gap": {
			req:  object.ReadRequest{Key: key, Range: lastByte, Prewarm: true},
			want: []attempt{{background, uncached}, {background, object.CausePrewarm}},
		},
		"a background revalidation": {
			req: object.ReadRequest{Key: key, Priority: low}, cachedFor: stale, want: []attempt{{background, expired}},
		},
		"a revalidation without a reader": {
			req: object.ReadRequest{Key: key}, cachedFor: staleButUsable, want: []attempt{{background, expired}},
		},
		"an unshared GET": {
			req: object.ReadRequest{Key: key, CacheControl: noStore, Priority: low}, want: []attempt{{background, requested}},
		},
		"an unshared HEAD": {
			req:  object.ReadRequest{Key: key, HeadOnly: true, CacheControl: noStore, Priority: low},
			want: []attempt{{background, requested}},
		},
		"a range that is not stored": {
			req: object.ReadRequest{Key: key, Range: lastByte, Priority: low}, isUnstored: true,
			want: []attempt{{background, uncached}, {background, uncached}},
		},
		"a broken body that is not stored": {
			req: object.ReadRequest{Key: key, Priority: low}, isUnstored: true, breaksAt: 100,
			want: []attempt{{background, uncached}, {background, noMotive}},
		},
		"a broken small body": {
			req: object.ReadRequest{Key: key, Priority: low}, breaksAt: 100,
			want: []attempt{{background, uncached}, {first, uncached}}, // a chunk fetch that adopts a GET begins as a client's
		},
		"a broken large body": {
			req: object.ReadRequest{Key: key}, size: 2 * mib, breaksAt: mib + 1,
			want: []attempt{{first, uncached}, {resume, noMotive}},
		},
		"the source of a variant, which any reader may share": {
			req: object.ReadRequest{Key: ofVariant, Priority: low}, want: []attempt{{first, uncached}},
		},
		"the revalidation of a variant": {
			req: object.ReadRequest{Key: ofVariant, Priority: low}, cachedFor: stale, want: []attempt{{background, expired}},
		},
	} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) {
				b.Freshness.StaleWhileRevalidate, b.Freshness.Unstored = time.Minute, row.isUnstored
			}), func(o *node.Options) { o.Deriver = deriverOn{new(fakeDeriver), ""} })
			s3.put("k", "1", cmp.Or(row.size, 1000))
			read := func(req object.ReadRequest) {
				res, err := n.Open(t.Context(), &req)
				testkit.Must(t, err)
				defer res.CloseBody()
				if res.Body != nil {
					_, err = io.Copy(io.Discard, res.Body)
					testkit.Must(t, err)
				}
			}
			if row.cachedFor > 0 {
				read(object.ReadRequest{Key: row.req.Key})
				elapse(row.cachedFor)
			}
			s3.serve(connection{rate: 10 * mib}, connection{rate: 10 * mib, breaksAt: row.breaksAt})
			read(row.req)
			elapse(time.Second)
			if got := s3.attempts(); !slices.Equal(got, row.want) {
				t.Errorf("got the kinds and causes %v, want %v", got, row.want)
			}
		})
	}
}

// crowdedOrigin has no spare connection. If isAnnounced is false, it says so only by refusing the request.
type crowdedOrigin struct {
	node.Origin
	isAnnounced bool
	after       time.Duration // the refusal takes so long, as for a connection that has to be given back
}

func (o crowdedOrigin) HasSpare() bool { return !o.isAnnounced }

func (o crowdedOrigin) Get(ctx context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	if a.Priority.Kind() != object.KindAhead {
		return o.Origin.Get(ctx, f, a)
	}
	elapse(o.after)
	return nil, fmt.Errorf("%w: %w", &object.OriginError{Status: 503, Unsent: true}, object.ErrNoSpare)
}

// The parts are refused at once, or only when the reader already waits for them.
func TestBodyEndsWholeWithoutSpareConnections(t *testing.T) {
	for name, row := range map[string]struct {
		crowdedOrigin
		mostGets int
	}{
		"announced":       {crowdedOrigin{isAnnounced: true}, 1},
		"refused at once": {crowdedOrigin{}, 4},
		"refused late":    {crowdedOrigin{after: 800 * time.Millisecond}, 4},
	} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) {
				row.Origin = b.Origin
				b.Origin, b.Parallel, b.Retry.MaxAttempts = row.crowdedOrigin, 8, 1
			}))
			o := s3.put("k", "1", 32*mib)
			s3.serve(connection{rate: 20 * mib})
			n.read(t, get("k"), o)
			if got := s3.requests(); len(got) > row.mostGets || s3.sent() != o.Size {
				t.Errorf("S3 got %v and sent %d bytes, want at most %d GETs and %d", got, s3.sent(), row.mostGets, o.Size)
			}
		})
	}
}

// unread is a socket that always holds so many bytes.
type unread int64

func (u unread) Unread() int64 { return int64(u) }

// The reader asks for parts at 6 MiB. The first GET then ends at the first border of a part that it has not received.
func TestGetIsSplitOnlyBeyondItsSocket(t *testing.T) {
	for socket, want := range map[unread]int64{0: 16 * mib, 12 * mib: 24 * mib} {
		inBubble(t, func(t *testing.T) {
			n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) { b.Parallel = 8 }))
			o := s3.put("k", "1", 40*mib)
			s3.serve(connection{rate: 10 * mib}, connection{rate: 10 * mib, socket: socket})
			n.read(t, get("k"), o)
			got := o.Size
			for _, r := range s3.requests()[1:] {
				got = min(got, r.From)
			}
			if got != want {
				t.Errorf("with %d bytes in the socket the first part begins at %d, want %d", socket, got, want)
			}
		})
	}
}
