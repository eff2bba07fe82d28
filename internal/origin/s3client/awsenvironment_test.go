package s3client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAmbient(t *testing.T) {
	const profiles = `
[profile minio]
region = eu-west-1
endpoint_url = http://127.0.0.1:1
aws_access_key_id = AKID
aws_secret_access_key = SECRET
[profile broken]
credential_process = false
`
	for name, c := range map[string]struct {
		env, region, endpoint string
		has, fails            bool
	}{
		"nothing": {region: "us-east-1"},
		"variables": {
			env:    "AWS_DEFAULT_REGION=eu-north-1 AWS_ENDPOINT_URL_S3=http://127.0.0.1:2 AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=s",
			region: "eu-north-1", endpoint: "http://127.0.0.1:2", has: true,
		},
		"a profile":          {env: "AWS_PROFILE=minio", region: "eu-west-1", endpoint: "http://127.0.0.1:1", has: true},
		"a failing provider": {env: "AWS_PROFILE=broken", region: "us-east-1", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, variable := range os.Environ() {
				if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
					t.Setenv(name, "")
				}
			}
			file := filepath.Join(t.TempDir(), "config")
			if err := os.WriteFile(file, []byte(profiles), 0o600); err != nil {
				t.Fatal(err)
			}
			t.Setenv("AWS_CONFIG_FILE", file)
			for _, variable := range strings.Fields("AWS_EC2_METADATA_DISABLED=true AWS_SHARED_CREDENTIALS_FILE=" +
				os.DevNull + " " + c.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			a, err := ReadAmbient(t.Context())
			if err != nil || a.Region != c.region || a.Endpoint != c.endpoint {
				t.Fatalf("%+v, %v", a, err)
			}
			if has, err := a.HasCredentials(t.Context()); has != c.has || (err != nil) != c.fails {
				t.Errorf("credentials: %t, %v", has, err)
			}
		})
	}
}
