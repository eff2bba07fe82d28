package roundtrip

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
)

// describe returns all that callers use of a response, and the bytes that follow it.
func describe(res *http.Response, in *bufio.Reader) string {
	body, err := io.ReadAll(res.Body)
	rest, _ := io.ReadAll(in)
	return fmt.Sprintf("%s %q %d %q %d %t %t %q %v %q", res.Proto, res.Status, res.StatusCode, res.Header,
		res.ContentLength, res.Close, res.Body == http.NoBody, body, err, rest)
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
	for range random.IntN(6) {
		lines = append(lines, rarely(one(`ETag: "a"`, "x-amz-meta-a: ü", "X-Amz-Meta-A:  b c\t", "Empty:", "Connection: Keep-Alive"),
			"Connection: close", "Connection: keep-alive, close", "Transfer-Encoding: chunked", "Content-Length: 6",
			"Trailer: X", "Pragma: no-cache", " folded", "A b: c", "A : b", ": b", "none", "A: \x00", "A: b\nC: d", "A: b\rc"))
	}
	random.Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
	status := rarely(one("HTTP/1.1 200 OK", "HTTP/1.1 206 Partial Content", "HTTP/1.1 304 Not Modified"),
		"HTTP/1.0 200 OK", "HTTP/1.1 304 OK", "HTTP/1.1 200", "HTTP/1.1 100 Continue")
	text := status + "\r\n" + strings.Join(lines, "\r\n") + rarely("\r\n\r\n", "\n\n", "\r\n\n") + "body\r\n\r\nand more"
	return text[:len(text)-max(0, random.IntN(40)-20)]
}

// A response is either parsed exactly as net/http parses it, or left unread.
func TestPlainResponsesAreReadAsByNetHTTP(t *testing.T) {
	random, plain := rand.New(rand.NewPCG(1, 2)), 0
	for range 20_000 {
		text, r := randomResponse(random), &http.Request{Method: []string{"GET", "HEAD"}[random.IntN(2)]}
		own, other := bufio.NewReader(strings.NewReader(text)), bufio.NewReader(strings.NewReader(text))
		_, _ = own.Peek(1)
		got := readPlain(own, r)
		if got == nil {
			if own.Buffered() != len(text) {
				t.Fatalf("%q: %d bytes are left for net/http, want all", text, own.Buffered())
			}
			continue
		}
		plain++
		want, err := http.ReadResponse(other, r)
		if err != nil {
			t.Fatalf("%q was parsed, and net/http says: %v", text, err)
		}
		if got, want := describe(got, own), describe(want, other); got != want {
			t.Fatalf("%q: got\n%s, want\n%s", text, got, want)
		}
	}
	if plain < 5000 {
		t.Errorf("only %d of 20,000 responses were plain, want at least 5,000", plain)
	}
}
