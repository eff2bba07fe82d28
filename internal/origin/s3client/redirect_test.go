package s3client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"rookery/internal/object"
)

// TestRedirectsThatAreFollowed uses an S3 that redirects to another path on the same host.
func TestRedirectsThatAreFollowed(t *testing.T) {
	for _, c := range []struct {
		name, location string
		loops          bool
		received       string // the path of the request after the redirect
	}{
		{"the same host", "http://HOST/there/dir/o%20%2B", false, "/there/dir/o%20%2B"},
		{"a path", "/there/dir/o%20%2B", false, "/there/dir/o%20%2B"},
		{"again and again", "/there/dir/o%20%2B", true, "/there/dir/o%20%2B"},
		{"itself", "/b/dir/o%20%2B", true, "/b/dir/o%20%2B"},
		{"another object", "/there/other", false, "/b/dir/o%20%2B"},
		{"another scheme", "https://HOST/there/dir/o%20%2B", false, "/b/dir/o%20%2B"},
		{"with a password", "http://a:b@HOST/there/dir/o%20%2B", false, "/b/dir/o%20%2B"},
		{"nowhere", "", false, "/b/dir/o%20%2B"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var received []string
			s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				received = append(received, q.Method+" "+q.URL.EscapedPath())
				if c.loops || strings.HasPrefix(q.URL.Path, "/b/") {
					w.Header().Set("Location", strings.ReplaceAll(c.location, "HOST", q.Host))
					w.Header().Set("X-Amz-Bucket-Region", "eu-west-2")
					w.WriteHeader(http.StatusTemporaryRedirect)
					return
				}
				if !strings.Contains(q.Header.Get("Authorization"), "/eu-west-2/s3/aws4_request") {
					t.Errorf("signed for %s", q.Header.Get("Authorization"))
				}
				w.Header().Set("ETag", `"e"`)
				fmt.Fprint(w, "there")
			}))
			defer s3.Close()
			client := connect(t, s3.URL, nil)
			key := object.Key{Name: "dir/o +"}
			info, headErr := client.Head(within(t), key, Call{})
			got, getErr := client.Get(within(t), object.Fetch{Key: key}, Call{})
			if moved := !c.loops && strings.HasPrefix(c.received, "/there/"); moved != (headErr == nil) || moved != (getErr == nil) {
				t.Errorf("HEAD %v, %v; GET %v, %v", info, headErr, got, getErr)
			}
			if getErr == nil {
				got.Body.Close()
			}
			if last := received[len(received)-1]; last != "GET "+c.received || len(received) > 4 {
				t.Errorf("asked for %q", received)
			}
		})
	}
}

// TestABucketOfAnotherRegion uses an AWS that only names the bucket's region, as in the answer to a
// HEAD. Later requests go to that region.
func TestABucketOfAnotherRegion(t *testing.T) {
	s3 := newEverywhere(t)
	s3.home = "eu-west-2"
	client := s3.connect(t, func(o *Options) { o.Region = "us-east-2" })
	if _, err := client.Head(within(t), object.Key{Name: "k"}, Call{}); err != nil {
		t.Fatal(err)
	}
	if n := len(s3.take()); n != 2 {
		t.Errorf("%d requests, want the redirected one and its successor", n)
	}
	got, err := client.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}}, Call{})
	if err != nil {
		t.Fatal(err)
	}
	got.Body.Close()
	_, _ = client.Query(within(t), object.Query{Operation: object.GetObjectTagging, Key: object.Key{Name: "k"}}, Call{})
	for _, heard := range s3.take() {
		if !strings.Contains(heard, "bucket.s3.eu-west-2.amazonaws.com/k") || !strings.Contains(heard, "/eu-west-2/s3/aws4_request") {
			t.Errorf("asked %s", heard)
		}
	}
}

func TestHostsOfRedirects(t *testing.T) {
	for host, want := range map[string]bool{
		"s3.amazonaws.com": true, "b.s3.amazonaws.com": true, "b.s3.eu-west-2.amazonaws.com": true, "s3-eu-west-2.amazonaws.com": true,
		"b.s3.dualstack.eu-west-2.amazonaws.com": true, "s3.cn-north-1.amazonaws.com.cn": true,
		"s3-x.us-east-1.elb.amazonaws.com": false, "ec2-1-2-3-4.compute.amazonaws.com": false, "xs3.amazonaws.com": false,
		"s3.amazonaws.com.example.com": false, "s3.eu-west-2.amazonaws.com:8443": false, "": false,
	} {
		if got := ofAWS.MatchString(host); got != want {
			t.Errorf("%s: %t", host, got)
		}
	}
}

func TestPartitionsAreAWSButSeparateStores(t *testing.T) {
	hosts := map[string]string{
		"eu-west-2": "s3.eu-west-2.amazonaws.com", "cn-north-1": "s3.cn-north-1.amazonaws.com.cn",
		"eusc-de-east-1": "s3.eusc-de-east-1.amazonaws.eu",
	}
	for region, own := range hosts {
		for _, endpoint := range []string{"", "https://" + own} {
			c := newEverywhere(t).connect(t, func(o *Options) { o.Region, o.Endpoint = region, endpoint })
			if !c.IsAWS() || !c.HasLiteralNames() {
				t.Errorf("%s at %q: got AWS: %t and literal names: %t, want both", region, endpoint, c.IsAWS(), c.HasLiteralNames())
			}
			for _, host := range hosts {
				knows := c.KnowsAddress(object.Address{Host: "bucket." + host, Bucket: "bucket", IsVirtual: true})
				follows := mayFollow(&url.URL{Scheme: "https", Host: own}, &url.URL{Scheme: "https", Host: "bucket." + host})
				if want := host == own; knows != want || follows != want {
					t.Errorf("%s at %q: got %s known: %t and followed: %t, want %t", region, endpoint, host, knows, follows, want)
				}
			}
		}
	}
}
