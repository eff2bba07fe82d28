package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

func TestServeEndsIfTheEndpointHasNoTLS(t *testing.T) {
	asNewUser(t)
	s3 := httptest.NewServer(http.NotFoundHandler())
	defer s3.Close()
	r := rookery(t, map[string]string{"HOME": t.TempDir()},
		"serve", "s3://shop", "--anonymous", "--endpoint", strings.Replace(s3.URL, "http", "https", 1), "--port", "0")
	if r.code != exitFailed || !strings.Contains(r.stderr, "begin --endpoint with http://") {
		t.Errorf("%+v", r)
	}
}

func TestServeEndsOnlyIfASettingIsCertainlyWrong(t *testing.T) {
	asNewUser(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	for _, c := range []struct {
		status              int
		code, message, cure string
	}{
		{404, "NoSuchBucket", "", "correct the bucket's name"},
		{400, "AuthorizationHeaderMalformed", "the region is wrong; expecting 'eu-west-1'", "set --region to eu-west-1"},
		{403, "SignatureDoesNotMatch", "", "AWS_SECRET_ACCESS_KEY"},
		{403, "InvalidAccessKeyId", "", "AWS_ACCESS_KEY_ID"},
		{401, "Unauthorized", "Unauthorized", "AWS_ACCESS_KEY_ID"},
		{401, "Unauthorized", "This object has been withdrawn.", ""},
		{400, "InvalidRegionName", "", "set --region to auto"},
		{403, "UserSuspended", "", "disabled or suspended"},
		{403, "SecondLevelDomainForbidden", "", "addressing_style to virtual"},
		{403, "RequestTimeTooSkewed", "", ""},
		{403, "AccessDenied", "Cannot download file, download bandwidth or transaction (Class B) cap exceeded.", ""},
		{403, "AccessDenied", "", ""},
		{404, "NoSuchKey", "", ""},
		{503, "SlowDown", "", ""},
		{0, "no response", "", ""},
	} {
		s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", c.code, c.message)
		}))
		t.Cleanup(s3.Close)
		endpoint := s3.URL
		if c.status == 0 {
			endpoint = "http://" + testkit.RefusingAddress(t)
		}
		if c.cure != "" {
			r := rookery(t, map[string]string{"HOME": t.TempDir()}, "serve", "s3://shop", "--endpoint", endpoint, "--port", "0")
			if r.code != exitFailed || !strings.Contains(r.stderr, c.cure) || strings.Contains(r.stderr, "s3.") {
				t.Errorf("%s: %+v", c.code, r)
			}
			continue
		}
		l := &localNode{bucket: &bucketURL{name: "shop"}, endpoint: endpoint, region: "us-east-1"}
		l.dir, l.token, l.port, l.adminPort, l.diskBytes = t.TempDir(), "t", 1, 2, mostDiskBytes
		cfg, err := l.config()
		testkit.Must(t, err)
		if err := l.checkBucket(t.Context(), cfg); err != nil {
			t.Errorf("%s: %v", c.code, err)
		}
	}
}
