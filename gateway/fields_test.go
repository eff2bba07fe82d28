package gateway_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/testkit/gatewaytest"
)

func TestGetGivesBackEveryHeader(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	h := f.Node.Hold(gatewaytest.Key("a/b.txt"), "v1", 5000)
	h.Result.Info.Header = []object.Field{
		{Name: "Content-Type", Value: "text/html"},
		{Name: "Content-Encoding", Value: "gzip"},
		{Name: "Cache-Control", Value: "max-age=60"},
		{Name: "Content-Disposition", Value: `attachment; filename="x"`},
		{Name: "X-Amz-Meta-Colour", Value: "blue"},
		{Name: "X-Amz-Version-Id", Value: "7"},
		{Name: "X-Amz-Checksum-Crc32c", Value: "AAAAAA=="},
		{Name: "Vary", Value: "Origin"},
		{Name: "Vary", Value: "Accept"},
		{Name: "X-Amz-Request-Id", Value: "the origin's"},
		{Name: "Age", Value: "7777"},
	}
	got := f.Do("GET", "/public/a/b.txt", "X-Request-ID", "me-1.2_3", "x-amz-checksum-mode", "ENABLED")
	want := http.Header{
		"Content-Type": {"text/html"}, "Content-Encoding": {"gzip"}, "Cache-Control": {"max-age=60"},
		"Content-Disposition": {`attachment; filename="x"`}, "X-Amz-Meta-Colour": {"blue"}, "X-Amz-Version-Id": {"7"},
		"X-Amz-Checksum-Crc32c": {"AAAAAA=="}, "Vary": {"Origin, Accept"},
		"Etag": {`"v1"`}, "Last-Modified": {"Sun, 01 Mar 2026 10:00:00 GMT"}, "Accept-Ranges": {"bytes"},
		"Content-Length": {"5000"}, "Age": {"90"}, "Cache-Status": {"rookery; hit; ttl=3600; detail=hot"}, "X-Cache": {"HIT"},
		"X-Request-Id": {"me-1.2_3"}, "X-Amz-Request-Id": {"me-1.2_3"},
	}
	got.Header.Del("Date")
	if got.Status != 200 ||
		!maps.EqualFunc(got.Header, want, func(a, b []string) bool { return strings.Join(a, "|") == strings.Join(b, "|") }) {
		t.Errorf("status %d, header\n%v\nwant\n%v", got.Status, got.Header, want)
	}
	if err := h.Pattern.Check(got.Body, 0); err != nil || len(got.Body) != 5000 {
		t.Errorf("%d bytes: %v", len(got.Body), err)
	}
	if reads := f.Node.ReadRequests(); len(reads) != 1 || reads[0].HeadOnly || reads[0].RequestID != "me-1.2_3" {
		t.Errorf("a plain GET must cause one Open: %+v", reads)
	}
}

func TestRanges(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	const size = 10_000
	h := f.Node.Hold(gatewaytest.Key("o"), "v1", size)
	h.Result.Info.Header = append(h.Result.Info.Header, object.Field{Name: "X-Amz-Checksum-Sha256", Value: "whole"})
	f.Node.Hold(gatewaytest.Key("empty"), "v0", 0)
	cases := []struct {
		target, header string
		status         int
		from, to       int64
		contentRange   string
	}{
		{"/public/o", "", 200, 0, size, ""},
		{"/public/o", "bytes=0-0", 206, 0, 1, "bytes 0-0/10000"},
		{"/public/o", "bytes=0-", 206, 0, size, "bytes 0-9999/10000"},
		{"/public/o", "bytes=4095-4096", 206, 4095, 4097, "bytes 4095-4096/10000"},
		{"/public/o", "bytes=9999-20000", 206, 9999, size, "bytes 9999-9999/10000"},
		{"/public/o", "bytes=-1", 206, size - 1, size, "bytes 9999-9999/10000"},
		{"/public/o", "bytes=-99999", 206, 0, size, "bytes 0-9999/10000"},
		{"/public/o", "bytes=10000-", 416, 0, 0, "bytes */10000"},
		{"/public/o", "bytes=-0", 416, 0, 0, "bytes */10000"},
		{"/public/o", "bytes=5-4", 200, 0, size, ""},
		{"/public/o", "bytes=a-b", 200, 0, size, ""},
		{"/public/o", "bytes=0-1,5-6", 200, 0, size, ""},
		{"/public/o", "lines=0-1", 200, 0, size, ""},
		{"/public/empty", "", 200, 0, 0, ""},
		{"/public/empty", "bytes=0-", 416, 0, 0, "bytes */0"},
		{"/public/empty", "bytes=-0", 416, 0, 0, "bytes */0"},
		{"/public/empty", "bytes=-5", 200, 0, 0, ""},
		{"/public/empty", "bytes=0--1", 200, 0, 0, ""},
	}
	for _, c := range cases {
		header := []string{"x-amz-checksum-mode", "enabled"}
		if c.header != "" {
			header = append(header, "Range", c.header)
		}
		got := f.Do("GET", c.target, header...)
		if got.Status != c.status || got.Header.Get("Content-Range") != c.contentRange {
			t.Errorf("%s %q: %d %q, want %d %q", c.target, c.header, got.Status, got.Header.Get("Content-Range"), c.status, c.contentRange)
			continue
		}
		head := f.Do("HEAD", c.target, header...)
		if head.Status != got.Status || len(head.Body) != 0 {
			t.Errorf("HEAD %s %q: %d with %d bytes, GET %d", c.target, c.header, head.Status, len(head.Body), got.Status)
		}
		sameHeaders(t, got.Header, head.Header)
		if c.status == 416 {
			details := "<RangeRequested>" + c.header + "</RangeRequested><ActualObjectSize>" +
				strings.TrimPrefix(c.contentRange, "bytes */") + "</ActualObjectSize>"
			if !strings.Contains(string(got.Body), "<Code>InvalidRange</Code>") || !strings.Contains(string(got.Body), details) {
				t.Errorf("%q: %s", c.header, got.Body)
			}
			continue
		}
		if err := h.Pattern.Check(got.Body, c.from); int64(len(got.Body)) != c.to-c.from || err != nil && c.to > 0 {
			t.Errorf("%s %q: %d bytes, %v", c.target, c.header, len(got.Body), err)
		}
		if whole := got.Header.Get("X-Amz-Checksum-Sha256") != ""; whole != (c.status == 200 && c.target == "/public/o") {
			t.Errorf("%q: checksum of the whole given: %t", c.header, whole)
		}
	}
}

// sameHeaders checks that a HEAD has the same header block as the GET.
func sameHeaders(t *testing.T, get, head http.Header) {
	t.Helper()
	for _, name := range []string{"Date", "X-Request-Id", "X-Amz-Request-Id"} {
		get.Del(name)
		head.Del(name)
	}
	if !maps.EqualFunc(get, head, func(a, b []string) bool { return strings.Join(a, "|") == strings.Join(b, "|") }) {
		t.Errorf("HEAD's headers differ from GET's:\n%v\n%v", head, get)
	}
}

// Names of x-amz-meta-* are in lower case, because boto3 and others derive the case of metadata
// keys from them. Checksums are only sent on request, so that other clients need not verify them.
func TestNamesAsS3WritesThem(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	h := f.Node.Hold(gatewaytest.Key("o"), "v1", 5)
	h.Result.Info.Header = append(h.Result.Info.Header, object.Field{Name: "X-Amz-Meta-Colour", Value: "blue"},
		object.Field{Name: "X-Amz-Checksum-Type", Value: "FULL_OBJECT"}, object.Field{Name: "X-Amz-Checksum-Crc32", Value: "AAAAAA=="})
	for _, mode := range []string{"", "x-amz-checksum-mode: ENABLED\r\n", "x-amz-checksum-mode: no\r\n"} {
		got := f.Raw("GET /public/o HTTP/1.1\r\nHost: a\r\nConnection: close\r\n" + mode + "\r\n")
		if !strings.Contains(got, "\r\nx-amz-meta-colour: blue\r\n") || !strings.Contains(got, "\r\nx-amz-request-id: ") {
			t.Errorf("names in another case: %q", got)
		}
		for _, field := range []string{"x-amz-checksum-crc32: AAAAAA==", "x-amz-checksum-type: FULL_OBJECT"} {
			if has := strings.Contains(got, "\r\n"+field+"\r\n"); has != strings.Contains(mode, "ENABLED") {
				t.Errorf("%q: %q", mode, got)
			}
		}
	}
}

// Each kind of client gets its own header from an object in memory, also after the others have read it.
func TestPreparedLinesKeepChecksumsAndPrivacyApart(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[0].Guard = auth.NewGuard(true, []auth.Scheme{tokens{}}, nil)
	})
	h := f.Node.Hold(gatewaytest.Key("o"), "v1", 5)
	h.Result.Prepared, h.Result.Info.Header = new(object.Prepared), []object.Field{{Name: "X-Amz-Checksum-Crc32", Value: "AAAAAA=="}}
	for range 2 {
		for cookie, control := range map[string]string{"": "", "Cookie: x\r\n": "private"} {
			for mode, checksum := range map[string]string{"": "", "x-amz-checksum-mode: ENABLED\r\n": "AAAAAA=="} {
				got := f.Raw("GET /public/o HTTP/1.1\r\nHost: a\r\nConnection: close\r\n" + cookie + mode + "\r\n")
				if strings.Contains(got, "AAAAAA==") != (checksum != "") || strings.Contains(got, "private") != (control != "") {
					t.Errorf("got %q, want the checksum %q and Cache-Control %q", got, checksum, control)
				}
			}
		}
	}
}

func TestOddInfos(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	bare := f.Node.Hold(gatewaytest.Key("bare"), "v", 3)
	bare.Result.Info = object.Info{Size: 3, Validated: gatewaytest.Validated}
	got := f.Do("GET", "/public/bare")
	for _, name := range []string{"Etag", "Last-Modified"} {
		if _, there := got.Header[name]; there {
			t.Errorf("%s for an empty info: %q", name, got.Header[name])
		}
	}
	if ct := got.Header.Get("Content-Type"); ct != "binary/octet-stream" {
		t.Errorf("Content-Type %q, want S3's default", ct)
	}
	if got.Header.Get("Content-Length") != "3" || len(got.Body) != 3 {
		t.Errorf("%d bytes, Content-Length %q", len(got.Body), got.Header.Get("Content-Length"))
	}
}

func TestVersionIDIsPartOfTheKey(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	f.Node.Hold(gatewaytest.Key("o"), "now", 10)
	old := f.Node.Hold(object.Key{Bucket: "public", Name: "o", Version: "3/L4kqtJlcpXroDTDmJ+rmSpXd3dIbrHY"}, "old", 20)
	got := f.Do("GET", "/public/o?x-id=GetObject&versionId=3%2FL4kqtJlcpXroDTDmJ+rmSpXd3dIbrHY&X-Amz-Signature=secret")
	if err := old.Pattern.Check(got.Body, 0); err != nil || len(got.Body) != 20 {
		t.Errorf("%d bytes: %v", len(got.Body), err)
	}
}

// Only fields that describe the object are passed from S3 to clients.
func TestOnlyObjectFieldsReachClients(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	h := f.Node.Hold(gatewaytest.Key("o"), "v1", 5)
	for _, name := range []string{
		"Set-Cookie", "Location", "Refresh", "Strict-Transport-Security", "Access-Control-Allow-Origin", "Content-Security-Policy", "Link",
		"X-Accel-Redirect", "Surrogate-Key", "X-Amz-Security-Token", "X-Amz-Id-2", "Server", "Connection", "Transfer-Encoding", "Trailer",
		"Www-Authenticate", "Proxy-Authenticate", "X-Frame-Options", "Clear-Site-Data", "X-Evil",
	} {
		h.Result.Info.Header = append(h.Result.Info.Header, object.Field{Name: name, Value: "evil"})
	}
	for _, method := range []string{"GET", "HEAD"} {
		for _, header := range [][]string{nil, {"Range", "bytes=1-2"}, {"If-None-Match", `"v1"`}} {
			for name, values := range f.Do(method, "/public/o", header...).Header {
				if strings.Contains(strings.Join(values, " "), "evil") {
					t.Errorf("%s %v: %s: %q", method, header, name, values)
				}
			}
		}
	}
}
