package compose

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
)

// The objects that the test adds: one is small, one has several chunks, and one has two extents.
var added = []pattern.Object{
	{Bucket: "products", Key: "test/small", Version: "1", Size: 5_000},
	{Bucket: "products", Key: "test/chunks", Version: "1", Size: 5<<20 + 1},
	{Bucket: "products", Key: "test/extents", Version: "1", Size: 70 << 20},
}

func TestCompose(t *testing.T) {
	p := open(t)
	p.prepare()
	p.step("start", func() { p.up() })
	p.readme()
	p.put(added...)
	expected := samples(t)
	for _, o := range added {
		get(t, o.Key, contents(o))
	}
	expected[added[0].Key], expected[added[1].Key] = contents(added[0]), contents(added[1])

	readers := startReaders(t, expected)
	p.step("scale to five", func() { p.up("--scale", "more=2"); p.members(5) })
	readers.more(200)
	p.step("purge", func() { p.purge() })
	p.step("restart a node", func() { p.compose("restart", "rook-1"); p.members(5) })
	p.step("scale to three", func() { p.up("--scale", "more=0"); p.members(3) })
	readers.more(200)
	if failed := readers.stop(); len(failed) > 0 {
		t.Errorf("%d requests failed during planned changes: %s", len(failed), strings.Join(failed[:min(5, len(failed))], "\n"))
	}

	readers = startReaders(t, expected)
	p.step("kill a node", func() { p.compose("kill", "rook-2") })
	readers.more(200)
	failed := readers.stop()
	t.Logf("%d requests failed when a node was killed", len(failed))
	if len(failed) > readers.clients {
		t.Errorf("more than those that were under way: %s", strings.Join(failed[:5], "\n"))
	}
	p.step("start it again", func() { p.up(); p.members(3) })
	scraped(t, 3)
	p.step("stop", func() { p.stop() })
}

// With the profile valkey, nodes that lost their volumes get objects from Valkey.
func TestValkeyOutlivesTheNodes(t *testing.T) {
	p := open(t)
	t.Setenv("REDIS_URL", "redis://valkey")
	p.program = append(p.program, "--profile", "valkey")
	p.prepare()
	p.up()
	// On a busy machine single calls of Valkey may time out, so one object of all is enough.
	fromValkey := func() (count int) {
		for key, want := range samples(t) {
			count += strings.Count(get(t, key, want), "detail=redis")
		}
		return count
	}
	if count := fromValkey(); count > 0 {
		t.Errorf("%d objects came from Valkey at first", count)
	}
	patiently.UntilNoProblem(t, "Valkey has objects", func() string {
		if p.compose("exec", "-T", "valkey", "valkey-cli", "dbsize") == "0" {
			return "it is empty"
		}
		return ""
	})

	p.compose("down", "--volumes", "haproxy", "rook-0", "rook-1", "rook-2")
	p.up()
	if fromValkey() == 0 {
		t.Error("empty nodes got no object from Valkey")
	}
}

// prepare makes the missing images, and removes all containers and volumes when the test ends.
func (p *project) prepare() {
	p.t.Helper()
	p.images()
	p.t.Cleanup(func() {
		if text, err := exec.Command(p.program[0], append(p.program[1:], "down", "--volumes")...).CombinedOutput(); err != nil {
			p.t.Errorf("remove everything: %v: %s", err, text)
		}
	})
}

// step logs how long a step takes.
func (p *project) step(name string, do func()) {
	p.t.Helper()
	begun := time.Now()
	do()
	p.t.Logf("%s: %.1f s", name, time.Since(begun).Seconds())
}

// up starts everything except Grafana, which has no stand-in, and waits until it is healthy.
func (p *project) up(options ...string) {
	p.t.Helper()
	services := strings.Fields(p.compose("config", "--services"))
	services = slices.DeleteFunc(services, func(s string) bool { return s == "grafana" || s == "more" && len(options) == 0 })
	p.compose(slices.Concat([]string{"up", "--detach", "--wait", "--no-build"}, options, services)...)
}

// stop stops all containers. The nodes must end by themselves, before Docker kills them.
func (p *project) stop() {
	p.t.Helper()
	p.compose("stop")
	for id := range strings.FieldsSeq(p.compose("ps", "--all", "--quiet", "rook-0", "rook-1", "rook-2")) {
		if state := docker(p.t, "inspect", "--format", "{{.Name}} {{.State.ExitCode}}", id); !strings.HasSuffix(state, " 0") {
			p.t.Errorf("a node did not stop in time: %s", state)
		}
	}
}

// members waits until a node sees count ready nodes.
func (p *project) members(count int) {
	p.t.Helper()
	patiently.UntilNoProblem(p.t, strconv.Itoa(count)+" nodes are ready", func() string {
		status := p.rookery("status")
		if strings.Count(status, " ready ") == count {
			return ""
		}
		return status
	})
}

// rookery runs a command in the first node's container.
func (p *project) rookery(arguments ...string) string {
	p.t.Helper()
	return p.compose(slices.Concat([]string{"exec", "-T", "rook-0", "/rookery"}, arguments)...)
}

var curlLine = regexp.MustCompile(`(?m)^curl .*:8080/products/.*$`)

// readme runs the manual's curl lines, in a directory of their own.
func (p *project) readme() {
	p.t.Helper()
	text := testkit.ReadFile(p.t, "../../../docs/start/install.md")
	lines := curlLine.FindAllString(string(text), -1)
	if len(lines) == 0 {
		p.t.Fatal("docs/start/install.md has no curl line for docker compose")
	}
	dir := p.t.TempDir()
	for _, line := range lines {
		for _, cache := range []string{"x-cache: MISS", "x-cache: HIT"} {
			if out := run(p.t, nil, "sh", "-c", "cd "+dir+" && "+line); !strings.Contains(out, " 200 OK") || !strings.Contains(out, cache) {
				p.t.Errorf("%s\n%s, want %q", line, out, cache)
			}
		}
	}
}

// put stores objects in the S3, with the service that stores the samples.
func (p *project) put(objects ...pattern.Object) {
	p.t.Helper()
	dir := p.t.TempDir()
	for _, o := range objects {
		file := filepath.Join(dir, o.Key)
		testkit.Must(p.t, os.MkdirAll(filepath.Dir(file), 0o755))
		testkit.Must(p.t, os.WriteFile(file, contents(o), 0o644))
	}
	p.compose("run", "--rm", "--no-deps", "--volume", dir+":/new:ro", "samples", "copy", "/new", "s3:products")
}

// purge overwrites an object in the S3. Clients get the old version until the purge is complete.
func (p *project) purge() {
	p.t.Helper()
	old := pattern.Object{Bucket: "products", Key: "purged", Version: "1", Size: 3 << 20}
	current := old
	current.Version = "2"
	p.put(old)
	get(p.t, old.Key, contents(old))
	p.put(current)
	get(p.t, old.Key, contents(old))
	p.rookery("purge", "--bucket", "products", "--key", old.Key)
	for range 10 {
		get(p.t, old.Key, contents(current))
	}
}
