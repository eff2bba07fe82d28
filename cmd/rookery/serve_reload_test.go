package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// served is a node in a process of its own, and its configuration file.
type served struct {
	*child
	url, operators, file string
	text                 string // of the file
}

func serving(t *testing.T, text string) *served {
	t.Helper()
	ports := freePorts(t, 2)
	s := &served{url: fmt.Sprintf("http://127.0.0.1:%d", ports[0]), operators: fmt.Sprintf("http://127.0.0.1:%d", ports[1])}
	s.text = fmt.Sprintf("node: {name: rook-0, data_dir: %q}\nserver: {address: 127.0.0.1, port: %d, drain: 0s}\n"+
		"admin: {port: %d, token: t}\n", t.TempDir(), ports[0], ports[1]) + text
	s.file = writeConfig(t, s.text)
	s.child = begin(t, "serve", "--config", s.file)
	testkit.Until(t, "ready", func() bool { status, _ := s.get(t, "/ready"); return status == 200 })
	return s
}

func (s *served) get(t *testing.T, path string) (int, string) {
	s.mustRun()
	response, err := http.Get(s.url + path)
	if err != nil {
		return 0, ""
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

func (s *served) rewrite(t *testing.T, from, to string) {
	t.Helper()
	s.text = strings.Replace(s.text, from, to, 1)
	if err := os.WriteFile(s.file, []byte(s.text), 0o600); err != nil {
		t.Fatal(err)
	}
}

const oneBucket = `
reload: {watch: %t}
buckets:
  - {name: a, cache: {ttl: 1h}, s3: {bucket: b, endpoint: %q, anonymous: true}, auth: {enabled: false}}
`

// A node starts with an example configuration of Yatagarasu, which has a listener for metrics and a log
// in JSON.
func TestAnExampleConfigurationOfYatagarasuStarts(t *testing.T) {
	ports := freePorts(t, 2)
	s := &served{url: fmt.Sprintf("http://127.0.0.1:%d", ports[1])}
	s.child = begin(t, "serve", "--config", writeConfig(t, fmt.Sprintf(`
server: {address: "0.0.0.0", port: %d}
buckets:
  - name: public-assets
    path_prefix: /public
    s3: {bucket: public-assets, region: us-east-1, endpoint: %q, access_key: a, secret_key: s}
    auth: {enabled: false}
cache:
  enabled: true
  memory: {max_cache_size_mb: 100, default_ttl_seconds: 300}
  disk: {cache_dir: %q}
logging: {level: info, format: json}
metrics: {enabled: true, port: %d}
`, ports[0], s3test.Start(t).URL, t.TempDir(), ports[1])))
	testkit.Until(t, "metrics", func() bool {
		status, page := s.get(t, "/metrics")
		return status == 200 && strings.Contains(page, "rookery_")
	})
	if log := s.stderr.String(); !strings.Contains(log, `"level":"INFO"`) {
		t.Errorf("no line of JSON: %s", log)
	}
	http.DefaultClient.CloseIdleConnections()
}

// SIGHUP reloads the configuration file. With reload.watch: false, a change of the file does not. The
// errors of an invalid file have line and column.
func TestSIGHUP(t *testing.T) {
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: 1000}, s3test.Meta{})
	s := serving(t, fmt.Sprintf(oneBucket, false, s3.URL))
	s.rewrite(t, "name: a", "name: c")
	if status, _ := s.get(t, "/c/k"); status != 404 {
		t.Errorf("before the signal: %d", status)
	}
	s.signal(syscall.SIGHUP)
	testkit.Until(t, "the new bucket", func() bool { status, body := s.get(t, "/c/k"); return status == 200 && len(body) == 1000 })
	if status, _ := s.get(t, "/a/k"); status != 404 {
		t.Errorf("the former bucket: %d", status)
	}
	s.rewrite(t, "name: c", "nome: c")
	s.signal(syscall.SIGHUP)
	testkit.Until(t, "the refusal in the log", func() bool { return strings.Contains(s.stderr.String(), s.file+":7:6: ") })
	if status, _ := s.get(t, "/c/k"); status != 200 {
		t.Errorf("after a bad file: %d", status)
	}
	request, err := http.NewRequest(http.MethodPost, s.operators+"/admin/reload", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer t")
	response, err := http.DefaultClient.Do(request)
	testkit.Must(t, err)
	body, err := io.ReadAll(response.Body)
	testkit.Must(t, err, response.Body.Close())
	status := response.StatusCode
	if status != 422 || !strings.Contains(string(body), s.file+":7:6: buckets[0].nome: unknown key") {
		t.Errorf("POST: %d %s", status, body)
	}
	http.DefaultClient.CloseIdleConnections()
	s.signal(syscall.SIGTERM)
	s.exits(exitDone)
}

// hupEarly makes a child send itself SIGHUP before it reads its command line.
const hupEarly = "ROOKERY_TEST_HUP"

// A SIGHUP that arrives before the node has started causes a reload after the start.
func TestSIGHUPBeforeTheStart(t *testing.T) {
	t.Setenv(hupEarly, "1")
	s := serving(t, fmt.Sprintf(oneBucket, false, s3test.Start(t).URL))
	testkit.Until(t, "the reload", func() bool { return strings.Contains(s.stderr.String(), "because=SIGHUP") })
	http.DefaultClient.CloseIdleConnections()
}

// With reload.watch: true, a changed file is reloaded without SIGHUP.
func TestAChangedFileIsReloaded(t *testing.T) {
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: 1000}, s3test.Meta{})
	s := serving(t, fmt.Sprintf(oneBucket, true, s3.URL))
	s.rewrite(t, "name: a", "name: c")
	testkit.Until(t, "the new bucket", func() bool { status, _ := s.get(t, "/c/k"); return status == 200 })
	http.DefaultClient.CloseIdleConnections()
}

// Kubernetes may mount a changed configuration before the Secret that it needs. The node reloads the
// configuration when the Secret is there.
func TestAReloadWaitsForItsSecrets(t *testing.T) {
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: 1000}, s3test.Meta{})
	s := serving(t, fmt.Sprintf(oneBucket, true, s3.URL))
	secret := filepath.Join(t.TempDir(), "credentials")
	s.text = strings.Replace(s.text, "anonymous: true}", "credentials_file: "+secret+"}", 1)
	s.rewrite(t, "name: a", "name: c")
	testkit.Until(t, "the refusal in the log", func() bool { return strings.Contains(s.stderr.String(), secret+": no such file") })
	if status, _ := s.get(t, "/a/k"); status != 200 {
		t.Errorf("the former bucket: %d", status)
	}
	if err := os.WriteFile(secret, []byte("[default]\naws_access_key_id = A\naws_secret_access_key = S\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "the new bucket", func() bool { status, _ := s.get(t, "/c/k"); return status == 200 })
	http.DefaultClient.CloseIdleConnections()
}

// The log follows its level, which a reload can change.
func TestLogLevel(t *testing.T) {
	s3 := s3test.Start(t)
	s := serving(t, fmt.Sprintf(oneBucket, false, s3.URL)+"logging: {level: warn}\n")
	if log := s.stderr.String(); strings.Contains(log, "level=INFO") {
		t.Errorf("with level warn: %s", log)
	}
	s.rewrite(t, "level: warn", "level: info")
	s.signal(syscall.SIGHUP)
	testkit.Until(t, "a line of level info", func() bool { return strings.Contains(s.stderr.String(), "level=INFO") })
	http.DefaultClient.CloseIdleConnections()
}

func (s *served) awaitStatus(t *testing.T, path string, want int) {
	t.Helper()
	testkit.Until(t, fmt.Sprint(path, want), func() bool { status, _ := s.get(t, path); return status == want })
}
