package gateway_test

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/sigtest"
)

// A Front reuses the memory of requests for other connections. A head that arrives in pieces must leave no state
// there, whether it is answered, handed over or abandoned.
func TestAHeadInPiecesDoesNotAffectOtherClients(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so that the next connection gets the same memory
	f := gatewaytest.Start(t, nil)
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	secure, _ := f.Secure()
	const start = "GET /public/o HTTP/1.1\r\nHost: h\r\n"
	padding := func(n int) string { return "X-Padding: " + strings.Repeat("x", n) + "\r\n" }
	for way, dial := range map[string]func() (net.Conn, error){
		"in clear": func() (net.Conn, error) { return net.Dial("tcp", f.Server.Listener.Addr().String()) },
		"TLS": func() (net.Conn, error) {
			return tls.Dial("tcp", strings.TrimPrefix(f.SecureURL, "https://"), secure.Transport.(*http.Transport).TLSClientConfig)
		},
	} {
		for name, rest := range map[string]string{
			"plain": "\r\n", "too long": padding(9000) + "\r\n", "a folded line": "A: b\r\n c\r\n\r\n", "a bare line feed": "A: b\n\n",
			"abandoned": "",
		} {
			t.Run(way+"/"+name, func(t *testing.T) {
				for _, size := range []int{0, 200, 900} { // the next head is shorter than the first piece, or longer
					// The answer to the whole request shows that the piece behind it was read.
					converse(t, dial, start+"\r\n"+start+padding(500), rest)
					converse(t, dial, start+padding(size)+"\r\n")
				}
			})
		}
	}
}

// converse sends each text that is not empty on one connection, and requires a 200 for it.
func converse(t *testing.T, dial func() (net.Conn, error), texts ...string) {
	t.Helper()
	conn, err := dial()
	testkit.Must(t, err)
	defer conn.Close()
	testkit.Must(t, conn.SetDeadline(time.Now().Add(testkit.Patience)))
	answers := bufio.NewReader(conn)
	for _, text := range texts {
		if text == "" {
			continue
		}
		_, err := io.WriteString(conn, text)
		testkit.Must(t, err)
		res, err := http.ReadResponse(answers, nil)
		testkit.Must(t, err)
		if n, err := io.Copy(io.Discard, res.Body); res.StatusCode != http.StatusOK || n != 100 || err != nil {
			t.Fatalf("%.60q: status %d, %d bytes, %v", text, res.StatusCode, n, err)
		}
	}
}

// onWire returns a signed request as it is sent.
func onWire(t *testing.T, f *gatewaytest.Gateway, by sigtest.Signer, method, target, body string) string {
	t.Helper()
	r := f.NewRequest(method, target, body, nil)
	by.Sign(r)
	var text strings.Builder
	testkit.Must(t, r.Write(&text))
	return text.String()
}

// talk sends each text at once, and returns the statuses of so many responses to each, or of all up to the end of
// the connection. It also returns which engine has served each read: only a Front sends from files.
func talk(t *testing.T, f *gatewaytest.Gateway, conn net.Conn, responses int, texts ...string) (statuses, engines string) {
	t.Helper()
	defer conn.Close()
	f.Node.Forget()
	testkit.Must(t, conn.SetDeadline(time.Now().Add(testkit.Patience)))
	in := bufio.NewReader(conn)
	for _, text := range texts {
		_, err := io.WriteString(conn, text)
		testkit.Must(t, err)
		for range responses {
			res, err := http.ReadResponse(in, nil)
			if err != nil {
				statuses += " end"
				break
			}
			_, err = io.Copy(io.Discard, res.Body)
			testkit.Must(t, errors.Join(err, res.Body.Close()))
			statuses += fmt.Sprint(" ", res.StatusCode)
		}
	}
	for _, read := range f.Node.ReadRequests() {
		engines += map[bool]string{true: " front", false: " net/http"}[read.Relayed]
	}
	return strings.TrimSpace(statuses), strings.TrimSpace(engines)
}

func TestAConnectionReturnsToTheFrontAfterAWrite(t *testing.T) {
	if gatewaytest.OnNetHTTP {
		t.Skip("there is no Front")
	}
	f, _ := gatewaytest.StartWritable(t)
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	const get, unusual = "GET /public/o HTTP/1.1\r\nHost: h\r\n\r\n", "GET /public/o HTTP/1.1\r\nHost: h\r\nTE: trailers\r\n\r\n"
	write := func(method, target, body string) string {
		return onWire(t, f, gatewaytest.Writer, method, target, body)
	}
	put, post := write("PUT", "/written/k", "text"), write("POST", "/written/k?uploads", "")
	for name, c := range map[string]struct {
		texts             []string
		statuses, engines string
	}{
		"a PUT":           {[]string{get, put, get, put, get}, "200 200 200 200 200", "front front front"},
		"a long PUT":      {[]string{write("PUT", "/written/k", strings.Repeat(get, 10_000)), get}, "200 200", "front"},
		"an empty PUT":    {[]string{write("PUT", "/written/k", ""), get}, "200 200", "front"},
		"a DELETE":        {[]string{write("DELETE", "/written/k", ""), get}, "200 200", "front"},
		"a POST":          {[]string{post, "\r\n" + get, get}, "200 200 200", "net/http front"},
		"an unusual read": {[]string{unusual, get}, "200 200", "net/http net/http"},
		"a refused PUT":   {[]string{onWire(t, f, gatewaytest.Reader, "PUT", "/written/k", get), get}, "403 end", ""},
	} {
		conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
		testkit.Must(t, err)
		if statuses, engines := talk(t, f, conn, 1, c.texts...); statuses != c.statuses || engines != c.engines {
			t.Errorf("%s: got %q from %q, want %q from %q", name, statuses, engines, c.statuses, c.engines)
		}
	}
}

// Only the client's first read is unusual.
func TestAnUnusualReadKeepsOneConnectionOnNetHTTPUntilAWrite(t *testing.T) {
	if gatewaytest.OnNetHTTP {
		t.Skip("there is no Front")
	}
	f, _ := gatewaytest.StartWritable(t)
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	const get, unusual = "GET /public/o HTTP/1.1\r\nHost: h\r\n\r\n", "GET /public/o HTTP/1.1\r\nHost: h\r\nTE: trailers\r\n\r\n"
	put := onWire(t, f, gatewaytest.Writer, "PUT", "/written/k", "text")
	for _, c := range []struct {
		name              string
		texts             []string
		statuses, engines string
	}{
		{name: "only reads", texts: []string{unusual, get, get}, statuses: "200 200 200", engines: "net/http net/http net/http"},
		{name: "the next connection", texts: []string{get}, statuses: "200", engines: "front"},
		{name: "a write", texts: []string{unusual, get, put, get}, statuses: "200 200 200 200", engines: "net/http net/http front"},
	} {
		conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
		testkit.Must(t, err)
		if statuses, engines := talk(t, f, conn, 1, c.texts...); statuses != c.statuses || engines != c.engines {
			t.Errorf("%s: got %q from %q, want %q from %q", c.name, statuses, engines, c.statuses, c.engines)
		}
	}
}

// The requests behind a write may be in net/http's buffer, in the Front's, or in the socket, and may be cut anywhere.
func TestPipelinedRequestsSurviveTheChangesOfTheEngine(t *testing.T) {
	f, s3 := gatewaytest.StartWritable(t)
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	secure, _ := f.Secure()
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 40 {
		var text string
		var want []string
		for range 30 {
			if body := strings.Repeat("x", random.IntN(3000)); random.IntN(3) == 0 {
				text += onWire(t, f, gatewaytest.Writer, "PUT", "/written/k", body)
				want = append(want, fmt.Sprintf(`PUT k? %q changes ["k"]`, body))
			} else {
				text += "GET /public/o HTTP/1.1\r\nHost: h\r\nX-Padding: " + body[:len(body)/4] + "\r\n\r\n"
			}
		}
		address := f.Server.Listener.Addr().String()
		if round%2 == 1 {
			address = strings.TrimPrefix(f.SecureURL, "https://")
		}
		conn, err := net.Dial("tcp", address)
		testkit.Must(t, err)
		if round%2 == 1 {
			config := secure.Transport.(*http.Transport).TLSClientConfig.Clone()
			config.ServerName = "127.0.0.1"
			conn = tls.Client(conn, config)
		}
		s3.Received = nil
		if got, _ := talk(t, f, conn, 30, text); got != strings.TrimSpace(strings.Repeat("200 ", 30)) {
			t.Fatalf("round %d: got %s, want 200 for each request", round, got)
		}
		if !slices.Equal(s3.Received, want) {
			t.Fatalf("round %d: S3 got %.200q, want %.200q", round, s3.Received, want)
		}
	}
}
