package s3client

import (
	"strings"
	"testing"
)

// TestEndpointVariables looks at the requests that would be sent. It sends none.
func TestEndpointVariables(t *testing.T) {
	credentials := map[string]func(*Options){
		"keys":              func(*Options) {},
		"anonymous":         func(o *Options) { o.AccessKey, o.SecretKey, o.Anonymous = "", "", true },
		"the default chain": func(o *Options) { o.AccessKey, o.SecretKey = "", "" },
	}
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "AKID", "AWS_SECRET_ACCESS_KEY": "SECRET", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "AWS_ENDPOINT_URL": "", "AWS_ENDPOINT_URL_S3": "",
	} {
		t.Setenv(name, value)
	}
	for _, c := range []struct{ fips, dualStack, endpoint, host string }{
		{"", "", "", "bucket.s3.us-east-2.amazonaws.com"},
		{"true", "false", "", "bucket.s3-fips.us-east-2.amazonaws.com"},
		{"", "TRUE", "", "bucket.s3.dualstack.us-east-2.amazonaws.com"},
		{"true", "true", "", "bucket.s3-fips.dualstack.us-east-2.amazonaws.com"},
		{"true", "true", "http://s3.test", "bucket.s3.test"},
	} {
		t.Setenv(fipsVariable, c.fips)
		t.Setenv(dualStackVariable, c.dualStack)
		for name, change := range credentials {
			d, ok := connect(t, c.endpoint, func(o *Options) {
				o.Bucket, o.Region, o.PathStyle = "bucket", "us-east-2", false
				change(o)
			}).objects.(*direct)
			if !ok {
				t.Fatalf("%+v, %s: the SDK has no endpoint", c, name)
			}
			if got := d.at.Load().request.URL.Host; got != c.host {
				t.Errorf("%+v, %s: %s", c, name, got)
			}
			if c.endpoint != "" {
				continue
			}
			if got := d.inRegion(t.Context(), "us-west-2").request.URL.Host; got != strings.Replace(c.host, "east", "west", 1) {
				t.Errorf("%+v, %s: in another region %s", c, name, got)
			}
		}
	}
	t.Setenv(fipsVariable, "1")
	if _, err := New(t.Context(), Options{Bucket: "bucket", Anonymous: true}); err == nil || !strings.Contains(err.Error(), fipsVariable) {
		t.Errorf("an invalid value: %v", err)
	}
}
