package delegate_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// TestNoRequestGoesToAnUnprovedAddress has a store that is known to read only the path.
func TestNoRequestGoesToAnUnprovedAddress(t *testing.T) {
	var checked object.Address
	f, j := gatewaytest.StartDelegated(t, nil, func(b *serve.Route) {
		b.S3Access.CheckAddress = func(_ context.Context, a object.Address) error {
			if checked = a; a.IsVirtual {
				return &object.AddressError{Symptom: "the symptom", Cure: "the cure"}
			}
			return nil
		}
	})
	f.HoldInAcme("k")
	for _, call := range []string{
		"GET /k", "HEAD /k", "GET /k?tagging=", "GET /?list-type=2", "HEAD /", "PUT /k", "DELETE /k", "POST /k?uploads=",
	} {
		method, target, _ := strings.Cut(call, " ")
		for host, prefix := range map[string]string{"s3.test:81": "/acme", "Acme.s3.test:81": ""} {
			r := f.NewRequest(method, prefix+target, "", nil)
			r.Host = host
			alice.Sign(r)
			got, asked := f.Send(r), len(j.TakeRequests())
			want := object.Address{Bucket: "acme", Host: host, IsVirtual: prefix == ""}
			saysWhy := method == "HEAD" || strings.Contains(string(got.Body), "the symptom: the cure")
			switch {
			case checked != want:
				t.Errorf("%s: checked %+v, want %+v", call, checked, want)
			case want.IsVirtual && (got.Status != http.StatusForbidden || asked != 0 || !saysWhy):
				t.Errorf("%s at %s: got %d %s after %d requests to S3, want 403 with the cause", call, host, got.Status, got.Body, asked)
			case !want.IsVirtual && got.Status != http.StatusOK:
				t.Errorf("%s at %s: got %d %s, want 200", call, host, got.Status, got.Body)
			}
		}
	}
}

// TestAmbiguousAddressesAreRefused sends requests in which a store may find another bucket than the node.
func TestAmbiguousAddressesAreRefused(t *testing.T) {
	f, j := gatewaytest.StartDelegated(t, nil, nil)
	f.HoldInAcme("k")
	for _, c := range []struct {
		host, path, field, value string
		isSent                   bool
	}{
		{"s3.test", "/acme/k", "X-Forwarded-Host", "s3.test", true},
		{"s3.test", "/acme/k", "Forwarded", "proto=https", true},
		{"s3.test", "/acme/k", "X-Forwarded-Host", "other.s3.test", false},
		{"s3.test", "/acme/k", "Forwarded", "Host=other.s3.test", false},
		{"s3.test", "/acme/k", "X-Original-Url", "/other/k", false},
		{"s3.test", "/acme/k", "X-Rewrite-Url", "/other/k", false},
		{"s3.test", "/acme/k", "X-Http-Method-Override", "DELETE", false},
		{"s3.test", "/acme%2Fk", "Accept", "*/*", false},
		{"s3.test", "/%61cme/k", "Accept", "*/*", false},
		{"s3.test:other.s3.test", "/acme/k", "Accept", "*/*", false},
		{"[s3.test]:81", "/acme/k", "Accept", "*/*", false},
		{"acme.s3.test.", "/k", "Accept", "*/*", false},
	} {
		r := f.NewRequest(http.MethodGet, c.path, "", http.Header{c.field: {c.value}})
		r.Host = c.host
		alice.Sign(r)
		got := f.Send(r)
		if asked := len(j.TakeRequests()); (asked > 0) != c.isSent || (got.Status == http.StatusOK) != c.isSent {
			t.Errorf("%+v: got %d after %d requests to S3", c, got.Status, asked)
		}
	}
}
