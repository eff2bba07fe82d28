package gateway_test

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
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
