package s3client

import (
	"encoding/pem"
	"net/http/httptest"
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
			withAWSFile(t, profiles, c.env)
			a, err := ReadAmbient(t.Context(), "", "", false)
			if err != nil || a.Region != c.region || a.Endpoint != c.endpoint {
				t.Fatalf("%+v, %v", a, err)
			}
			if has, err := a.HasCredentials(t.Context()); has != c.has || (err != nil) != c.fails {
				t.Errorf("credentials: %t, %v", has, err)
			}
		})
	}
}

// withAWSFile replaces the machine's settings of AWS by a config file and a list of variables.
func withAWSFile(t *testing.T, profiles, env string) {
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
	for variable := range strings.FieldsSeq("AWS_EC2_METADATA_DISABLED=true AWS_SHARED_CREDENTIALS_FILE=" +
		os.DevNull + " " + env) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func TestAmbientFollowsTheProfile(t *testing.T) {
	const profiles = `
[default]
s3 =
  addressing_style = path
[ profile  own ] # a comment
  region = eu-west-1
  s3 =
    # addressing_style = path
    max_concurrent_requests = 4
    addressing_style = virtual # a comment
  ca_bundle = CA
[profile other-service]
s3control =
	addressing_style = virtual
[profile mfa]
role_arn = arn:aws:iam::111122223333:role/r
source_profile = keys
mfa_serial = arn:aws:iam::111122223333:mfa/m
region = eu-west-2
endpoint_url = http://127.0.0.1:1
[profile keys]
aws_access_key_id = AKID
aws_secret_access_key = SECRET
[profile no-source]
role_arn = arn:aws:iam::111122223333:role/r
source_profile = gone
endpoint_url = http://127.0.0.1:1
services = local
[services local]
s3 =
  endpoint_url = http://127.0.0.1:2
sts =
  endpoint_url = http://127.0.0.1:3
[profile no-session]
sso_session = gone
`
	server := httptest.NewTLSServer(nil)
	server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		env, region, profile string
		anonymous            bool
		want                 string // the region, the endpoint, the CA file and the style; or a part of the error
	}{
		{want: "us-east-1,,,path"},
		{env: "AWS_PROFILE=own", want: "eu-west-1,,CA,virtual"},
		{env: "AWS_PROFILE=gone", profile: "own", region: "ap-south-1", want: "ap-south-1,,CA,virtual"},
		{env: "AWS_CA_BUNDLE=" + ca, profile: "own", want: "eu-west-1,,,virtual"},
		{profile: "other-service", want: "us-east-1,,,"},
		{profile: "mfa", want: "mfa_serial"},
		{env: "AWS_PROFILE=mfa", want: "aws configure export-credentials"},
		{env: "AWS_PROFILE=mfa AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=s", want: "eu-west-2,http://127.0.0.1:1,,"},
		{profile: "mfa", anonymous: true, want: "eu-west-2,http://127.0.0.1:1,,"},
		{env: "AWS_REGION=r AWS_ENDPOINT_URL=http://127.0.0.1:4", profile: "mfa", anonymous: true, want: "r,http://127.0.0.1:4,,"},
		{env: "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true", profile: "mfa", anonymous: true, want: "eu-west-2,,,"},
		{profile: "no-source", want: "gone"},
		{profile: "no-source", anonymous: true, want: "us-east-1,http://127.0.0.1:2,,"},
		{profile: "no-session", region: "r", anonymous: true, want: "r,,,"},
		{profile: "mistyped", anonymous: true, want: "mistyped"},
	} {
		for _, lineEnd := range []string{"\n", "\r\n"} {
			withAWSFile(t, strings.NewReplacer("CA", ca, "\n", lineEnd).Replace(profiles), c.env)
			a, err := ReadAmbient(t.Context(), c.region, c.profile, c.anonymous)
			if err != nil {
				if !strings.Contains(err.Error(), c.want) {
					t.Errorf("got %v, want %+v", err, c)
				}
				continue
			}
			if got := strings.Join([]string{a.Region, a.Endpoint, a.CAFile, a.AddressingStyle}, ","); got != strings.Replace(c.want, "CA", ca, 1) {
				t.Errorf("got %s, want %+v", got, c)
			}
		}
	}
}
