package roundtrip

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"rookery/internal/lib/sockets"
	"rookery/internal/object"
)

// describe returns all that callers use of a response, and the bytes that follow it. It leaves out the fields about
// framing, some of which net/http removes.
func describe(res *Response, isLast bool, in *bufio.Reader) string {
	for _, name := range []string{"Connection", "Content-Length", "Trailer", "Transfer-Encoding"} {
		res.Header.Del(name)
	}
	slices.SortStableFunc(res.Header, func(a, b object.Field) int { return strings.Compare(a.Name, b.Name) })
	body, err := io.ReadAll(res.Body)
	rest, _ := io.ReadAll(in)
	if err != nil {
		rest = nil
	}
	return fmt.Sprintf("%d %q %d %t %t %q %t %q",
		res.StatusCode, res.Header, res.ContentLength, res.IsChunked, isLast, body, err != nil, rest)
}

func readByNetHTTP(text, method string) string {
	in := bufio.NewReader(strings.NewReader(text))
	for {
		res, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			return "an error"
		}
		if res.StatusCode/100 != 1 {
			return describe(ResponseOf(res), res.Close, in)
		}
	}
}

// readByPool reads a response that arrives in single bytes, or all at once. Lines may be longer than the buffer.
func readByPool(text, method string, isSlow bool) string {
	var from io.Reader = strings.NewReader(text)
	if isSlow {
		from = iotest.OneByteReader(from)
	}
	near, _ := net.Pipe()
	b := &body{ctx: context.Background(), isLast: true, conn: &conn{pool: &Pool{}, socket: timedSocket{Conn: sockets.NewConn(near)}}}
	b.conn.in = bufio.NewReaderSize(from, 32)
	b.onCancel.Set(b.ctx, func() {})
	isLast, err := b.conn.readResponse(&b.response, method == http.MethodHead, 1000)
	if err != nil {
		return "an error"
	}
	b.begin(method == http.MethodHead)
	return describe(&b.response, isLast, b.conn.in)
}

func randomResponse(random *rand.Rand) string {
	one := func(of ...string) string { return of[random.IntN(len(of))] }
	rarely := func(usual string, others ...string) string {
		if random.IntN(8) > 0 {
			return usual
		}
		return one(others...)
	}
	lines := []string{rarely(one("Content-Length: 5", "content-length:0", "CONTENT-LENGTH: \t05 "),
		"Content-Length: +5", "Content-Length: 5, 5", "Content-Length:", "Content-Length: 9223372036854775808", "X: y")}
	lines[0] = one(lines[0], lines[0], lines[0], "Transfer-Encoding: chunked", "X: y")
	for range random.IntN(6) {
		lines = append(lines, rarely(one(`ETag: "a"`, "x-amz-meta-a: ü", "X-Amz-Meta-A:  b c\t", "Empty:", "Connection: Keep-Alive"),
			"Transfer-Encoding: Chunked", "Transfer-Encoding: gzip", "Content-Length: 5", "Cache-Control:", "\t folded  ", "a(: b", "A: \x7f",
			"Connection: close", "Connection: keep-alive, close", "Transfer-Encoding: chunked", "Content-Length: 6",
			"Trailer: X", "Pragma: no-cache", " folded", "A b: c", "A : b", ": b", "none", "A: \x00", "A: b\nC: d", "A: b\rc"))
	}
	random.Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
	status := rarely(one("HTTP/1.1 200 OK", "HTTP/1.1 206 Partial Content", "HTTP/1.1 304 Not Modified"),
		"HTTP/1.0 200 OK", "HTTP/1.1 204 OK", "HTTP/1.1 200", "HTTP/1.1  404 Not Found", "HTTP/1.1 2000", "HTTP/1.1 20x",
		"HTTP 200 OK", "",
		"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\nHTTP/1.1 503 Slow Down")
	content := one("body\r\n\r\nand more", "2\r\nab\r\n1;x\r\nc\r\n0\r\n\r\nand more", "1\r\na\r\n0\r\nX: y\r\n\r\nand more")
	text := status + "\r\n" + strings.Join(lines, "\r\n") + rarely("\r\n\r\n", "\n\n", "\r\n\n") + content
	return text[:len(text)-max(0, random.IntN(60)-35)]
}

func TestResponsesAreReadAsByNetHTTP(t *testing.T) {
	random, valid := rand.New(rand.NewPCG(1, 2)), 0
	for range 20_000 {
		text, method := randomResponse(random), []string{"GET", "HEAD"}[random.IntN(2)]
		got, want := readByPool(text, method, random.IntN(2) == 0), readByNetHTTP(text, method)
		if got != want {
			t.Fatalf("%s, %q: got\n%s, want\n%s", method, text, got, want)
		}
		if got != "an error" {
			valid++
		}
	}
	if valid < 10_000 {
		t.Errorf("only %d of 20,000 responses were valid, want at least 10,000", valid)
	}
}
