package gateway_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/gateway"
	"rookery/internal/testkit/gatewaytest"
)

// The request line and the header fields have the same size in every protocol, and a request that
// is one byte too long is refused before anything is looked up.
func TestHeadersAreBounded(t *testing.T) {
	const most = 2000
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Policy.MaxHeaderBytes = most })
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	h1, h2 := f.Secure()
	clear := &http.Client{Transport: &http.Transport{DisableCompression: true}}
	defer clear.CloseIdleConnections()
	for name, by := range map[string]struct {
		client *http.Client
		url    string
	}{"in clear": {clear, f.Server.URL}, "HTTP/1.1": {h1, f.SecureURL}, "HTTP/2": {h2, f.SecureURL}} {
		host := by.url[strings.Index(by.url, "//")+2:]
		line := fmt.Sprintf("GET /public/o HTTP/1.1\r\nHost: %s\r\nUser-Agent: t\r\nAccept-Encoding: identity\r\nX-Pad: \r\n\r\n", host)
		for beyond, want := range []int{200, 431} {
			f.Node.Forget()
			r := requestWith(t.Context(), t, by.url+"/public/o")
			r.Header = http.Header{
				"User-Agent": {"t"}, "Accept-Encoding": {"identity"}, "X-Pad": {strings.Repeat("x", most-len(line)+beyond)},
			}
			got := gatewaytest.Send(t, by.client, r)
			if got.Status != want || len(f.Node.ReadRequests()) != 1-beyond {
				t.Errorf("%s, %d bytes beyond: %d, asked %d times", name, beyond, got.Status, len(f.Node.ReadRequests()))
			}
			if want == 431 && (!strings.Contains(string(got.Body), "<Code>RequestHeaderSectionTooLarge</Code>") ||
				got.Header.Get("X-Amz-Request-Id") == "") {
				t.Errorf("%s: %v %s", name, got.Header, got.Body)
			}
		}
	}
}

// Even larger headers are not read; net/http answers them itself.
func TestHugeHeadersAreNotRead(t *testing.T) {
	const most = 16 << 10
	f := gatewaytest.StartBehind(t, gateway.ServerOptions{MaxHeaderBytes: most}, func(o *gatewaytest.Options) {
		o.Policy.MaxHeaderBytes = most
	})
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	_, h2 := f.Secure()
	head := "GET /public/o HTTP/1.1\r\nHost: h\r\nConnection: close\r\nX-Pad: "
	for n, want := range map[int]string{
		most - len(head) - 4:      "200 OK",
		most - len(head) - 3:      "431 Request Header Fields Too Large",
		most - len(head) + 4092:   "431 Request Header Fields Too Large",
		most - len(head) + 20_000: "431 Request Header Fields Too Large",
	} {
		got := f.Raw(head + strings.Repeat("x", n) + "\r\n\r\n")
		_, body, _ := strings.Cut(got, "\r\n\r\n")
		if !strings.HasPrefix(got, "HTTP/1.1 "+want+"\r\n") ||
			strings.HasPrefix(body, "<?xml") != (n+len(head) > most-4 && n+len(head) < most+4093) {
			t.Errorf("%d bytes: %.200s", n+len(head)+4, got)
		}
	}
	r := requestWith(t.Context(), t, f.SecureURL+"/public/o")
	r.Header.Set("X-Pad", strings.Repeat("x", most+1000))
	// Go's client respects the announced limit if it has received it, and sends nothing.
	if res, err := h2.Do(r); err == nil {
		t.Errorf("HTTP/2: %s", res.Status)
		res.Body.Close()
	}
	if n := len(f.Node.ReadRequests()); n != 1 {
		t.Errorf("asked %d times", n)
	}
}

func TestURIsAreBounded(t *testing.T) {
	const most = 300
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Policy.MaxURIBytes = most })
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	_, h2 := f.Secure()
	for name, by := range map[string]struct {
		client *http.Client
		url    string
	}{"HTTP/1.1": {f.Client, f.Server.URL}, "HTTP/2": {h2, f.SecureURL}} {
		for _, path := range []string{"/public/o", "/health"} {
			for beyond, want := range []int{200, 414} {
				f.Node.Forget()
				got := gatewaytest.Send(t, by.client, requestWith(t.Context(), t, by.url+path+"?x="+strings.Repeat("y", most-len(path)-3+beyond)))
				if got.Status != want || want == 414 && len(f.Node.ReadRequests()) > 0 {
					t.Errorf("%s %s, %d bytes beyond: %d, asked %v", name, path, beyond, got.Status, f.Node.ReadRequests())
				}
				if want == 414 &&
					(!strings.Contains(string(got.Body), "<Code>RequestURITooLong</Code>") || strings.Contains(string(got.Body), "yyy")) {
					t.Errorf("%s: %s", name, got.Body)
				}
			}
		}
	}
}
