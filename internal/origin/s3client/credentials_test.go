package s3client

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// readBoth sends a GET and a HEAD, which must both succeed or both fail.
func readBoth(t *testing.T, c *Client) error {
	t.Helper()
	got, err := c.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}}, Call{})
	if err == nil {
		got.Body.Close()
	}
	_, headErr := c.Head(within(t), object.Key{Name: "k"}, Call{})
	if one, two := asOriginError(err), asOriginError(headErr); (one == nil) != (two == nil) || one != nil && *one != *two {
		t.Errorf("GET: %v, HEAD: %v", err, headErr)
	}
	return err
}

// A refusal of the node's credentials is the node's failure, and neither about the object nor the
// client's fault.
func TestRefusedCredentialsAreTheNodesFailure(t *testing.T) {
	for code, c := range map[string]struct {
		status int
		ours   bool
	}{
		"InvalidAccessKeyId": {403, true}, "SignatureDoesNotMatch": {403, true}, "RequestTimeTooSkewed": {403, true},
		"ExpiredToken": {400, true}, "InvalidToken": {400, true}, "AuthorizationHeaderMalformed": {400, true},
		"AccessDenied": {403, false}, "InvalidObjectState": {403, false}, "InvalidArgument": {400, false},
	} {
		t.Run(code, func(t *testing.T) {
			s3 := s3test.StartPicky(t, c.status, code)
			s3.Accept("none")
			var log bytes.Buffer
			client := connect(t, s3.URL, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
			for range 5 {
				err := readBoth(t, client)
				refused := asOriginError(err)
				want := map[bool]int{true: http.StatusBadGateway, false: c.status}[c.ours]
				if refused == nil || refused.Status != want || refused.Code != code || errors.Is(err, ErrCredentials) != c.ours {
					t.Errorf("got %v, want %d", err, want)
				}
			}
			if got := client.Refused() == code; got != c.ours {
				t.Errorf("the client says it is refused with %q", client.Refused())
			}
			s3.Accept("AKID")
			if err := readBoth(t, client); err != nil || client.Refused() != "" {
				t.Errorf("accepted again: %v, %q", err, client.Refused())
			}
			lines := map[bool]int{true: 2, false: 0}[c.ours]
			if got := strings.Count(log.String(), "\n"); got != lines {
				t.Errorf("%d lines in the log, want %d:\n%s", got, lines, log.String())
			}
		})
	}
}

// A changed credentials file applies without a restart, also to existing clients.
func TestRotatedCredentials(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	write := func(key string) {
		t.Helper()
		text := ""
		if key != "" {
			text = "[default]\naws_access_key_id = " + key + "\naws_secret_access_key = SECRET\n"
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	chain(t, map[string]string{
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_SHARED_CREDENTIALS_FILE": file, "AWS_EC2_METADATA_DISABLED": "true",
	})
	clock := &clock{at: time.Now()}
	s3 := s3test.StartPicky(t, 403, "InvalidAccessKeyId")
	write("ONE")
	s3.Accept("ONE")
	client := connect(t, s3.URL, func(o *Options) { o.AccessKey, o.SecretKey, o.Now = "", "", clock.now })
	if err := readBoth(t, client); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"TWO", "", "THREE"} { // with no credentials in between
		clock.pass(time.Minute)
		write(key)
		s3.Accept(cmp.Or(key, "none"))
		_, err := client.Head(within(t), object.Key{Name: "k"}, Call{})
		if !errors.Is(err, ErrCredentials) && key != "THREE" {
			t.Errorf("signed with the old credentials: %v", err)
		}
		err = readBoth(t, client)
		if key == "" {
			if refused := asOriginError(err); refused == nil || refused.Status != http.StatusBadGateway || client.Refused() == "" {
				t.Errorf("without credentials: %v, %q", err, client.Refused())
			}
		} else if err != nil || client.Refused() != "" {
			t.Errorf("%s: %v, %q", key, err, client.Refused())
		}
	}
	_, err := client.Query(within(t), object.Query{Operation: object.GetObjectTagging, Key: object.Key{Name: "k"}}, Call{})
	if errors.Is(err, ErrCredentials) {
		t.Errorf("a query: %v", err)
	}
}

// If S3 refuses credentials that a service has given for a token, the token's file is read again. The
// service here returns the token itself as the access key.
func TestRotatedTokens(t *testing.T) {
	const sts = "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>" +
		"<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>S</SecretAccessKey>" +
		"<SessionToken>T</SessionToken>" +
		"<Expiration>2099-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"
	for name, c := range map[string]struct {
		url, file string // the variables with the service's URL and the token's file
		answer    string
	}{
		"container": {
			"AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
			`{"AccessKeyId":"%s","SecretAccessKey":"S","Token":"T","Expiration":"2099-01-01T00:00:00Z"}`,
		},
		"web identity": {"AWS_ENDPOINT_URL_STS", "AWS_WEB_IDENTITY_TOKEN_FILE", sts},
	} {
		t.Run(name, func(t *testing.T) {
			service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				fmt.Fprintf(w, c.answer, cmp.Or(q.Header.Get("Authorization"), q.FormValue("WebIdentityToken")))
			}))
			defer service.Close()
			file := filepath.Join(t.TempDir(), "token")
			rotate := func(token string) {
				if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			chain(t, map[string]string{
				"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_EC2_METADATA_DISABLED": "true",
				"AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/r", c.url: service.URL, c.file: file,
			})
			clock := &clock{at: time.Now()}
			s3 := s3test.StartPicky(t, 401, "Unauthorized") // as R2 refuses a key
			rotate("ONE")
			s3.Accept("ONE")
			client := connect(t, s3.URL, func(o *Options) { o.AccessKey, o.SecretKey, o.Now = "", "", clock.now })
			if err := readBoth(t, client); err != nil {
				t.Fatal(err)
			}
			clock.pass(time.Minute)
			rotate("TWO")
			s3.Accept("TWO")
			if _, err := client.Head(within(t), object.Key{Name: "k"}, Call{}); !errors.Is(err, ErrCredentials) {
				t.Errorf("signed with the old credentials: %v", err)
			}
			if err := readBoth(t, client); err != nil || client.Refused() != "" {
				t.Errorf("after the refusal: %v, %q", err, client.Refused())
			}
		})
	}
}
