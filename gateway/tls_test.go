package gateway_test

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/testkit/gatewaytest"
)

// Answers over TLS are the same as without it, in both protocols.
func TestOverTLS(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Policy.Domain = "s3.test" })
	h1, h2 := f.Secure()
	small, large := f.Node.Hold(gatewaytest.Key("small"), "v", 3000), f.Node.Hold(gatewaytest.Key("large"), "v", 5<<20+7)
	for proto, client := range map[string]*http.Client{"HTTP/1.1": h1, "HTTP/2.0": h2} {
		for _, h := range []*gatewaytest.Object{small, large} {
			res, err := client.Do(requestWith(t.Context(), t, f.SecureURL+"/public/"+h.Pattern.Key))
			if err != nil {
				t.Fatal(err)
			}
			if n, err := h.Pattern.CheckReader(res.Body, 0, h.Pattern.Size); err != nil ||
				n != h.Pattern.Size || res.Proto != proto || res.StatusCode != 200 {
				t.Errorf("%s: %s %s: %d bytes, %v", proto, res.Proto, res.Status, n, err)
			}
			if res.Header.Get("Etag") != `"v"` || res.Header.Get("X-Cache") != "HIT" {
				t.Errorf("%s: %v", proto, res.Header)
			}
			res.Body.Close()
		}
		r := requestWith(t.Context(), t, f.SecureURL+"/small")
		r.Host = "public.s3.test" // :authority
		res, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if body, err := io.ReadAll(res.Body); err != nil || small.Pattern.Check(body, 0) != nil || res.StatusCode != 200 {
			t.Errorf("%s: virtual host: %s, %d bytes, %v", proto, res.Status, len(body), err)
		}
		res.Body.Close()
	}
}

// Without TLS there is no HTTP/2, neither by an upgrade nor by its preface. TLS versions before 1.2
// are refused.
func TestUnsupportedProtocols(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	got := f.Raw("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	if !strings.HasPrefix(got, "HTTP/1.1 405 ") ||
		!strings.Contains(got, "\r\nConnection: close\r\n") || strings.Count(got, "HTTP/1.1") != 1 {
		t.Errorf("HTTP/2 without TLS: %q", got)
	}
	f.Secure()
	_, err := tls.Dial("tcp", strings.TrimPrefix(f.SecureURL, "https://"),
		&tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11})
	if err == nil {
		t.Error("TLS 1.1 is accepted")
	}
}

// A node that is not ready answers and then closes the connection, so that a load balancer sends
// the client's next request to another node.
func TestUnreadyNodesCloseConnections(t *testing.T) {
	var ready atomic.Bool
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Ready = ready.Load })
	o := f.Node.Hold(gatewaytest.Key("o"), "v", 300_000)
	h1, h2 := f.Secure()
	for name, client := range map[string]*http.Client{"HTTP/1.1": h1, "HTTP/2": h2} {
		get := func() (reused bool) {
			t.Helper()
			trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused = c.Reused }}
			res, err := client.Do(requestWith(httptrace.WithClientTrace(t.Context(), trace), t, f.SecureURL+"/public/o"))
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			if n, err := o.Pattern.CheckReader(res.Body, 0, o.Pattern.Size); n != o.Pattern.Size || err != nil {
				t.Errorf("%s: %d bytes, %v", name, n, err)
			}
			return reused
		}
		ready.Store(true)
		get()
		if !get() {
			t.Errorf("%s: a ready node's connection is not used again", name)
		}
		ready.Store(false)
		if !get() {
			t.Errorf("%s: the connection ends before the answer", name)
		}
		if get() {
			t.Errorf("%s: a node that is not ready keeps the connection open", name)
		}
	}
}
