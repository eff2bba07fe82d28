package hooks

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/testkit/web"
)

// hooked is a bucket with a transform of some version, and with hooks.
func hooked(version, hooks string) string {
	return fmt.Sprintf(`
buckets:
  - name: b
    auth: {enabled: false}
    s3: {bucket: acme, region: eu-central-1}
    transforms: {redact: {url: "http://redact:8000/", version: %q}}
    hooks: {%s}`, version, hooks)
}

func (w *world) reload(text string) {
	w.T.Helper()
	w.file = text
	w.Reload()
}

func TestReloadsChangeHooksForCachedObjects(t *testing.T) {
	w := start(t, hooked("1", ""))
	w.put("acme/a", "text/plain", "a 1", "X-Amz-Meta-Author", "ann")
	w.put("acme/other", "text/plain", "other")
	isPlain := func() web.Response {
		return w.get("/b/a").StatusIs(200).BodyIs("a 1").HeaderIs("X-Amz-Meta-Author", "ann", "X-Hook", "", "Vary", "", "Cache-Control", "")
	}
	isPlain()
	for hooks, check := range map[string]func(r web.Response){
		`request: [{match: a, deny: true}]`:                     func(r web.Response) { r.StatusIs(403) },
		`request: [{match: a, rewrite: "'other'"}]`:             func(r web.Response) { r.StatusIs(200).BodyIs("other") },
		`request: [{match: a, redirect: "'/to'"}]`:              func(r web.Response) { r.StatusIs(302).HeaderIs("Location", "/to") },
		`request: [{match: a, transform: redact, hide: false}]`: func(r web.Response) { r.StatusIs(200).BodyIs("a #") },
		`response: [{remove: ["x-amz-meta-*"]}]`:                func(r web.Response) { r.HeaderIs("X-Amz-Meta-Author", "") },
		`response: [{compute: {X-Hook: "address"}}]`: func(r web.Response) {
			r.HeaderIs("X-Hook", "127.0.0.1").HeaderIs("Cache-Control", "private")
		},
		`response: [{when: "!('a' in headers)", set: {X-Hook: b}}]`: func(r web.Response) { r.HeaderIs("X-Hook", "b").HeaderIs("Vary", "A") },
	} {
		w.reload(hooked("1", hooks))
		check(w.get("/b/a"))
		w.reload(hooked("1", ""))
		isPlain().HeaderIs("X-Cache", "HIT")
	}
}

func TestARefusedReloadKeepsTheHooks(t *testing.T) {
	w := start(t, hooked("1", `request: [{match: a, deny: true}]`))
	w.put("acme/a", "text/plain", "a 1")
	for _, hook := range []string{`{when: "key ==", deny: true}`, `{rewrite: "1"}`, `{transform: unknown}`} {
		w.file = hooked("1", "request: ["+hook+"]")
		if err := w.Node.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "test:7:") {
			t.Errorf("%s: the reload gives %v", hook, err)
		}
		w.get("/b/a").StatusIs(403)
	}
}

func TestOnlyAReloadWithAnotherVersionCallsTheServiceAgain(t *testing.T) {
	const enforced = `request: [{transform: redact, hide: false}]`
	w := start(t, hooked("1", enforced))
	w.put("acme/a", "text/plain", "a 1")
	for _, step := range []struct {
		version string
		calls   int64
	}{{"1", 1}, {"1", 1}, {"2", 2}} {
		w.reload(hooked(step.version, enforced))
		if w.get("/b/a").StatusIs(200).BodyIs("a #"); w.calls.Load() != step.calls {
			t.Errorf("%+v: %d calls", step, w.calls.Load())
		}
	}
}
