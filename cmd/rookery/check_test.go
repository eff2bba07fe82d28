package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
)

const connected = `
node: {name: rook-0, data_dir: %[1]q}
cache: {freshness: {default: 1h}}
buckets:
  - name: a
    s3:
      {bucket: there, endpoint: %[2]q, anonymous: true, replicas: [{name: far, bucket: %[3]s, endpoint: %[2]q, anonymous: true}]}
    auth: {enabled: false}
`

func TestCheckConnects(t *testing.T) {
	s3, dir := s3test.Start(t), t.TempDir()
	s3.Put(pattern.Object{Bucket: "there", Key: "k", Size: 1}, s3test.Meta{})
	s3.Put(pattern.Object{Bucket: "copy", Key: "k", Size: 1}, s3test.Meta{})
	check := func(dataDir, replica string, flags ...string) result {
		file := writeConfig(t, fmt.Sprintf(connected, dataDir, s3.URL, replica))
		return rookery(t, nil, append([]string{"check", "--config", file}, flags...)...)
	}
	const allRight = "node.data_dir: ok\nbucket a: ok\nbucket a, replica far: ok\n"
	check(filepath.Join(dir, "new", "data"), "copy", "--connect").isDone(t, allRight)
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the check has left %v (%v)", left, err)
	}

	notADirectory := filepath.Join(writeConfig(t, ""), "data")
	r := check(notADirectory, "typo", "--connect")
	for _, want := range []string{
		"node.data_dir: failed: the data directory cannot be written. To do: set node.data_dir", "not a directory",
		"bucket a, replica far: failed: NoSuchBucket. To do: correct s3.replicas[far].bucket", "rookery: 2 of 3 checks failed",
	} {
		if r.code != exitFailed || r.stdout != "bucket a: ok\n" || !strings.Contains(r.stderr, want) {
			t.Errorf("%+v, want %q", r, want)
		}
	}
	if r := check(notADirectory, "typo"); r.code != exitDone {
		t.Errorf("without --connect: %+v", r)
	}

	s3.Everything(&s3test.Stub{Status: 403, Code: "AccessDenied"})
	if r := check(dir, "copy", "--connect"); r.code != exitDone || r.stdout != "node.data_dir: ok\n" ||
		!strings.Contains(r.stderr, "bucket a: warning: S3 answers 403") {
		t.Errorf("without the right to list: %+v", r)
	}
}

func TestCheckSaysOKOnlyForAnObjectThatWouldBeCached(t *testing.T) {
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "old", Key: "k", Size: 1}, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=0, no-store"}}})
	const file = "node: {name: n, data_dir: %q}\ncache: {ttl: 1h}\n" +
		"buckets: [{name: a, s3: {bucket: old, endpoint: %q, anonymous: true%s}, auth: {enabled: false}%s}]"
	for _, c := range []struct{ s3, more, remark string }{
		{"", "", "bucket a: warning: an object can be read, but would not be cached"},
		{"", ", cache: {freshness: {ignore_origin: true}}", ""},
		{", prefix: empty/", "", "bucket a: warning: S3 lists no object"},
	} {
		r := rookery(t, nil, "check", "--connect", "--config", writeConfig(t, fmt.Sprintf(file, t.TempDir(), s3.URL, c.s3, c.more)))
		if r.code != exitDone || strings.Contains(r.stdout, "bucket a: ok") != (c.remark == "") || !strings.Contains(r.stderr, c.remark) {
			t.Errorf("got %+v, want success, and either ok or the remark %q", r, c.remark)
		}
	}
}

func TestCheckWarnsOfADeniedRead(t *testing.T) {
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/copy/k" {
			s3test.Refusing(http.StatusForbidden, "AccessDenied", "Access Denied")(w, r)
			return
		}
		fmt.Fprintf(w, "<ListBucketResult><Name>%s</Name><IsTruncated>false</IsTruncated>"+
			"<Contents><Key>k</Key><Size>1</Size></Contents></ListBucketResult>", strings.Trim(r.URL.Path, "/"))
	}))
	defer s3.Close()
	r := rookery(t, nil, "check", "--connect", "--config", writeConfig(t, fmt.Sprintf(connected, t.TempDir(), s3.URL, "copy")))
	for _, want := range []string{"bucket a, replica far: warning: S3 lists an object, but", "s3://copy/k: Access Denied"} {
		if r.code != exitDone || r.stdout != "node.data_dir: ok\nbucket a: ok\n" || !strings.Contains(r.stderr, want) {
			t.Errorf("got %+v, want success, no ok for the replica, and %q", r, want)
		}
	}
}

func TestServeNamesTheDataDirectory(t *testing.T) {
	ports := freePorts(t, 4)
	text := fmt.Sprintf(oneNode, filepath.Join(writeConfig(t, ""), "data"), ports[0], ports[1], ports[2], ports[3])
	c := begin(t, "serve", "--config", writeConfig(t, text))
	c.exits(exitFailed)
	if last := lastLine(c.stderr.String()); !strings.Contains(last, "To do: set node.data_dir") {
		t.Errorf("stderr: %s", c.stderr)
	}
}

func TestCheckMissesTheWorkerWithLibvips(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	for engine, isMissed := range map[string]bool{"go": false, "vips": true} {
		file := writeConfig(t, "cache: {ttl: 1h}\n"+
			"buckets: [{name: a, s3: {bucket: a, anonymous: true}, auth: {enabled: false}, "+
			"images: {enabled: true, allow: any, engine: "+engine+"}}]")
		r := rookery(t, nil, "check", "--config", file)
		if strings.Contains(r.stderr, "bucket a: engine vips needs rookery-vips") != isMissed || (r.code != 0) != isMissed {
			t.Errorf("engine %s: %+v", engine, r)
		}
	}
}

func TestCheckMissesFFmpeg(t *testing.T) {
	const withoutX264 = "#!/bin/sh\n[ $1 = -version ] && echo ffmpeg version 7.1 && exit\necho Unknown encoder >&2; exit 1\n"
	for _, c := range []struct {
		program, video, want string
		fails                bool
	}{
		{"", "{enabled: false}", "", false},
		{"", "{enabled: true}", "bucket a: warning: posters need ffmpeg", false},
		{"", "{enabled: true, renditions: [360]}", "bucket a: video.renditions need ffmpeg with libx264", true},
		{withoutX264, "{enabled: true}", "", false},
		{withoutX264, "{enabled: true, renditions: [360]}", "Unknown encoder", true},
	} {
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		if c.program != "" {
			if err := os.WriteFile(filepath.Join(dir, "ffmpeg"), []byte(c.program), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		file := writeConfig(t,
			"cache: {ttl: 1h}\nbuckets: [{name: a, s3: {bucket: a, anonymous: true}, auth: {enabled: false}, video: "+c.video+"}]")
		r := rookery(t, nil, "check", "--config", file)
		if !strings.Contains(r.stderr, c.want) || strings.Contains(r.stderr, "ffmpeg") != (c.want != "") || (r.code != 0) != c.fails {
			t.Errorf("%+v: %+v", c, r)
		}
	}
}
