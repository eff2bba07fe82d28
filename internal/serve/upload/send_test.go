package upload_test

import (
	"net/http"
	"net/netip"
	"testing"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/testkit/gatewaytest"
)

func TestWritesSayWhetherTheyCameThroughAProxy(t *testing.T) {
	for _, c := range []struct {
		header          http.Header
		isTrusted, want bool
	}{
		{},
		{isTrusted: true, want: true},
		{header: http.Header{"X-Forwarded-For": {"192.0.2.1"}}, want: true},
		{header: http.Header{"X-Forwarded-Proto": {"https"}}, want: true},
		{header: http.Header{"X-Real-Ip": {"192.0.2.1"}}, want: true},
		{header: http.Header{"Forwarded": {"for=192.0.2.1"}}, want: true},
		{header: http.Header{"Via": {"1.1 varnish"}}, want: true},
	} {
		isProxied := make(chan bool, 1)
		f, _ := gatewaytest.StartWritableWith(t, func(o *gateway.Options) {
			o.Writer = gatewaytest.WriteFunc(func(w *object.Write) error { isProxied <- w.IsProxied; return nil })
			if c.isTrusted {
				o.Policy.TrustedProxies = auth.NewNetworks([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")})
			}
		})
		if got := f.SendSigned(writer, "DELETE", "/written/k", "", c.header); got.Status != http.StatusOK {
			t.Fatalf("%+v: got %d %s, want 200", c, got.Status, got.Body)
		}
		if got := <-isProxied; got != c.want {
			t.Errorf("%+v: the write counts as proxied: %t", c, got)
		}
	}
}
