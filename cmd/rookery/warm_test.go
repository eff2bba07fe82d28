package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/prewarm"
	"rookery/ring"
)

// warmNode has three objects, of which S3 refuses one.
type warmNode struct{ busy atomic.Bool }

func (*warmNode) Open(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
	if strings.HasSuffix(req.Key.Name, "refused") {
		return nil, &object.OriginError{Status: http.StatusForbidden, Code: "AccessDenied"}
	}
	return &object.Result{Length: 1 << 20, Body: io.NopCloser(strings.NewReader(strings.Repeat("x", 1<<20)))}, nil
}

func (*warmNode) List(_ context.Context, order *prewarm.Order, _ string) ([]object.Listed, string, error) {
	prefix := order.Prefix
	all := []object.Listed{{Name: "a/1", Size: 1 << 20}, {Name: "a/2", Size: 1 << 20}, {Name: "b/refused", Size: 5}}
	if prefix == "a/" {
		all = all[:2]
	}
	if strings.HasPrefix(prefix, "none/") {
		all = nil
	}
	return all, "", nil
}

func (n *warmNode) Busy(string) string {
	if n.busy.Load() {
		return "clients come first"
	}
	return ""
}

func (*warmNode) DiskBytes() int64 { return 1 << 40 }

func (*warmNode) Ring() *ring.Snapshot { return ring.Build([]string{"rook-0"}) }

func (*warmNode) IsStored(object.Key, *object.Info, int64) bool { return false }

func warming(t *testing.T) (env map[string]string, n *warmNode) {
	n = new(warmNode)
	tasks := prewarm.New(prewarm.Options{
		Name: "rook-0", Dir: t.TempDir() + "/prewarm", Node: n, Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
	})
	t.Cleanup(tasks.Close)
	return node(t, func(o *admin.Options) { o.Prewarm, o.Views = tasks, object.Views{{Name: "public", Bucket: "acme"}} }), n
}

func TestWarm(t *testing.T) {
	env, n := warming(t)
	r := rookery(t, env, "warm", "--bucket", "public", "--prefix", "a/", "--rate", "1GiB")
	if r.code != exitDone || r.stderr != "" || !strings.HasPrefix(r.stdout, "task ") ||
		!strings.HasSuffix(r.stdout, "complete: 2 of 2 objects, 2.0 MiB read, 0 were cached\n") {
		t.Errorf("%+v", r)
	}
	r = rookery(t, env, "warm", "--bucket", "public")
	if r.code != exitFailed || !strings.Contains(r.stdout, `"b/refused": origin: 403 AccessDenied`) ||
		!strings.Contains(r.stderr, "1 of 3 objects could not be read") {
		t.Errorf("%+v", r)
	}
	r = rookery(t, env, "warm", "--bucket", "public", "--prefix", "a/", "--json")
	if r.code != exitDone || !strings.Contains(r.stdout, `"state": "complete"`) || !strings.HasPrefix(r.stdout, "{") {
		t.Errorf("%+v", r)
	}
	n.busy.Store(true)
	r = rookery(t, env, "warm", "--bucket", "public", "--wait", "0")
	id, _, _ := strings.Cut(strings.TrimPrefix(r.stdout, "task "), "\n")
	if r.code != exitDone || len(id) < 20 {
		t.Fatalf("%+v", r)
	}
	r = rookery(t, env, "warm", "--task", id, "--wait", "1ms")
	if r.code != exitFailed || !strings.Contains(r.stderr, "goes on: wait for it with --task "+id) {
		t.Errorf("%+v", r)
	}
	r = rookery(t, env, "warm", "--cancel", id)
	if r.code != exitDone || !strings.Contains(r.stdout, "cancelled: ") {
		t.Errorf("%+v", r)
	}
	r = rookery(t, env, "warm", "--task", id)
	if r.code != exitFailed || !strings.Contains(r.stderr, "was cancelled") {
		t.Errorf("%+v", r)
	}
}

func TestWarmPrintsEachWarningOfTheNodeOnce(t *testing.T) {
	env, _ := warming(t)
	r := rookery(t, env, "warm", "--bucket", "public", "--prefix", "none/ ", "--json")
	for _, want := range []string{"has blanks around it", "no name in the bucket begins with"} {
		if r.code != exitDone || strings.Count(r.stderr, want) != 1 || strings.Count(r.stdout, want) != 1 {
			t.Errorf("got %+v, want success, and %q once in each output", r, want)
		}
	}
}

func TestWarmUsage(t *testing.T) {
	for _, args := range []string{
		"", "--bucket=", "--prefix a", "--bucket b --prefix=", "--bucket b --task t",
		"--task t --rate 1MiB", "--bucket b --rate 0", "--bucket b --rate x",
		"--bucket b --rate 1", "--bucket b --prefix a --keys -", "--bucket b --keys=", "--task t --manifest m",
		"--bucket b --requests 0", "--bucket b --concurrency 65", "--bucket b --wait -1s",
	} {
		if r := rookery(t, nil, append([]string{"warm"}, strings.Fields(args)...)...); r.code != exitUsage || r.stderr == "" {
			t.Errorf("%s: %+v", args, r)
		}
	}
}

// A list is read as people save it, and odd names stay exact.
func TestWarmKeys(t *testing.T) {
	env, _ := warming(t)
	path := t.TempDir() + "/keys.txt"
	for text, want := range map[string]string{
		"\ufeffa/1\r\n\r\nb c+%2F<&>\"\\ü \r\n": "complete: 2 of 2 objects",
		"a/1\n\xff\n":                           "line 2 is not UTF-8",
		"a/1\n" + strings.Repeat("x", 1025):     "line 2 has 1025 bytes",
		"\n \n":                                 "no keys",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		r := rookery(t, env, "warm", "--bucket", "public", "--keys", path)
		if (r.code == exitDone) != strings.HasPrefix(want, "complete") || !strings.Contains(r.stdout+r.stderr, want) {
			t.Errorf("%q: %+v", text, r)
		}
	}
	if r := rookery(t, env, "warm", "--bucket", "public", "--keys", "-"); r.code != exitFailed || !strings.Contains(r.stderr, "no keys") {
		t.Errorf("an empty standard input: %+v", r)
	}
	if r := rookery(t, env, "warm", "--bucket", "nosuch", "--keys", path); r.code != exitFailed {
		t.Errorf("%+v", r)
	}
}

// The lists of S3 work from files as they are downloaded.
func TestWarmListsOfS3(t *testing.T) {
	env, _ := warming(t)
	dir := t.TempDir()
	write := func(path, text string) {
		t.Helper()
		path = filepath.Join(dir, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("daily/data/1.csv", `"acme","a/1","10"`+"\n"+`"acme","b+c","10"`+"\n")
	const manifest = `{"sourceBucket": "acme", "fileFormat": "CSV", ` +
		`"fileSchema": "Bucket, Key, Size", "files": [{"key": "lists/acme/daily/data/%s"}]}`
	write("daily/2024-03-01T01-00Z/manifest.json", fmt.Sprintf(manifest, "1.csv"))
	write("daily/missing.json", fmt.Sprintf(manifest, "2.csv"))
	write("batch.csv", "acme,a/1\r\n")
	write("other.csv", "other,a/1\n")
	write("mixed.csv", "acme,a/1\nother,a/1\n")
	for list, want := range map[string]string{
		"daily/2024-03-01T01-00Z/manifest.json": "complete: 2 of 2 objects",
		"daily/missing.json":                    "2.csv is neither in",
		"batch.csv":                             "complete: 1 of 1 objects",
		"other.csv":                             `S3 bucket "other", which public does not show`,
		"mixed.csv":                             "line 2 is not of the bucket",
	} {
		r := rookery(t, env, "warm", "--bucket", "public", "--keys", filepath.Join(dir, list))
		if (r.code == exitDone) != strings.HasPrefix(want, "complete") || !strings.Contains(r.stdout+r.stderr, want) {
			t.Errorf("%s: %+v", list, r)
		}
	}
}
