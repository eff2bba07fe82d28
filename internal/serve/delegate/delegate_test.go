package delegate_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/sigtest"
)

// TestS3DecidesWhoMayRead reads a cached object.
func TestS3DecidesWhoMayRead(t *testing.T) {
	f, j := gatewaytest.StartDelegated(t, nil, nil)
	f.HoldInAcme("k")
	allowed := j.Presign(alice, "GET", "/acme/k")
	wrongSecret := gatewaytest.Signer(alice.AccessKey, bob.Secret)
	for _, c := range []struct {
		name, method, target, host string
		status                     int
		text                       string // in the answer
		asked                      int
	}{
		{"a client that S3 allows", "GET", allowed, "s3.test", 200, "", 1},
		{"another port", "GET", allowed, "s3.test:8080", 403, "<Why>signature</Why>", 1},
		{"a client that S3 refuses", "GET", j.Presign(bob, "GET", "/acme/k"), "s3.test", 403, "<Why>no_right</Why>", 1},
		{"a wrong secret", "GET", j.Presign(wrongSecret, "GET", "/acme/k"), "s3.test", 403, "<Why>signature</Why>", 1},
		{"no signature", "GET", "/acme/k", "s3.test", 403, "AccessDenied", 0},
		{"another host", "GET", allowed, "s3.other.test", 403, "AccessDenied", 0},
		{"the host of another bucket", "GET", allowed, "other.s3.test", 403, "<Why>signature</Why>", 1},
		{
			"another operation", "GET", j.Presign(alice, "GET", "/acme/k?new"),
			"s3.test", 501, "not known to the cache", 0,
		},
		{"a bucket", "HEAD", j.Presign(alice, "HEAD", "/acme"), "s3.test", 200, "", 1},
		{"a bucket that S3 refuses", "HEAD", j.Presign(bob, "HEAD", "/acme"), "s3.test", 403, "", 1},
		{"a list", "GET", j.Presign(alice, "GET", "/acme?list-type=2"), "s3.test", 200, "S3's own", 1},
		{
			"a list that S3 refuses", "GET", j.Presign(bob, "GET", "/acme?list-type=2"),
			"s3.test", 403, "not authorized", 1,
		},
		{"tags", "GET", j.Presign(alice, "GET", "/acme/k?tagging="), "s3.test", 200, "S3's own", 1},
		{"all buckets", "GET", j.Presign(alice, "GET", "/"), "s3.test", 200, "S3's own", 1},
		{"all buckets without a signature", "GET", "/", "s3.test", 403, "AccessDenied", 0},
	} {
		got := f.Do(c.method, c.target, "Host", c.host)
		if asked := j.TakeRequests(); got.Status != c.status || !strings.Contains(string(got.Body), c.text) || len(asked) != c.asked {
			t.Errorf("%s: %d %.300s; S3 was asked %d times", c.name, got.Status, got.Body, len(asked))
		}
		if private := got.Header.Get("Cache-Control"); private != "private" && c.method == "GET" {
			t.Errorf("%s: Cache-Control: %s", c.name, private)
		}
	}
}

// TestPermissionsCountForIdenticalRequests changes a request that S3 has allowed.
func TestPermissionsCountForIdenticalRequests(t *testing.T) {
	f, j := gatewaytest.StartDelegated(t, nil, nil)
	f.HoldInAcme("k", "l")
	read := func(target string, status, asked int, header ...string) {
		t.Helper()
		got := f.Do("GET", target, append(header, "Host", "s3.test")...)
		if n := len(j.TakeRequests()); got.Status != status || n != asked {
			t.Errorf("%s %q: %d, S3 was asked %d times; want %d and %d", target, header, got.Status, n, status, asked)
		}
	}
	allowed := j.Presign(alice, "GET", "/acme/k")
	read(allowed, 200, 1)
	read(allowed, 200, 0)
	read(allowed, 206, 0, "Range", "bytes=1-2")
	read(strings.Replace(allowed, "/acme/k", "/acme/l", 1), 403, 1)
	read(strings.Replace(allowed, "/acme/k", "/other/k", 1), 403, 1)
	read(allowed+"&versionId=2", 403, 1)
	read(strings.Replace(allowed, "Signature=", "Signature=0", 1), 403, 1)
	read(strings.Replace(allowed, "X-Amz-Expires=60", "X-Amz-Expires=600", 1), 403, 1)
	read(allowed, 200, 1, "Referer", "https://example.com")
	read(j.Presign(bob, "GET", "/acme/k"), 403, 1)
	read(j.Presign(bob, "GET", "/acme/k"), 403, 1) // refusals are not remembered
	if got := f.Do("HEAD", allowed, "Host", "s3.test"); got.Status != 403 {
		t.Errorf("HEAD: %d", got.Status)
	}
	j.TakeRequests()
	j.Advance(10 * time.Second)
	read(allowed, 200, 1)
	j.Advance(49 * time.Second)
	read(allowed, 200, 1)
	j.Advance(time.Second) // the URL expires earlier than the permission
	read(allowed, 403, 1)
}

// sendToS3 sends a GET whose header Alice has signed for S3.
func sendToS3(f *gatewaytest.Gateway, target string, header http.Header) gatewaytest.Response {
	r := f.NewRequest(http.MethodGet, target, "", header)
	r.Host = "s3.test"
	alice.Sign(r)
	return f.Send(r)
}

// TestQuestionsCostNoBodies checks with which conditions S3 is asked, and whether the cached version is used.
func TestQuestionsCostNoBodies(t *testing.T) {
	for _, c := range []struct {
		name, stored, atS3 string
		header             http.Header // is signed
		none, ranged       string      // If-None-Match and Range for S3
		revalidated        bool
	}{
		{"not cached", "", "1", nil, "", "", false},
		{"cached", "1", "1", nil, `"1"`, "bytes=0-0", false},
		{"changed", "1", "2", nil, `"1"`, "bytes=0-0", true},
		{"encrypted with KMS", "kms", "1", nil, "", "bytes=0-0", false},
		{"a range", "1", "1", http.Header{"Range": {"bytes=1-2"}}, `"1"`, "bytes=1-2", false},
		{"a range that is not cached", "", "1", http.Header{"Range": {"bytes=1-2"}}, "", "bytes=1-2", false},
		{"the next range of a version", "1", "1", http.Header{"If-Match": {`"1"`}, "Range": {"bytes=1-2"}}, `"1"`, "bytes=1-2", false},
		{"a client that has the object", "1", "1", http.Header{"If-None-Match": {`"1"`}}, `"1"`, "bytes=0-0", false},
		{"a client that has another version", "1", "2", http.Header{"If-None-Match": {`"2"`}}, `"2"`, "bytes=0-0", false},
	} {
		f, j := gatewaytest.StartDelegated(t, nil, nil)
		held := f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", 1000)
		if c.stored == "kms" {
			held.Result.Info.Header = kms
		}
		f.Node.Fail = func(req *object.ReadRequest) error {
			if req.OnlyStored() && c.stored == "" {
				return object.ErrNotHeld
			}
			return nil
		}
		f.Node.Before = func(_ int, req *object.ReadRequest) {
			if req.CacheControl != nil && req.CacheControl.NoCache {
				f.Node.Hold(req.Key, c.atS3, 1000)
			}
		}
		j.ETag = `"` + c.atS3 + `"`
		got := sendToS3(f, "/acme/k", c.header)
		asked := j.TakeRequests()
		if got.Status >= 400 || len(asked) != 1 {
			t.Errorf("%s: %d %s; %d questions", c.name, got.Status, got.Body, len(asked))
			continue
		}
		if h := gatewaytest.HeaderOf(asked[0]); h.Get("If-None-Match") != c.none || h.Get("Range") != c.ranged {
			t.Errorf("%s: S3 was asked with %v", c.name, h)
		}
		reads := f.Node.ReadRequests()
		if directives := reads[len(reads)-1].CacheControl; (directives != nil && directives.NoCache) != c.revalidated {
			t.Errorf("%s: the object was read with %+v", c.name, directives)
		}
	}
}

var kms = []object.Field{{Name: "X-Amz-Server-Side-Encryption", Value: "aws:kms"}}

// TestKMSKeysNeedAPermission replaces an object by one that is encrypted, after S3 has allowed the read with a 304.
func TestKMSKeysNeedAPermission(t *testing.T) {
	f, j := gatewaytest.StartDelegated(t, nil, nil)
	held := f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", 1000)
	read := func() int { return sendToS3(f, "/acme/k", http.Header{"Range": {"bytes=1-2"}}).Status }
	if got := read(); got != http.StatusPartialContent {
		t.Fatalf("got %d, want 206", got)
	}
	held.Result.Info.Header = kms
	if got := read(); got != http.StatusServiceUnavailable {
		t.Errorf("an encrypted object: %d", got)
	}
	j.Advance(10 * time.Second)
	if got := read(); got != http.StatusPartialContent || len(j.TakeRequests()) != 2 {
		t.Errorf("after another question: %d", got)
	}
}

// TestAuditOfS3sDecisions expects identities only where S3 has verified the signature.
func TestAuditOfS3sDecisions(t *testing.T) {
	var written gatewaytest.Log
	log := audit.New(audit.Options{Node: "n", Outputs: []audit.Output{{To: &written}}})
	f, j := gatewaytest.StartDelegated(t, func(o *gatewaytest.Options) { o.Audit = log }, func(b *serve.Route) { b.AuditReads = true })
	f.HoldInAcme("k")
	for _, who := range []sigtest.Signer{alice, bob} {
		for _, target := range []string{"GET /acme/k", "GET /acme?prefix=a", "DELETE /acme/k"} {
			method, target, _ := strings.Cut(target, " ")
			f.Do(method, j.Presign(who, method, target), "Host", "s3.test")
		}
	}
	f.Do("GET", "/acme/k", "Host", "s3.test")
	f.Server.Close() // waits for all requests
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range written.Entries(t) {
		got = append(got, strings.Join([]string{e.Event, e.Action, e.Key, e.Scheme, e.Subject, e.Reason}, " "))
	}
	if want := []string{
		"read read k s3 AKALICE ", "read list a s3 AKALICE ", "write delete k s3 AKALICE ",
		"denied read k   s3", "denied list a   s3", "denied delete k   s3", "denied read k   no_credentials",
	}; !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// TestEndpointThatLeadsBack passes a node's own request on to that node.
func TestEndpointThatLeadsBack(t *testing.T) {
	f, j := gatewaytest.StartDelegated(t, nil, nil)
	target := j.Presign(alice, "GET", "/acme?list-type=2")
	f.Do("GET", target, "Host", "s3.test", "Via", "1.1 balancer")
	via := gatewaytest.HeaderOf(j.TakeRequests()[0]).Get("Via")
	got := f.Do("GET", target, "Host", "s3.test", "Via", via+", 1.1 another")
	if got.Status != http.StatusLoopDetected || !strings.HasPrefix(via, "1.1 balancer, ") {
		t.Errorf("%d %s for Via %q", got.Status, got.Body, via)
	}
	if n := len(j.TakeRequests()); n != 0 {
		t.Error(fmt.Sprint(n) + " requests went on")
	}
}
