package main

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/origin/s3client"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// roleProfiles has a role without a region, and one that needs MFA. Both use an S3 with a CA of its own.
const roleProfiles = `
[default]
region = ap-south-1
aws_access_key_id = USER
aws_secret_access_key = SECRET
[profile role]
role_arn = arn:aws:iam::111122223333:role/r
source_profile = default
endpoint_url = %[1]s
ca_bundle = %[2]s
[profile mfa]
role_arn = arn:aws:iam::111122223333:role/r
source_profile = default
mfa_serial = arn:aws:iam::111122223333:mfa/m
endpoint_url = %[1]s
ca_bundle = %[2]s
`

// regionalRoles is an STS whose keys name the region for which the request was signed.
func regionalRoles(w http.ResponseWriter, r *http.Request) {
	scope := strings.Split(r.Header.Get("Authorization"), "/")
	fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ROLE-%s</AccessKeyId>
<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
</Credentials></AssumeRoleResult></AssumeRoleResponse>`, scope[2])
}

func TestServeFollowsTheProfile(t *testing.T) {
	for _, c := range []struct{ env, flags, signer string }{
		{"AWS_PROFILE=role", "--region eu-central-1", "ROLE-eu-central-1"},
		{"AWS_PROFILE=role", "", "ROLE-us-east-1"},
		{"AWS_PROFILE=mfa AWS_ACCESS_KEY_ID=ENV AWS_SECRET_ACCESS_KEY=s", "--profile role --region eu-west-1", "ROLE-eu-west-1"},
		{"AWS_PROFILE=mfa AWS_ACCESS_KEY_ID=EXPORTED AWS_SECRET_ACCESS_KEY=s", "", "EXPORTED"},
		{"", "--profile mfa --anonymous", ""},
	} {
		t.Run(c.env+" "+c.flags, func(t *testing.T) {
			asNewUser(t)
			s3 := s3test.Start(t)
			s3.Put(pattern.Object{Bucket: "acme", Key: "k", Version: "1", Size: 100}, s3test.Meta{})
			front := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(web.URL(t, s3.URL)))
			t.Cleanup(front.Close)
			ca := writeConfig(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})))
			t.Setenv("AWS_CONFIG_FILE", writeConfig(t, fmt.Sprintf(roleProfiles, front.URL, ca)))
			t.Setenv("AWS_ENDPOINT_URL_STS", web.Serve(t, http.HandlerFunc(regionalRoles)).URL)
			for variable := range strings.FieldsSeq(c.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			node := begin(t, strings.Fields("serve s3://acme --port 0 "+c.flags)...)
			testkit.Until(t, "the hints", func() bool { node.mustRun(); return strings.Contains(node.stdout.String(), "Ctrl-C") })
			if got := answered(t, "GET", node.printed(`curl .* (http\S+/acme/k)\n`), ""); got != "200 MISS" {
				t.Errorf("got %s, want 200 MISS", got)
			}
			for _, r := range s3.Requests() {
				key, _, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential="), "/")
				if key != c.signer {
					t.Errorf("%v: got the key %q, want %q", r, key, c.signer)
				}
			}
		})
	}
}

func TestServeRunsTheCredentialProcessOnce(t *testing.T) {
	asNewUser(t)
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "acme", Key: "k", Version: "1", Size: 100}, s3test.Meta{})
	runs := filepath.Join(t.TempDir(), "runs")
	t.Setenv("AWS_CONFIG_FILE", writeConfig(t, "[profile 'my tool']\ncredential_process = echo run >> "+runs+
		` && echo '{"Version": 1, "AccessKeyId": "A", "SecretAccessKey": "s"}' && true`))
	node := begin(t, "serve", "s3://acme", "--port", "0", "--endpoint", s3.URL, "--profile", "my tool", "--cache-profile", "followed")
	testkit.Until(t, "the hints", func() bool { node.mustRun(); return strings.Contains(node.stdout.String(), "Ctrl-C") })
	if got := answered(t, "GET", node.printed(`curl .* (http\S+/acme/k)\n`), ""); got != "200 MISS" {
		t.Errorf("got %s, want 200 MISS", got)
	}
	if got, err := os.ReadFile(runs); string(got) != "run\n" {
		t.Errorf("got %q and %v, want one run", got, err)
	}
}

func TestServeFollowsTheAddressingStyle(t *testing.T) {
	for endpoint, byDefault := range map[string]bool{"": false, "https://s3.test": true} {
		for style, want := range map[string]bool{"": byDefault, "auto": byDefault, "path": true, "virtual": false} {
			flags := &bucketFlags{Bucket: &bucketURL{name: "b"}}
			l := flags.node(&s3client.Ambient{Region: "us-east-1", Endpoint: endpoint, AddressingStyle: style})
			l.dir, l.token, l.port, l.adminPort, l.diskBytes = "dir", "token", 1, 2, mostDiskBytes
			cfg, err := l.config()
			if err != nil {
				t.Fatal(err)
			}
			if got := cfg.Buckets[0].S3.PathStyle; got != want {
				t.Errorf("endpoint %q, style %q: got path style %t, want %t", endpoint, style, got, want)
			}
		}
	}
}
