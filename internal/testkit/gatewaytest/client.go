package gatewaytest

import (
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// CORSVary is the Vary field of a bucket with CORS rules.
const CORSVary = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"

// Response is a response as the client received it, with its body read to the end.
type Response = web.Response

// Do sends a request with the raw target. header is a list of name, value, name, value.
func (f *Gateway) Do(method, target string, header ...string) Response {
	f.t.Helper()
	r, err := http.NewRequest(method, f.Server.URL, nil)
	testkit.Must(f.t, err)
	r.URL.Opaque = target
	if len(target) > 1 && target[:2] == "//" {
		f.t.Fatal("net/http's client cannot send a target that begins with //; use Raw")
	}
	for i := 0; i < len(header); i += 2 {
		if header[i] == "Host" {
			r.Host = header[i+1]
			continue
		}
		r.Header.Add(header[i], header[i+1])
	}
	return Send(f.t, f.Client, r)
}

// Raw sends text unchanged and returns everything that the server sends.
func (f *Gateway) Raw(text string) string {
	f.t.Helper()
	conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
	testkit.Must(f.t, err)
	defer conn.Close()
	testkit.Must(f.t, conn.SetDeadline(time.Now().Add(20*time.Second)))
	if _, err := io.WriteString(conn, text); err != nil {
		f.t.Fatal(err)
	}
	all, err := io.ReadAll(conn) // a connection that is cut is a valid answer too
	if errors.Is(err, os.ErrDeadlineExceeded) {
		f.t.Errorf("%.60q: the connection is still open", text)
	}
	return string(all)
}

// Send sends a request through the gateway's Client.
func (f *Gateway) Send(r *http.Request) Response {
	f.t.Helper()
	return Send(f.t, f.Client, r)
}

// Send sends a request through the given client.
func Send(t *testing.T, client *http.Client, r *http.Request) Response {
	t.Helper()
	res, err := client.Do(r)
	testkit.Must(t, err)
	defer res.Body.Close()
	return web.Read(res).In(t)
}

// NewRequest returns a request to the gateway, with a copy of the header, which may be nil.
func (f *Gateway) NewRequest(method, target, body string, header http.Header) *http.Request {
	f.t.Helper()
	r, err := http.NewRequestWithContext(f.t.Context(), method, f.Server.URL+target, strings.NewReader(body))
	testkit.Must(f.t, err)
	maps.Copy(r.Header, header)
	return r
}

// SendSigned sends a request with a signature in its header.
func (f *Gateway) SendSigned(by sigtest.Signer, method, target, body string, header http.Header) Response {
	f.t.Helper()
	r := f.NewRequest(method, target, body, header)
	by.Sign(r)
	return f.Send(r)
}

// As sends a request with a role for RoleScheme. header is a list of name, value, name, value.
func (f *Gateway) As(role, method, target, body string, header ...string) Response {
	f.t.Helper()
	r := f.NewRequest(method, target, body, http.Header{"X-Role": {role}, "X-Request-Id": {"r"}})
	web.Header(header...)(r)
	return f.Send(r)
}
