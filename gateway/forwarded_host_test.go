package gateway_test

import (
	"net/netip"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// The host that a trusted proxy names is used both to find the bucket and to verify signatures.
// Otherwise a URL signed for one bucket could open another.
func TestForwardedHostRoutesAndVerifiesSignatures(t *testing.T) {
	for _, trusted := range []bool{true, false} {
		f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
			o.Policy.Domain = "s3.test"
			o.Policy.Routes = []serve.Route{{Bucket: "public", Guard: clientKeys(t)}, {Bucket: "secret", Guard: clientKeys(t)}}
			if trusted {
				o.Policy.TrustedProxies = auth.NewNetworks([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")})
			}
		})
		f.Node.Hold(gatewaytest.Key("o"), "v", 10)
		f.Node.Hold(object.Key{Bucket: "secret", Name: "o"}, "v", 20)
		target := presigned("/o", "public.s3.test")
		for _, c := range []struct {
			host, forwarded string
			proxy, direct   int // the status with a trusted proxy, and without
		}{
			{"public.s3.test", "", 200, 200},
			{"secret.s3.test", "", 403, 403},
			{"internal:8080", "public.s3.test", 200, 404},
			{"secret.s3.test", "public.s3.test", 200, 403},
			{"public.s3.test", "secret.s3.test", 403, 200},
			{"internal:8080", "secret.s3.test, public.s3.test", 200, 404},
		} {
			header, want := []string{"Host", c.host}, c.direct
			if c.forwarded != "" {
				header = append(header, "X-Forwarded-Host", c.forwarded)
			}
			if trusted {
				want = c.proxy
			}
			got := f.Do("GET", target, header...)
			if got.Status != want || want == 200 && len(got.Body) != 10 {
				t.Errorf("trusted %t: host %s, X-Forwarded-Host %q: %d with %d bytes, want %d",
					trusted, c.host, c.forwarded, got.Status, len(got.Body), want)
			}
		}
	}
}
