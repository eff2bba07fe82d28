package hooks

import (
	"fmt"
	"strings"
	"testing"
)

// hooked is a bucket with a transform of some version, and with hooks.
func hooked(version, hooks string) string {
	return fmt.Sprintf(`
buckets:
  - name: b
    s3: {bucket: acme, region: eu-central-1}
    transforms: {redact: {url: "http://redact:8000/", version: %q}}
    hooks: {%s}`, version, hooks)
}

func (w *world) reload(text string) {
	w.t.Helper()
	w.file = text
	if err := w.node.Reload(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
}

func TestReloadsChangeHooksForCachedObjects(t *testing.T) {
	w := start(t, hooked("1", ""))
	w.put("acme/a", "text/plain", "a 1", "X-Amz-Meta-Author", "ann")
	w.put("acme/other", "text/plain", "other")
	isPlain := func() *reply {
		return w.get("/b/a").equals("a 1").has("X-Amz-Meta-Author", "ann").has("X-Hook", "").has("Vary", "").has("Cache-Control", "")
	}
	isPlain()
	for hooks, check := range map[string]func(r *reply){
		`request: [{match: a, deny: true}]`:         func(r *reply) { r.is(403) },
		`request: [{match: a, rewrite: "'other'"}]`: func(r *reply) { r.equals("other") },
		`request: [{match: a, redirect: "'/to'"}]`:  func(r *reply) { r.is(302).has("Location", "/to") },
		`request: [{match: a, transform: redact}]`:  func(r *reply) { r.equals("a #") },
		`response: [{remove: ["x-amz-meta-*"]}]`:    func(r *reply) { r.has("X-Amz-Meta-Author", "") },
		`response: [{compute: {X-Hook: "address"}}]`: func(r *reply) {
			r.has("X-Hook", "127.0.0.1").has("Cache-Control", "private")
		},
		`response: [{when: "!('a' in headers)", set: {X-Hook: b}}]`: func(r *reply) { r.has("X-Hook", "b").has("Vary", "A") },
	} {
		w.reload(hooked("1", hooks))
		check(w.get("/b/a"))
		w.reload(hooked("1", ""))
		isPlain().has("X-Cache", "HIT")
	}
}

func TestARefusedReloadKeepsTheHooks(t *testing.T) {
	w := start(t, hooked("1", `request: [{match: a, deny: true}]`))
	w.put("acme/a", "text/plain", "a 1")
	for _, hook := range []string{`{when: "key ==", deny: true}`, `{rewrite: "1"}`, `{transform: unknown}`} {
		w.file = hooked("1", "request: ["+hook+"]")
		if err := w.node.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "test:6:") {
			t.Errorf("%s: the reload gives %v", hook, err)
		}
		w.get("/b/a").is(403)
	}
}

func TestOnlyAReloadWithAnotherVersionCallsTheServiceAgain(t *testing.T) {
	const enforced = `request: [{transform: redact}]`
	w := start(t, hooked("1", enforced))
	w.put("acme/a", "text/plain", "a 1")
	for _, step := range []struct {
		version string
		calls   int64
	}{{"1", 1}, {"1", 1}, {"2", 2}} {
		w.reload(hooked(step.version, enforced))
		if w.get("/b/a").equals("a #"); w.calls.Load() != step.calls {
			t.Errorf("%+v: %d calls", step, w.calls.Load())
		}
	}
}
