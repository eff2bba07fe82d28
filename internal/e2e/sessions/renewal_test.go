package sessions

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

// reader returns the text of an object in the bucket "ml", or that of the error.
type reader func(name string) string

// sdk starts a client that has only these environment variables.
type sdk func(t *testing.T, env []string) reader

func TestSDKsRenewTheirSessions(t *testing.T) {
	for _, c := range []struct {
		name, route string
		start       sdk
		left        time.Duration // so little that the SDK renews the session, or will soon
	}{
		{"go", "sts", goSDK, 30 * time.Second},
		{"go", "credentials", goSDK, 30 * time.Second},
		{"go", "root", goSDK, 30 * time.Second},
		{"boto3", "root", python("boto3"), 5 * time.Minute},
		{"boto3", "sts", python("boto3"), 5 * time.Minute},
		{"boto3", "credentials", python("boto3"), 5 * time.Minute},
		{"boto3", "profile", python("boto3"), 5 * time.Minute},
		{"pyarrow", "credentials", python("pyarrow"), 30 * time.Second},
		{"boto3", "process", python("boto3"), 5 * time.Minute},
		{"pyarrow", "process", python("pyarrow"), time.Second},
	} {
		t.Run(c.name+"/"+c.route, func(t *testing.T) {
			n := start(t, usual())
			file := filepath.Join(n.Dir, "token")
			testkit.Must(t, os.WriteFile(file, []byte(token(t, "ann")), 0o600))
			read := c.start(t, environment(n, c.route, shortening(n, c.left), file))
			if ann, bob := read("ann/a"), read("bob/a"); ann != "ann/a" || bob == "bob/a" {
				t.Fatalf("with ann's token: %q and %q", ann, bob)
			}
			testkit.Must(t, os.WriteFile(file, []byte(token(t, "bob")), 0o600))
			wait := testkit.Wait{Patience: 2 * time.Minute, Every: 500 * time.Millisecond}
			wait.Until(t, "the SDK has a session for the new token", func() bool { return read("bob/a") == "bob/a" })
			if got := read("ann/a"); got == "ann/a" {
				t.Error("the SDK still uses the first session")
			}
			t.Logf("exchanges: %d at sts, %d at credentials", n.exchanges("sts", "issued"), n.exchanges("credentials", "issued"))
		})
	}
}

// A session with its whole lifetime serves many reads.
func TestSDKsKeepTheirSessions(t *testing.T) {
	for name, client := range map[string]sdk{"go": goSDK, "boto3": python("boto3"), "pyarrow": python("pyarrow")} {
		t.Run(name, func(t *testing.T) {
			n := start(t, usual())
			file := filepath.Join(n.Dir, "token")
			testkit.Must(t, os.WriteFile(file, []byte(token(t, "ann", "exp", time.Now().Add(10*time.Minute).Unix())), 0o600))
			read := client(t, environment(n, "credentials", n.URL, file))
			read("ann/a")
			first := n.exchanges("credentials", "issued")
			for range 20 {
				if got := read("ann/a"); got != "ann/a" {
					t.Fatal(got)
				}
			}
			if now := n.exchanges("credentials", "issued"); first == 0 || now != first {
				t.Errorf("%d exchanges for the first read, %d after 20 more", first, now)
			}
		})
	}
}

// shortening returns the URL of a front before the node, which reports that each session ends after left.
func shortening(n *node, left time.Duration) string {
	expiration := regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.Address})
	proxy.Transport = transport
	proxy.ModifyResponse = func(r *http.Response) error {
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(expiration.ReplaceAll(body, []byte(time.Now().Add(left).UTC().Format(time.RFC3339)))))
		return err
	}
	return web.Serve(n.T, proxy).URL
}

// environment returns the variables of docs/features/sessions.md for a route, or for its named profile.
func environment(n *node, route, issuer, tokenFile string) []string {
	const role = "arn:aws:iam::000000000000:role/rookery"
	config := filepath.Join(n.Dir, "aws-config")
	env := []string{
		"AWS_EC2_METADATA_DISABLED=true", "AWS_REGION=us-east-1", "AWS_DEFAULT_REGION=us-east-1", "HOME=" + n.Dir,
		"AWS_CONFIG_FILE=" + config, "AWS_SHARED_CREDENTIALS_FILE=" + filepath.Join(n.Dir, "none"),
		"AWS_ENDPOINT_URL_S3=" + n.URL,
	}
	switch route {
	case "sts":
		return append(env, "AWS_ENDPOINT_URL_STS="+issuer+sts, "AWS_WEB_IDENTITY_TOKEN_FILE="+tokenFile, "AWS_ROLE_ARN="+role)
	case "root":
		return append(env, "AWS_ENDPOINT_URL_STS="+issuer, "AWS_WEB_IDENTITY_TOKEN_FILE="+tokenFile, "AWS_ROLE_ARN="+role)
	case "profile":
		testkit.Must(n.T, os.WriteFile(config, fmt.Appendf(nil, "[profile rookery]\nrole_arn = %s\nweb_identity_token_file = %s\n"+
			"services = rookery\n[services rookery]\nsts =\n  endpoint_url = %s\n", role, tokenFile, issuer+sts), 0o600))
		return append(env, "AWS_PROFILE=rookery")
	case "process":
		script := filepath.Join(n.Dir, "rookery-credentials")
		text := fmt.Appendf(nil, "#!/bin/sh\nsed 's/^/Authorization: /' %s | curl -fsS -H @- %s\n", tokenFile, issuer+credentials)
		testkit.Must(n.T, os.WriteFile(script, text, 0o700), os.WriteFile(config, []byte("[default]\ncredential_process = "+script), 0o600))
		return append(env, "PATH="+os.Getenv("PATH"))
	}
	return append(env, "AWS_CONTAINER_CREDENTIALS_FULL_URI="+issuer+credentials, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE="+tokenFile)
}

func goSDK(t *testing.T, env []string) reader {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	onlyLoopback := awshttp.NewBuildableClient().WithTransportOptions(func(tr *http.Transport) {
		tr.Proxy, tr.DialContext = nil, func(ctx context.Context, network, address string) (net.Conn, error) {
			if !strings.HasPrefix(address, "127.0.0.1:") {
				return nil, fmt.Errorf("the SDK has ignored its endpoint, and calls %s", address)
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	})
	cfg, err := awsconfig.LoadDefaultConfig(t.Context(), awsconfig.WithHTTPClient(onlyLoopback))
	testkit.Must(t, err)
	client := s3.NewFromConfig(cfg, func(o *s3.Options) { o.UsePathStyle, o.DisableLogOutputChecksumValidationSkipped = true, true })
	return func(name string) string {
		got, err := client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String("ml"), Key: &name})
		if err != nil {
			return err.Error()
		}
		defer got.Body.Close()
		text, err := io.ReadAll(got.Body)
		testkit.Must(t, err)
		return string(text)
	}
}

func python(library string) sdk {
	return func(t *testing.T, env []string) reader {
		program := testkit.Env(t, "ROOKERY_SESSIONS_PYTHON", "test-sessions")
		refusing := httptest.NewServer(http.NotFoundHandler()) // a client that ignores its endpoint gets no further
		t.Cleanup(refusing.Close)
		cmd := exec.Command(program, "-B", "testdata/read.py", library)
		cmd.Env, cmd.Stderr = slices.Concat(env, []string{"https_proxy=" + refusing.URL}), os.Stderr
		names, inErr := cmd.StdinPipe()
		texts, outErr := cmd.StdoutPipe()
		testkit.Must(t, inErr, outErr)
		nodes.Background(t, cmd)
		lines := bufio.NewReader(texts)
		return func(name string) string {
			_, writeErr := fmt.Fprintln(names, name)
			line, err := lines.ReadString('\n')
			testkit.Must(t, writeErr, err)
			return strings.TrimSpace(line)
		}
	}
}
