package http1

import (
	"bufio"
	"bytes"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	const plain = "GET /b/a%20key?x=1 HTTP/1.1\r\nHost: s3.test:8080\r\n"
	for _, c := range []struct {
		name, text string
		want       Verdict
	}{
		{"plain", plain + "\r\n", Plain},
		{"with fields", plain + "User-Agent: curl/8\r\nRange:bytes=0-1 \r\nX-Empty:\r\n\r\n", Plain},
		{"HEAD", strings.Replace(plain, "GET", "HEAD", 1) + "\r\n", Plain},
		{"keep-alive", plain + "connection: Keep-Alive\r\n\r\n", Plain},
		{"nothing yet", "", Incomplete},
		{"half a method", "HE", Incomplete},
		{"half a line", plain[:9], Incomplete},
		{"half a head", plain, Incomplete},
		{"half an end", plain + "\r", Incomplete},
		{"another method", "POST / HTTP/1.1\r\n", Other},
		{"another protocol", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", Other},
		{"a TLS handshake", "\x16\x03\x01", Other},
		{"lines that end in a line feed", "GET / HTTP/1.1\nHost: a\n", Other},
		{"one such line", plain + "A: b\nC: d\r\n\r\n", Other},
		{"HTTP/1.0", "GET / HTTP/1.0\r\nHost: a\r\n\r\n", Other},
		{"absolute form", "GET http://a/ HTTP/1.1\r\nHost: a\r\n\r\n", Other},
		{"two spaces", "GET /  HTTP/1.1\r\nHost: a\r\n\r\n", Other},
		{"a broken escape", "GET /%2 HTTP/1.1\r\nHost: a\r\n\r\n", Other},
		{"an escape of no hex digits", "GET /%zz HTTP/1.1\r\nHost: a\r\n\r\n", Other},
		{"a fragment", "GET /#a HTTP/1.1\r\nHost: a\r\n\r\n", Other},
		{"raw UTF-8 in the target", "GET /ä HTTP/1.1\r\nHost: a\r\n\r\n", Other},
		{"no host", "GET / HTTP/1.1\r\n\r\n", Other},
		{"an empty host", "GET / HTTP/1.1\r\nHost:\r\n\r\n", Other},
		{"two hosts", plain + "host: b\r\n\r\n", Other},
		{"a host with a path", "GET / HTTP/1.1\r\nHost: a/b\r\n\r\n", Other},
		{"a body", plain + "Content-Length: 3\r\n\r\nabc", Other},
		{"an empty body", plain + "Content-Length: 0\r\n\r\n", Other},
		{"chunks", plain + "TRANSFER-ENCODING: chunked\r\n\r\n0\r\n\r\n", Other},
		{"expectations", plain + "Expect: 100-continue\r\n\r\n", Other},
		{"an upgrade", plain + "Connection: upgrade\r\nUpgrade: h2c\r\n\r\n", Other},
		{"named hop-by-hop fields", plain + "Connection: close, x-amz-date\r\n\r\n", Other},
		{"a space before a colon", plain + "A : b\r\n\r\n", Other},
		{"a folded line", plain + "A: b\r\n c\r\n\r\n", Other},
		{"a field without a name", plain + ": b\r\n\r\n", Other},
		{"a field without a colon", plain + "A\r\n\r\n", Other},
		{"NUL in a value", plain + "A: b\x00\r\n\r\n", Other},
		{"a carriage return in a value", plain + "A: b\rc\r\n\r\n", Other},
		{"Latin-1 in a value", plain + "A: \xe4\r\n\r\n", Other},
		{"too many fields", plain + strings.Repeat("A: b\r\n", MaxFields+1) + "\r\n", Other},
	} {
		var h Head
		n, got := h.Parse([]byte(c.text), 0)
		if got != c.want || got == Plain && n != len(c.text) {
			t.Errorf("%s: %d of %d bytes, result %d, want %d", c.name, n, len(c.text), got, c.want)
		}
	}
}

func TestFields(t *testing.T) {
	const text = "HEAD /k?versionId=1 HTTP/1.1\r\nhost: a.test\r\nx-amz-date:  1 \r\nACCEPT: a\r\nConnection: close\r\nAccept: b\r\n\r\n"
	var h Head
	if n, v := h.Parse([]byte(text+"GET /next"), 0); n != len(text) || v != Plain {
		t.Fatal(n, v)
	}
	if h.Method != "HEAD" || h.Target != "/k?versionId=1" || h.Host != "a.test" || !h.Close {
		t.Errorf("%+v", h)
	}
	if got := h.Values("Accept"); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("Accept: %q", got)
	}
	if got := h.Values("X-Amz-Date"); !slices.Equal(got, []string{"1"}) {
		t.Errorf("X-Amz-Date: %q", got)
	}
	if got := h.Values("Range"); got != nil {
		t.Errorf("Range: %q", got)
	}
	if got := h.Names(); !slices.Equal(got, []string{"X-Amz-Date", "Accept", "Connection", "Accept"}) {
		t.Errorf("names: %q", got)
	}
}

// A head that arrives in pieces gives the same result.
func TestHeadInPieces(t *testing.T) {
	const text = "GET /k HTTP/1.1\r\nHost: a\r\nA: b\r\n\r\n"
	for first := range len(text) {
		var h Head
		if _, v := h.Parse([]byte(text[:first]), 0); v != Incomplete {
			t.Fatalf("%q: %d", text[:first], v)
		}
		if n, v := h.Parse([]byte(text), first); n != len(text) || v != Plain {
			t.Fatalf("after %d bytes: %d, %d", first, n, v)
		}
	}
}

// agrees fails unless net/http parses a plain request in the same way.
func agrees(t *testing.T, b []byte) (plain bool) {
	t.Helper()
	var h Head
	n, v := h.Parse(b, 0)
	if v != Plain {
		return false
	}
	source := bytes.NewReader(b)
	buffered := bufio.NewReader(source)
	r, err := http.ReadRequest(buffered)
	if err != nil {
		t.Fatalf("%q is plain, but net/http returns: %v", b, err)
	}
	used := len(b) - source.Len() - buffered.Buffered()
	if used != n || r.ContentLength != 0 || len(r.TransferEncoding) > 0 || r.Method != h.Method ||
		r.RequestURI != h.Target || r.Host != h.Host || !r.ProtoAtLeast(1, 1) || r.Close != h.Close {
		t.Fatalf("%q: %d bytes %+v\nfor net/http %d bytes %+v", b, n, h, used, r)
	}
	size := int64(len(r.Method)+len(r.RequestURI)+len(r.Host)) + int64(len("  HTTP/1.1\r\nHost: \r\n\r\n"))
	for name, values := range r.Header {
		if name == "Cache-Control" && h.Values(name) == nil {
			continue // net/http derives it from Pragma
		}
		if !slices.Equal(values, h.Values(name)) || !slices.Contains(h.Names(), name) {
			t.Fatalf("%q: %s is %q, for net/http %q", b, name, h.Values(name), values)
		}
		for _, value := range values {
			size += int64(len(name) + len(value) + len(": \r\n"))
		}
	}
	if size != h.Size {
		t.Fatalf("%q: size %d, for net/http %d", b, h.Size, size)
	}
	return true
}

// pieces are the parts of random heads: what clients send, and what engines interpret differently.
var pieces = []string{
	"GET", "HEAD", "POST", " ", " ", "/", "/b/key", "//", "%2F", "%", "?a=b",
	"#", "*", " HTTP/1.1", " HTTP/1.0", "\r\n", "\r\n", "\r\n", "\n", "\r",
	"Host: a", "Host:a:80", "host: b", "Host: [::1]", ": ", ":", "\t", "A", "Range: bytes=0-1",
	"Content-Length: 5", "Content-Length", "Transfer-Encoding: chunked",
	"Connection: close", "Connection: keep-alive", "Connection: x", "Pragma: no-cache",
	"Expect: 100-continue", "X-Amz-Date: 1", "\x00", "\x7f", "é", " ", "\v",
}

func TestPlainRequestsMatchNetHTTP(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	plain := 0
	for range 200_000 {
		text := []byte("GET /k HTTP/1.1\r\nHost: a\r\nAccept: */*\r\nConnection: keep-alive\r\n\r\nGET /next HTTP/1.1\r\n\r\n")
		for range random.IntN(4) {
			from := random.IntN(len(text))
			to := min(len(text), from+random.IntN(6))
			text = slices.Concat(text[:from], []byte(pieces[random.IntN(len(pieces))]), text[to:])
		}
		if agrees(t, text) {
			plain++
		}
	}
	if plain < 10_000 {
		t.Errorf("%d heads were plain: too few for the test", plain)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("GET /b/k?x HTTP/1.1\r\nHost: a\r\nRange: bytes=0-\r\nConnection: close\r\n\r\n"))
	f.Add([]byte("HEAD /%41 HTTP/1.1\r\nhost:[::1]:80\r\nx: \t y\t\r\n\r\nGET"))
	f.Fuzz(func(t *testing.T, b []byte) { agrees(t, b) })
}

func BenchmarkParse(b *testing.B) {
	text := []byte("GET /products/images/0001.jpg HTTP/1.1\r\nHost: cache.example.test:8080\r\n" +
		"User-Agent: curl/8.5.0\r\nAccept: */*\r\nAccept-Encoding: gzip, br\r\n\r\n")
	var h Head
	b.ReportAllocs()
	for b.Loop() {
		if _, v := h.Parse(text, 0); v != Plain {
			b.Fatal(v)
		}
	}
}
