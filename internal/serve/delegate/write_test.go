package delegate_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/sigtest"
)

func TestWritesSignedForS3(t *testing.T) {
	for _, c := range []struct {
		method, target, body string
		status               int
		changes              []string
	}{
		{"PUT", "/acme/k", "text", 200, []string{"k"}},
		{"PUT", "/acme/k?uploadId=u&partNumber=1", "part", 200, nil},
		{"PUT", "/acme/k?uploadId=u", "part", 400, nil},
		{"PUT", "/acme/k?uploadId=u&partNumber=1&new=1", "part", 200, []string{"k"}},
		{"DELETE", "/acme?acl=", "", 501, nil},
		{"PUT", "/acme?new=", "", 501, nil},
		{"POST", "/acme?delete=", "<Delete>" + strings.Repeat("<Object><Key>k</Key></Object>", 1001) + "</Delete>", 400, nil},
		{"PUT", "/acme/k?new=", "text", 200, []string{"k"}},
		{"POST", "/acme/k?uploads=", "", 200, nil},
		{"POST", "/acme/k?uploadId=u", "<x/>", 200, []string{"k"}},
		{"DELETE", "/acme/k", "", 200, []string{"k"}},
		{"POST", "/acme?delete=", gatewaytest.TwoObjects, 200, []string{"a", "b/c & d"}},
		{"POST", "/acme?delete=", "<Delete><Object><Key>a</Key><Key>b</Key></Object></Delete>", 400, nil},
		{"PUT", "/acme?policy=", "{}", 200, nil},
		{"PUT", "/acme", "", 409, nil},
		{"DELETE", "/acme", "", 405, nil},
	} {
		f, j := gatewaytest.StartDelegated(t, nil, nil)
		send := func(by sigtest.Signer) gatewaytest.Response {
			r := f.NewRequest(c.method, c.target, c.body, http.Header{"X-Amz-Meta-Colour": {"blue  sky"}})
			r.Host = "s3.test"
			by.Sign(r)
			r.Header.Set("Cookie", "secret")
			r.Header.Set("Content-Type", "text/x-unsigned")
			return f.Send(r)
		}
		got := send(alice)
		asked := j.TakeRequests()
		if got.Status != c.status || len(asked) > 0 != (c.status == 200) {
			t.Errorf("%s %s: %d %s; S3 got %d requests", c.method, c.target, got.Status, got.Body, len(asked))
			continue
		}
		if c.status != 200 {
			continue
		}
		h := gatewaytest.HeaderOf(asked[0])
		if !slices.Equal(asked[0].Changes, c.changes) || h.Get("Cookie") != "" ||
			h.Get("Content-Type") != "text/x-unsigned" || asked[0].Length != int64(len(c.body)) {
			t.Errorf("%s %s: changes %q, %v", c.method, c.target, asked[0].Changes, h)
		}
		if got := send(bob); got.Status != 403 || !strings.Contains(string(got.Body), "<Why>no_right</Why>") {
			t.Errorf("%s %s by Bob: %d %s", c.method, c.target, got.Status, got.Body)
		}
	}
}

func TestWritesSignedForS3KeepUnsignedConditions(t *testing.T) {
	f, j := gatewaytest.StartDelegated(t, nil, nil)
	target := j.Presign(alice, "PUT", "/acme/k?ifGenerationMatch=0")
	for _, name := range gatewaytest.WriteConditions {
		if strings.HasPrefix(name, "X-Amz-") { // S3 refuses these without a signature
			continue
		}
		r := f.NewRequest(http.MethodPut, target, "text", nil)
		r.Host, r.Header[name] = "s3.test", []string{"0"}
		got, sent := f.Send(r), j.TakeRequests()
		if got.Status != 200 || len(sent) != 1 {
			t.Fatalf("%s: %d, %d requests to S3", name, got.Status, len(sent))
		}
		if gatewaytest.HeaderOf(sent[0]).Get(name) != "0" || !strings.Contains(sent[0].Query, "ifGenerationMatch=0") {
			t.Errorf("%s: S3 gets %+v", name, sent[0])
		}
	}
}

func TestCreateBucketPassesWithOtherBuckets(t *testing.T) {
	for otherBuckets, want := range map[bool]int{false: 405, true: 200} {
		f, _ := gatewaytest.StartDelegated(t, nil, func(b *serve.Route) { b.S3Access.OtherBuckets = otherBuckets })
		r := f.NewRequest("PUT", "/partner", "", http.Header{})
		r.Host = "s3.test"
		alice.Sign(r)
		if got := f.Send(r); got.Status != want {
			t.Errorf("other buckets %t: got %d %s, want %d", otherBuckets, got.Status, got.Body, want)
		}
	}
}
