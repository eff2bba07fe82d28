package upload_test

import (
	"net/http"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// TestWritesSayWhetherTheyMayChangeOnlyHeaders sends each write that changes an object, with the node's keys and with
// the client's own.
func TestWritesSayWhetherTheyMayChangeOnlyHeaders(t *testing.T) {
	const never, always, withOwnKeys = 0, 1, 2
	for _, c := range []struct {
		method, target, source, body string
		mayKeepVersion               int
	}{
		{method: "PUT", target: "/k"},
		{method: "PUT", target: "/k?x-id=PutObject"},
		{method: "PUT", target: "/k", source: "/acme/k.tmp"},
		{method: "POST", target: "/k?uploadId=u", body: "<x/>"},
		{method: "DELETE", target: "/k"},
		{method: "DELETE", target: "/k?versionId=1"},
		{method: "POST", target: "?delete=", body: gatewaytest.TwoObjects},

		{method: "PUT", target: "/k?acl=", mayKeepVersion: always},
		{method: "PUT", target: "/k?legal-hold=", mayKeepVersion: always},
		{method: "PUT", target: "/k?retention=", mayKeepVersion: always},
		{method: "PUT", target: "/k?tagging=", mayKeepVersion: always},
		{method: "PUT", target: "/k?tagging=&versionId=1", mayKeepVersion: always},
		{method: "DELETE", target: "/k?tagging=", mayKeepVersion: always},
		{method: "POST", target: "/k?restore=", mayKeepVersion: always},
		{method: "PUT", target: "/k?encryption=", mayKeepVersion: always},
		{method: "DELETE", target: "/k?annotation=", mayKeepVersion: always},
		{method: "PUT", target: "/k?new=", mayKeepVersion: always},

		// With its own keys, the node drops unknown parameters, and the writer compares a copy's source.
		{method: "PUT", target: "/k?new=1", mayKeepVersion: withOwnKeys},
		{method: "PUT", target: "/k", source: "/acme/k", mayKeepVersion: withOwnKeys},
		{method: "PUT", target: "/k", source: "acme/%6B?versionId=1", mayKeepVersion: withOwnKeys},
		{method: "PUT", target: "/a%20b", source: "acme/a+b", mayKeepVersion: withOwnKeys},
		{method: "PUT", target: "/k?x-amz-copy-source=acme%2Fk", mayKeepVersion: withOwnKeys},
	} {
		for _, hasOwnKeys := range []bool{false, true} {
			sent := make(chan *object.Write, 1)
			f, _ := gatewaytest.StartDelegated(t, func(o *gatewaytest.Options) {
				o.Writer = gatewaytest.WriteFunc(func(w *object.Write) error { sent <- w; return nil })
			}, func(b *serve.Route) {
				if !hasOwnKeys {
					b.S3Access, b.Passthrough = nil, serve.PassAll
					b.Guard = gatewaytest.GuardWithKeys(t, gatewaytest.KeyOf(writer, auth.Read, auth.Write, auth.Delete))
				}
			})
			r := f.NewRequest(c.method, "/acme"+c.target, c.body, nil)
			if r.Host = "s3.test"; c.source != "" {
				r.Header.Set("X-Amz-Copy-Source", c.source)
			}
			writer.Sign(r)
			if got := f.Send(r); got.Status != http.StatusOK {
				t.Fatalf("%+v, own keys: %t: got %d %s, want 200", c, hasOwnKeys, got.Status, got.Body)
			}
			want := c.mayKeepVersion != never && (c.mayKeepVersion == always || hasOwnKeys)
			if w := <-sent; w.MayKeepVersion != want || len(w.Changes) == 0 {
				t.Errorf("%+v, own keys: %t: got %t with the changes %q, want %t", c, hasOwnKeys, w.MayKeepVersion, w.Changes, want)
			}
		}
	}
}
