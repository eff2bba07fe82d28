package gateway_test

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

func requestWith(ctx context.Context, t testing.TB, url string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// oddTargets are request lines with their Host, the status, and the key's name or the error's code.
// They are sent as text on a socket, because HTTP clients would clean them.
var oddTargets = []struct{ line, host, status, name string }{
	{"GET /public//a", "h", "200", "/a"},
	{"GET /public/../x", "h", "200", "../x"},
	{"GET /public/./x", "h", "200", "./x"},
	{"GET /public/%2E%2E/x", "h", "200", "../x"},
	{"GET /public/a/../b", "h", "200", "a/../b"},
	{"GET /public/a//b", "h", "200", "a//b"},
	{"GET /public/a+b", "h", "200", "a+b"},
	{"GET /public/a%20b", "h", "200", "a b"},
	{"GET /public/a%2Fb", "h", "200", "a/b"},
	{"GET /public%2Fa%2Fb", "h", "200", "a/b"},
	{"GET /public/a%252Fb", "h", "200", "a%2Fb"},
	{"GET /public/%E2%82%AC", "h", "200", "\u20ac"},
	{"GET /public/a/", "h", "200", "a/"},
	{"GET /public/nul%00", "h", "200", "nul\x00"},
	{"GET /public/" + longName, "h", "200", longName},
	{"GET /public/" + longName + "k", "h", "400", "KeyTooLongError"},
	{"GET //public/a", "h", "200", "/public/a"},
	{"GET http://h/public/a%2Fb", "ignored", "200", "a/b"},
	{"GET http://public.s3.test/a%2Fb", "ignored", "200", "a/b"},
	{"GET /a%2Fb", "public.S3.test:99", "200", "a/b"},
	{"GET //a", "public.s3.test", "200", "/a"},
	{"GET /x", "nobody.s3.test", "404", "NoSuchBucket"},
	{"GET /health", "public.s3.test", "404", "NoSuchKey"}, // a key in virtual-host style, a probe otherwise
	{"GET /public/%ff", "h", "400", "InvalidURI"},
	{"GET /public/%zz", "h", "400", ""}, // net/http's own refusal
	{"GET /public?versions", "h", "501", "NotImplemented"},
	{"GET /public/a?list-type=2", "h", "404", "NoSuchKey"},
	{"GET /public/a?acl", "h", "501", "NotImplemented"},
	{"GET /public/a%2Fb?annotation", "h", "501", "NotImplemented"},
	{"GET /public?abac", "h", "501", "NotImplemented"},
	{"GET /public/a%2Fb?v=3", "h", "200", "a/b"}, // S3 ignores unknown parameters
	{"GET /public/a?versionId=", "h", "400", "InvalidArgument"},
	{"GET /public/a?response-expires=0", "h", "400", "InvalidRequest"},
	{"PUT /public/a", "h", "405", "MethodNotAllowed"},
	{"DELETE /public/a", "h", "405", "MethodNotAllowed"},
	{"OPTIONS *", "h", "405", "MethodNotAllowed"},
	{"CONNECT h:443", "h:443", "405", "MethodNotAllowed"},
	{"POST /health", "h", "405", "MethodNotAllowed"},
}

var longName = strings.Repeat("k", object.MaxNameBytes)

func TestPathsWithParentsAreRefusedIfAsked(t *testing.T) {
	for refuse, want := range map[bool]string{false: "HTTP/1.1 200 ", true: "HTTP/1.1 400 "} {
		f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Policy.RefuseParents = refuse })
		f.Node.Hold(gatewaytest.Key("a/../b"), "v", 7)
		for _, path := range []string{"/public/a/../b", "/public/a/%2e%2E%2fb"} {
			if got := f.Raw("GET " + path + " HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"); !strings.HasPrefix(got, want) {
				t.Errorf("%s: %.100s, want %s", path, got, want)
			}
		}
	}
}

func TestOddTargets(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Domain, o.Policy.Routes[0].LiteralNames = "s3.test", true
		o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "rest", PathPrefix: "/"})
	})
	for _, name := range []string{
		"/a", "../x", "./x", "a/../b", "a//b", "a+b", "a b", "a/b", "a%2Fb", "\u20ac", "a/", longName, "nul\x00",
	} {
		f.Node.Hold(gatewaytest.Key(name), "v", 7)
	}
	rest := object.Key{Bucket: "rest", Name: "/public/a"}
	f.Node.Hold(rest, "v", 7)
	for _, c := range oddTargets {
		f.Node.Forget()
		got := f.Raw(c.line + " HTTP/1.1\r\nHost: " + c.host + "\r\nConnection: close\r\n\r\n")
		header, body, _ := strings.Cut(got, "\r\n\r\n")
		if !strings.HasPrefix(header, "HTTP/1.1 "+c.status+" ") {
			t.Errorf("%.60q at %s: %.100s, want %s", c.line, c.host, header, c.status)
			continue
		}
		if c.status == "405" && !strings.Contains(header, "\r\nAllow: GET, HEAD") {
			t.Errorf("%.60q: no Allow", c.line)
		}
		reads := f.Node.ReadRequests()
		switch {
		case c.status == "200":
			if len(reads) != 1 || reads[0].Key.Name != c.name || len(body) != 7 {
				t.Errorf("%.60q: %d bytes, asked for %+v, want key %.60q", c.line, len(body), reads, c.name)
			}
		case !strings.Contains(body, "<Code>"+c.name+"</Code>") && c.name != "":
			t.Errorf("%.60q: %s, want %s", c.line, body, c.name)
		case len(reads) != 0 && c.name != "NoSuchKey":
			t.Errorf("%.60q: refused, yet something was looked up", c.line)
		}
	}
}

func TestErrorsOnTheWire(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	f.Node.Fail = func(*object.ReadRequest) error { return object.ErrBusy }
	got := f.Do("GET", "/public/a&b?token=secret", "X-Request-ID", "bad id")
	id := got.Header.Get("X-Request-Id")
	want := `<?xml version="1.0" encoding="UTF-8"?>` + "\n<Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message>" +
		"<Resource>/public/a&amp;b</Resource><RequestId>" + id + "</RequestId></Error>"
	if got.Status != 503 || string(got.Body) != want || len(id) != 16 {
		t.Errorf("%d, id %q:\n%s\nwant\n%s", got.Status, id, got.Body, want)
	}
	for name, value := range map[string]string{
		"Retry-After": "1", "Content-Type": "application/xml",
		"X-Amz-Request-Id": id, "X-Cache": "MISS", "Cache-Status": "rookery; detail=busy",
	} {
		if got.Header.Get(name) != value {
			t.Errorf("%s: %q, want %q", name, got.Header.Get(name), value)
		}
	}
	refused := f.Do("DELETE", "/public/a")
	if refused.Status != 405 || !strings.Contains(string(refused.Body), "<Resource>/public/a</Resource>") {
		t.Errorf("DELETE: %d %s", refused.Status, refused.Body)
	}
	get := f.Do("GET", "/public/a", "X-Request-ID", "x")
	head := f.Do("HEAD", "/public/a", "X-Request-ID", "x")
	if head.Status != 503 || len(head.Body) != 0 {
		t.Errorf("HEAD: %d with %d bytes", head.Status, len(head.Body))
	}
	sameHeaders(t, get.Header, head.Header)
}

func TestProbes(t *testing.T) {
	ready, health := false, true
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Ready, o.Health = func() bool { return ready }, func() bool { return health }
		o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "rest", PathPrefix: "/"})
	})
	check := func(path string, status int, body string) {
		t.Helper()
		got := f.Do("GET", path)
		if got.Status != status || string(got.Body) != body {
			t.Errorf("%s: %d %q, want %d %q", path, got.Status, got.Body, status, body)
		}
		if head := f.Do("HEAD", path); head.Status != status || len(head.Body) != 0 {
			t.Errorf("HEAD %s: %d %q", path, head.Status, head.Body)
		}
	}
	check("/health", 200, "ok")
	check("/ready", 503, "unavailable")
	ready, health = true, false
	check("/health", 503, "unavailable")
	check("/ready", 200, "ok")
	for path, want := range map[string]string{"/health": `{"status":"unavailable"}`, "/ready": `{"status":"ok"}`} {
		got := f.Do("GET", path, "Accept", "application/json, */*")
		if string(got.Body) != want || got.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s as JSON: %q, %q", path, got.Body, got.Header)
		}
	}
	if len(f.Node.ReadRequests()) != 0 {
		t.Error("a probe looked something up")
	}
	if got := f.Do("GET", "/health/x"); got.Status != 404 {
		t.Errorf("/health/x is the root bucket's: %d", got.Status)
	}
}

// After the probes have moved, objects of these names can be read.
func TestProbesMove(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	routes := []serve.Route{{Bucket: "rest", PathPrefix: "/"}}
	for _, name := range []string{"health", "ready", "-/health"} {
		f.Node.Hold(object.Key{Bucket: "rest", Name: name}, "v", 10)
	}
	for directory, probe := range map[string][3]bool{"": {true, true, false}, "/": {true, true, false}, "/-/": {false, false, true}} {
		if err := f.Core.SetPolicy(serve.Policy{Routes: routes, Probes: directory}); err != nil {
			t.Fatal(err)
		}
		for i, path := range []string{"/health", "/ready", "/-/health"} {
			if got := f.Do("GET", path); got.Status != 200 || (string(got.Body) == "ok") != probe[i] {
				t.Errorf("%q: %s: %d %q", directory, path, got.Status, got.Body)
			}
		}
	}
}

// Headers that the cache cannot pass on to S3 cause an error, and are never silently ignored.
func TestHeadersThatAreNotPassedOn(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes = append(o.Policy.Routes,
			serve.Route{Bucket: "owned", AnonymousLists: true, OwnedBy: func(_ context.Context, _, account string) (bool, error) {
				if account == "000000000000" {
					return false, serve.ErrOwnerUnknown
				}
				return account == "111122223333", nil
			}})
	})
	f.Node.Hold(object.Key{Bucket: "owned", Name: "o"}, "v", 10)
	for account, status := range map[string]int{"111122223333": 200, "444455556666": 403, "000000000000": 501} {
		if got := f.Do("GET", "/owned/o", "x-amz-expected-bucket-owner", account); got.Status != status {
			t.Errorf("owned by %s: %d, want %d", account, got.Status, status)
		}
	}
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	for _, c := range []struct {
		name, value string
		status      int
		code        string
	}{
		{"x-amz-server-side-encryption-customer-algorithm", "AES256", 501, "NotImplemented"},
		{"x-amz-server-side-encryption-customer-key", "a2V5", 501, "NotImplemented"},
		{"x-amz-request-payer", "requester", 200, ""},
		{"x-amz-expected-bucket-owner", "111122223333", 501, "NotImplemented"},
		{"x-amz-expected-bucket-owner", "me", 400, "InvalidBucketOwnerAWSAccountID"},
		{"x-amz-user-agent", "sdk", 200, ""},
	} {
		for _, target := range []string{"/public/o", "/public?list-type=2"} {
			f.Node.OnQuery = func(object.Query, *object.CacheControl) (string, error) { return "a list", nil }
			got := f.Do("GET", target, c.name, c.value)
			if got.Status != c.status || !strings.Contains(string(got.Body), c.code) {
				t.Errorf("%s with %s: %d %s, want %d %s", target, c.name, got.Status, got.Body, c.status, c.code)
			}
		}
	}
}

// The headers of S3's delete markers reach the client.
func TestDeleteMarkers(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	marker := object.OriginError{Status: 404, Code: "NoSuchKey", DeleteMarker: true, Version: "m1"}
	f.Node.Fail = func(*object.ReadRequest) error { return &marker }
	for _, method := range []string{"GET", "HEAD"} {
		got := f.Do(method, "/public/o")
		if got.Status != 404 || got.Header.Get("X-Amz-Delete-Marker") != "true" ||
			got.Header.Get("X-Amz-Version-Id") != "m1" || got.Header["Last-Modified"] != nil || got.Header["Allow"] != nil {
			t.Errorf("%s: %d %v", method, got.Status, got.Header)
		}
	}
	marker.Status, marker.Code, marker.LastModified = 405, "MethodNotAllowed", gatewaytest.Modified
	got := f.Do("GET", "/public/o?versionId=m1")
	if got.Status != 405 || got.Header.Get("Allow") != "DELETE" || got.Header.Get("X-Amz-Delete-Marker") != "true" ||
		got.Header.Get("Last-Modified") != "Sun, 01 Mar 2026 10:00:00 GMT" {
		t.Errorf("by its version: %d %v", got.Status, got.Header)
	}
}

func TestCacheStatus(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	cases := []struct {
		answer        object.Result
		status, short string
		age           string
	}{
		{object.Result{Outcome: object.Hit, Source: object.SourceHot, TTL: time.Minute}, "rookery; hit; ttl=60; detail=hot", "HIT", "90"},
		{
			object.Result{Outcome: object.Hit, Source: object.SourceDisk, TTL: 1500 * time.Millisecond},
			"rookery; hit; ttl=1; detail=disk", "HIT", "90",
		},
		{
			object.Result{Outcome: object.Hit, Source: object.SourcePeer, OwnerSource: object.SourceHot},
			"rookery; hit; ttl=0; detail=peer", "HIT", "90",
		},
		{
			object.Result{Outcome: object.Hit, Source: object.SourcePeer, OwnerSource: object.SourceRedis},
			"rookery; hit; ttl=0; detail=redis", "HIT", "90",
		},
		{
			object.Result{Outcome: object.Revalidated, Source: object.SourceRedis},
			"rookery; fwd=stale; fwd-status=304; detail=redis", "REVALIDATED", "",
		},
		{object.Result{Outcome: object.Hit}, "rookery; hit; ttl=0", "HIT", "90"},
		{
			object.Result{Outcome: object.Stale, Source: object.SourceDisk, TTL: -5 * time.Second},
			"rookery; hit; ttl=-5; detail=disk", "STALE", "90",
		},
		{object.Result{Outcome: object.Miss, Source: object.SourceOrigin}, "rookery; fwd=miss", "MISS", ""},
		{object.Result{Outcome: object.Miss, Source: object.SourceOrigin, Stored: true}, "rookery; fwd=miss; stored", "MISS", ""},
		{
			object.Result{Outcome: object.Miss, Source: object.SourcePeer, Stored: true, Collapsed: true},
			"rookery; fwd=miss; stored; collapsed", "MISS", "",
		},
		{object.Result{Outcome: object.Miss, Source: object.SourceDisk, Stored: true}, "rookery; fwd=partial; stored", "MISS", "90"},
		{
			object.Result{Outcome: object.Miss, Source: object.SourcePeer, OwnerSource: object.SourceDisk, Stored: true},
			"rookery; fwd=partial; stored", "MISS", "90",
		},
		{object.Result{Outcome: object.Miss, Source: object.SourcePeer, OwnerSource: object.SourceOrigin}, "rookery; fwd=miss", "MISS", ""},
		{
			object.Result{Outcome: object.Revalidated, Source: object.SourceDisk, TTL: time.Hour},
			"rookery; fwd=stale; fwd-status=304", "REVALIDATED", "",
		},
		{
			object.Result{Outcome: object.Revalidated, Source: object.SourceDisk, ForwardStatus: 304, Collapsed: true},
			"rookery; fwd=stale; fwd-status=304; collapsed", "REVALIDATED", "",
		},
		{
			object.Result{Outcome: object.Revalidated, Source: object.SourceDisk, ForwardStatus: 200},
			"rookery; fwd=stale; fwd-status=200", "REVALIDATED", "",
		},
		{
			object.Result{Outcome: object.Revalidated, Source: object.SourceDisk, ForwardStatus: 304, Requested: true},
			"rookery; fwd=request; fwd-status=304", "REVALIDATED", "",
		},
		{
			object.Result{Outcome: object.Miss, Source: object.SourceOrigin, ForwardStatus: 200, Changed: true, Stored: true},
			"rookery; fwd=stale; fwd-status=200; stored", "MISS", "",
		},
		{
			object.Result{Outcome: object.Miss, Source: object.SourceOrigin, ForwardStatus: 200, Stored: true},
			"rookery; fwd=miss; stored", "MISS", "",
		},
		{
			object.Result{Outcome: object.Stale, Source: object.SourceDisk, TTL: -5 * time.Second, ForwardStatus: 503},
			"rookery; fwd=stale; fwd-status=503; ttl=-5; detail=disk", "STALE", "90",
		},
		{
			object.Result{Outcome: object.Stale, Source: object.SourceOrigin, TTL: -5 * time.Second, Stored: true},
			"rookery; fwd=miss; stored", "STALE", "90",
		},
		{object.Result{Outcome: object.Bypass, Source: object.SourceOrigin}, "rookery; fwd=bypass", "BYPASS", ""},
	}
	for _, c := range cases {
		h := f.Node.Hold(gatewaytest.Key("o"), "v", 1)
		c.answer.Info = h.Result.Info
		h.Result = c.answer
		got := f.Do("GET", "/public/o").Header
		if got.Get("Cache-Status") != c.status || got.Get("X-Cache") != c.short || got.Get("Age") != c.age {
			t.Errorf("%q %q age %q, want %q %q %q", got.Get("Cache-Status"), got.Get("X-Cache"), got.Get("Age"), c.status, c.short, c.age)
		}
	}
}

func TestRequestIDs(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.NewRequestID = func() string { return "made" } })
	f.Node.Hold(gatewaytest.Key("o"), "v", 1)
	for in, want := range map[string]string{
		"": "made", "a.B-9_": "a.B-9_", strings.Repeat("x", 128): strings.Repeat("x", 128), strings.Repeat("x", 129): "made",
		"a b": "made", "a\u20ac": "made", `a"b`: "made",
	} {
		got := f.Do("GET", "/public/o", "X-Request-ID", in).Header
		if got.Get("X-Request-Id") != want || got.Get("X-Amz-Request-Id") != want {
			t.Errorf("%q: %q and %q, want %q", in, got.Get("X-Request-Id"), got.Get("X-Amz-Request-Id"), want)
		}
	}
}

func TestManyClients(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	h := f.Node.Hold(gatewaytest.Key("big"), "v", 1<<20+321)
	var clients sync.WaitGroup
	for n := range 16 {
		clients.Go(func() {
			from := int64(n) * 1000
			r := requestWith(t.Context(), t, f.Server.URL+"/public/big")
			r.Header.Set("Range", "bytes="+strconv.FormatInt(from, 10)+"-")
			res, err := f.Client.Do(r)
			if err != nil {
				t.Error(err)
				return
			}
			defer res.Body.Close()
			if _, err := h.Pattern.CheckReader(res.Body, from, h.Pattern.Size); err != nil {
				t.Error(err)
			}
			_, _ = io.Copy(io.Discard, res.Body)
		})
	}
	clients.Wait()
}
