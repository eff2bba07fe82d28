package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const oldFile = `
server: {address: 127.0.0.1, port: %d, threads: 4}
buckets:
  - name: images
    path_prefix: /
    s3: {bucket: b, region: eu-west-1, endpoint: %q, access_key: a, secret_key: s}
metrics: {port: %d}
node: {data_dir: %q}
`

// The old command line starts a node on an old file. The log says so, and has each warning once. A
// bucket's name does not select it in a path.
func TestOldCommandLineServes(t *testing.T) {
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "b", Key: "images/k", Version: "1", Size: 1000}, s3test.Meta{})
	ports := freePorts(t, 2)
	s := &served{url: fmt.Sprintf("http://127.0.0.1:%d", ports[0])}
	s.child = begin(t, "-c", writeConfig(t, fmt.Sprintf(oldFile, ports[0], s3.URL, ports[1], t.TempDir())))
	testkit.Until(t, "the object", func() bool { status, body := s.get(t, "/images/k"); return status == 200 && len(body) == 1000 })
	for _, want := range []string{
		"the configuration is one of Yatagarasu", "server.threads: has no effect", "cache: each read is revalidated at S3",
	} {
		if got := strings.Count(s.stderr.String(), want); got != 1 {
			t.Errorf("%d lines with %q, want 1", got, want)
		}
	}
}

func TestOldCommandLine(t *testing.T) {
	file := writeConfig(t, fmt.Sprintf(oldFile, 8088, "http://127.0.0.1:9000", 9090, t.TempDir()))
	if r := rookery(t, nil, "--version"); r.code != exitDone || !strings.HasPrefix(r.stdout, "rookery ") {
		t.Errorf("--version: %+v", r)
	}
	for _, args := range [][]string{
		{"--test", "--config", file}, {"--test", "-c", file}, {"--config=" + file, "--test"}, {"-c" + file, "--test"},
	} {
		r := rookery(t, nil, args...)
		if r.code != exitDone || !strings.HasPrefix(r.stdout, "Configuration is valid:\n") ||
			!strings.Contains(r.stdout, "  Listen address: 127.0.0.1:8088\n  Buckets configured: 1\n") {
			t.Errorf("%v: %+v", args, r)
		}
	}
	bad := writeConfig(t, "server: {port: 0}\nbuckets: []")
	if r := rookery(t, nil, "--test", "-c", bad); r.code != exitFailed || r.stdout != "" ||
		!strings.Contains(r.stderr, bad+":1:16: server.port: 0 is out of range") {
		t.Errorf("an invalid file: %+v", r)
	}
	if r := rookery(t, nil, "--test", "--daemon"); r.code != exitUsage {
		t.Errorf("--daemon: %+v", r)
	}
}

// The translated file passes check. The old one does not say who may read, and check names the ways to use it.
func TestMigrate(t *testing.T) {
	old := writeConfig(t,
		fmt.Sprintf(strings.ReplaceAll(oldFile, "node: {data_dir: %q}", "# %s"), 8088, "http://127.0.0.1:9000", 9090, "x"))
	r := rookery(t, nil, "migrate", old)
	if r.code != exitDone || r.stderr != "" || !strings.HasPrefix(r.stdout, "# server.threads: has no effect: ") {
		t.Fatalf("%+v", r)
	}
	if is := rookery(t, nil, "check", "--config", writeConfig(t, r.stdout)); is.code != exitDone || is.stderr != "" {
		t.Errorf("check of the new file: %+v\n%s", is, r.stdout)
	}
	if is := rookery(t, nil, "check", "--config", old); is.code != exitFailed ||
		!strings.Contains(is.stderr, "say who may read the bucket") ||
		strings.Count(is.stderr, "rookery migrate FILE translates it") != 1 {
		t.Errorf("check of the old file: %+v", is)
	}
	if err := os.WriteFile(old, []byte("buckets: [{image_optimization: {enabled: true, require_signature: true}}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	is := rookery(t, nil, "migrate", old)
	if is.code != exitFailed || is.stdout != "" ||
		!strings.HasPrefix(is.stderr, old+":1:48: buckets[0].image_optimization.require_signature: nobody could sign") {
		t.Errorf("images: %+v", is)
	}
}
