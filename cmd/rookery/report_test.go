package main

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// plantedConfig has "planted" or 987654321 in each private value.
const plantedConfig = `# planted comment
node: {name: planted-node, zone: planted-zone, data_dir: %q}
server: {address: 127.0.0.1, port: %d, drain: 0s}
admin: {port: %d, token: planted-token}
reload: {watch: false}
cache: {memory: 64MiB, disk: 1GiB, ttl: 1h}
buckets:
  - name: planted-open
    s3: {bucket: planted-store, endpoint: %[4]q, anonymous: true}
    auth: {enabled: false}
    cache: {reserves: [{match: "planted-folder/*", size: 64MiB}]}
    hooks: {response: [{when: "host == 'planted.example'", set: {X-Planted: planted-value, Size: "987654321"}}]}
  - name: planted-closed
    s3: {bucket: planted-store, endpoint: %[4]q, region: planted-1, access_key: PLANTEDKEY, secret_key: planted-secret}
    auth:
      enabled: true
      sigv4: {keys: [{access_key: planted-client, secret_key: planted-secret-of-the-client-0123456789}]}
`

// unpackReport returns the files of an archive by name. It also unpacks the profiles.
func unpackReport(t *testing.T, path string) map[string]string {
	t.Helper()
	file, err := os.Open(path)
	testkit.Must(t, err)
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	testkit.Must(t, err)
	files := map[string]string{}
	for archive := tar.NewReader(unpacked); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files
		}
		testkit.Must(t, err)
		var content io.Reader = archive
		if strings.HasSuffix(header.Name, ".pprof") {
			content, err = gzip.NewReader(archive)
			testkit.Must(t, err)
		}
		body, err := io.ReadAll(content)
		testkit.Must(t, err)
		files[strings.TrimPrefix(header.Name, "rookery-report/")] = string(body)
	}
}

func TestReportHasNoSecretsOrNames(t *testing.T) {
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "planted-store", Key: "planted-folder/a", Version: "1", Size: 1000}, s3test.Meta{})
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	dir, ports := t.TempDir(), freePorts(t, 2)
	s := &served{url: fmt.Sprintf("http://127.0.0.1:%d", ports[0])}
	s.text = fmt.Sprintf(plantedConfig, filepath.Join(dir, "planted-data"), ports[0], ports[1], s3.URL)
	s.file = logFile(t, dir, "planted.yaml", s.text)
	s.child = begin(t, "serve", "--config", s.file)
	s.awaitStatus(t, "/ready", 200)
	s.awaitStatus(t, "/planted-open/planted-folder/a", 200)
	s.awaitStatus(t, "/planted-closed/planted-folder/a", 403)

	// A refused reload puts the file's path and a key into the node's health.
	s.rewrite(t, "reload:", "planted_key:")
	rookery(t, nil, "reload", "--config", s.file)
	s.rewrite(t, "planted_key:", "reload:")
	testkit.Until(t, "the refusal", func() bool {
		return strings.Contains(rookery(t, nil, "status", "--config", s.file).stdout, "planted_key")
	})

	archive := filepath.Join(dir, "report.tar.gz")
	rookery(t, nil, "report", "--config", s.file, "--output", archive, "--cpu", "1s", "--json").
		isDone(t, fmt.Sprintf("{\n  \"archive\": %q,\n  \"missing\": []\n}\n", archive))
	files := unpackReport(t, archive)
	source, _ := os.Getwd()
	program, _ := os.Executable()
	for name, body := range files {
		for _, private := range []string{"planted", `"987654321"`, "127.0.0.1", dir, source, program} {
			if strings.Contains(strings.ToLower(name+body), strings.ToLower(private)) {
				t.Errorf("%s contains %q, want a pseudonym", name, private)
			}
		}
	}
	bucket := regexp.MustCompile(`rookery_reserve_size_bytes\{bucket=("hidden-\d+")`).FindStringSubmatch(files["metrics.txt"])
	if bucket == nil {
		t.Fatalf("got these metrics, want the reserve's among them:\n%s", files["metrics.txt"])
	}
	for name, wanted := range map[string][]string{
		"report.json":              {`"ring": "ring1:`},
		"config.json":              {`"name": ` + bucket[1], `"memory": "64MiB"`, `"token": "***"`, `"level": "info"`},
		"health.json":              {`"degraded"`, "the new configuration is refused"},
		"status/cache.json":        {bucket[1] + ": {"},
		"status/nodes.json":        {`"state": "ready"`},
		"metrics.txt":              {`source="origin"`, `le="+Inf"`, "go_goroutines "},
		"profiles/goroutine.pprof": {"runtime.gopark"},
		"profiles/heap.pprof":      {"inuse_space"},
		"profiles/cpu.pprof":       {"nanoseconds"},
	} {
		for _, want := range wanted {
			if !strings.Contains(files[name], want) {
				t.Errorf("%s: got %.2000q, want %s in it", name, files[name], want)
			}
		}
	}
}

func TestReportOfABrokenNode(t *testing.T) {
	broken, _ := tokenEcho(t, "planted", httptest.NewServer)
	archive := filepath.Join(t.TempDir(), "report.tar.gz")
	args := []string{"report", "--admin", broken.URL, "--output", archive}
	if r := rookery(t, nil, args...); r.code != exitFailed {
		t.Errorf("with nothing to collect: got %+v, want a failure", r)
	}
	args = append(args, "--config", writeConfig(t, fmt.Sprintf(oneBucket, false, broken.URL)))
	if r := rookery(t, nil, args...); r.code != exitDone || !strings.Contains(r.stderr, "health.json is missing") {
		t.Fatalf("with a configuration: got %+v, want success with warnings", r)
	}
	if r := rookery(t, nil, args...); r.code != exitFailed || !strings.Contains(r.stderr, "exists") {
		t.Errorf("with an existing archive: got %+v, want a failure", r)
	}
	files := unpackReport(t, archive)
	if len(files) != 2 || !strings.Contains(files["report.json"], "health.json") || strings.Contains(fmt.Sprint(files), "planted") {
		t.Errorf("got %v, want the configuration, and the missing files without their errors", files)
	}
	if r := rookery(t, nil, append(args, "--cpu", "2m")...); r.code != exitUsage {
		t.Errorf("with a long profile: got %+v, want a usage error", r)
	}
}
