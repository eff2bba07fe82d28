package s3client

import (
	"crypto/sha1"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

const commandsConfig = `
[profile static]
[profile empty]
region = eu-west-1
[profile sso]
sso_session = my company
sso_account_id = 1
sso_role_name = SSO
[profile 'legacy sso']
sso_start_url = my company
sso_region = us-east-1
sso_account_id = 1
sso_role_name = LEGACY
aws_access_key_id = OLD
aws_secret_access_key = s
[profile only-token]
sso_session = my company
[sso-session 'my company']
sso_start_url = https://company.example
sso_region = us-east-1
[profile role]
role_arn = arn:aws:iam::1:role/ROLE
source_profile = static
[profile "role of sso"]
role_arn = arn:aws:iam::1:role/ROLE
source_profile = sso
[profile "role of quoted"]
role_arn = arn:aws:iam::1:role/ROLE
source_profile = my keys
[profile "my keys"] # a comment
region = eu-west-1
[profile web]
role_arn = arn:aws:iam::1:role/WEB
web_identity_token_file = TOKEN
`

const commandsCredentials = `
[static]
aws_access_key_id = STATIC
aws_secret_access_key = s
[sso]
aws_access_key_id = OLD
aws_secret_access_key = s
aws_session_token = t
[only-token]
aws_access_key_id = KEPT
aws_secret_access_key = s
[my keys]
aws_access_key_id = MINE
aws_secret_access_key = s
`

// issueRoles is an STS and an SSO portal. Its access keys name the role, and the key that has assumed it.
func issueRoles(w http.ResponseWriter, r *http.Request) {
	if role := r.FormValue("role_name"); role != "" {
		fmt.Fprintf(w, `{"roleCredentials": {"accessKeyId": %q, "secretAccessKey": "s", "expiration": 4000000000000}}`, role)
		return
	}
	signer, _, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential="), "/")
	fmt.Fprintf(w, `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%s:%s</AccessKeyId>
<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
</Credentials></%[1]sResult></%[1]sResponse>`, r.FormValue("Action"), path.Base(r.FormValue("RoleArn")), signer)
}

func TestAmbientChoosesCredentialsAsTheCommandDoes(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	cache, credentials := filepath.Join(home, ".aws/sso/cache"), filepath.Join(home, "credentials")
	token := filepath.Join(cache, fmt.Sprintf("%x.json", sha1.Sum([]byte("my company"))))
	testkit.Must(t, os.MkdirAll(cache, 0o700), os.WriteFile(credentials, []byte(commandsCredentials), 0o600),
		os.WriteFile(token, []byte(`{"accessToken": "t", "expiresAt": "2999-01-01T00:00:00Z"}`), 0o600))
	mocks, mock := " AWS_SHARED_CREDENTIALS_FILE="+credentials, serving(t, issueRoles)
	for _, service := range []string{"S3", "STS", "SSO", "SSO_OIDC"} { // the SDK's providers ignore AWS_ENDPOINT_URL
		mocks += " AWS_ENDPOINT_URL_" + service + "=" + mock
	}
	pod := " AWS_ROLE_ARN=arn:aws:iam::1:role/POD AWS_WEB_IDENTITY_TOKEN_FILE=" + token
	const keys = " AWS_ACCESS_KEY_ID=ENV AWS_SECRET_ACCESS_KEY=s"
	for _, c := range []struct{ env, variable, flag, want string }{
		{"", "sso", "", "SSO"},
		{"", "", "legacy sso", "LEGACY"},
		{"", "only-token", "", "KEPT"},
		{"", "role of sso", "", "ROLE:SSO"},
		{"", "my keys", "", "MINE"},
		{"", "role of quoted", "", "ROLE:MINE"},
		{pod, "role", "", "ROLE:STATIC"},
		{pod, "", "", "POD:"},
		{pod, "empty", "", "POD:"},
		{pod, "static", "", "POD:"},
		{pod, "sso", "", "POD:"},
		{pod, "web", "", "POD:"},
		{pod, "", "web", "WEB:"},
		{keys, "sso", "", "ENV"},
		{keys + pod, "role", "", "ENV"},
		{keys + pod, "role", "sso", "SSO"},
	} {
		// The comment is larger than a pipe's buffer.
		profiles := strings.Repeat("# a comment\n", 10000) + strings.Replace(commandsConfig, "TOKEN", token, 1)
		withAWSFile(t, profiles, c.env+mocks)
		t.Setenv("AWS_PROFILE", c.variable)
		a, err := ReadAmbient(t.Context(), "", c.flag, false)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if _, err := a.HasCredentials(t.Context()); err != nil || a.first.AccessKeyID != c.want {
			t.Errorf("got the key %q and %v, want %+v", a.first.AccessKeyID, err, c)
		}
		chain := connect(t, a.Endpoint, func(o *Options) { o.AccessKey, o.SecretKey, o.Ambient = "", "", a }).standing.keys
		chain.renew()
		if got, err := chain.Retrieve(t.Context()); err != nil || got.AccessKeyID != c.want {
			t.Errorf("got the key %q and %v after a refusal, want %+v", got.AccessKeyID, err, c)
		}
	}
}

func TestAmbientCredentialsAreRenewed(t *testing.T) {
	runs := filepath.Join(t.TempDir(), "runs")
	const output = `{"Version": 1, "AccessKeyId": "'$(wc -l < %[1]s | tr -d ' ')'", "SecretAccessKey": "s", ` +
		`"Expiration": "2999-01-01T00:00:00Z"}`
	withAWSFile(t, fmt.Sprintf("[default]\ncredential_process = echo >> %[1]s && echo '"+output+"'\n", runs), "")
	a, err := ReadAmbient(t.Context(), "", "", false)
	if err != nil {
		t.Fatal(err)
	}
	_, err = a.HasCredentials(t.Context())
	testkit.Must(t, err)
	chain := connect(t, "http://127.0.0.1:1", func(o *Options) { o.AccessKey, o.SecretKey, o.Ambient = "", "", a }).standing.keys
	key := func() string { got, _ := chain.Retrieve(t.Context()); return got.AccessKeyID }
	if got := key(); got != "1" || chain.timer == nil {
		t.Fatalf("got the key of run %q and the timer %v, want that of run 1 and a planned renewal", got, chain.timer)
	}
	chain.renewEarly()
	testkit.Until(t, "the key of the second run", func() bool { return key() == "2" })
}
