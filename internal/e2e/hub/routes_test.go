package hub

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/web"
)

func TestWhoAmINamesTheClient(t *testing.T) {
	w := start(t, withToken+`, {name: closed, huggingface: {endpoint: HUB}, auth: {enabled: true, jwt: {algorithm: HS256, secret: SECRET}}}`)
	w.asksHub(0, func() {
		for want, got := range map[string]web.Response{
			`"name":"anonymous"`: w.Get("/hf/api/whoami-v2", web.Header("Authorization", "Bearer hf_OfTheClient")),
			`"name":"a\"b"`:      w.Get("/closed/api/whoami-v2", bearer(`a"b`)),
		} {
			if !strings.Contains(got.RequireStatus(200).Text(), want) || !strings.Contains(got.Header.Get("Cache-Control"), "no-store") {
				t.Errorf("got %s with %v, want %s and no-store", got.Text(), got.Header, want)
			}
		}
		w.Get("/closed/api/whoami-v2", web.Header("Authorization", "Bearer hf_OfTheClient")).RequireStatus(403)
		w.post("/hf/api/whoami-v2", "").RequireStatus(405)
	})
}

func TestRawGivesSmallFilesAndPointers(t *testing.T) {
	w := start(t, open)
	pointer := fmt.Sprintf("version https://git-lfs.github.com/spec/v1\noid sha256:%s\nsize %d\n", tiny["model.safetensors"].ID(), 3*mib+17)
	w.costsCDN(0, func() {
		for _, raw := range []string{"/hf/acme/tiny/raw/main/", "/hf/acme/tiny/raw/COMMIT/"} {
			wantRange(w.Get(raw+"config.json").RequireStatus(200).FirstHeaderIs("X-Repo-Commit", w.commit), tiny["config.json"], 0, 4013)
			wantRange(w.Get(raw+"model.safetensors").RequireStatus(200), hubtest.File{Text: pointer}, 0, int64(len(pointer)))
			w.head(raw+"model.safetensors").RequireStatus(200).FirstHeaderIs("Content-Length", fmt.Sprint(len(pointer)))
			w.head(raw+"none").RequireStatus(404).FirstHeaderIs("X-Error-Code", "EntryNotFound")
		}
	})
}

func TestAuthCheckFollowsTheHub(t *testing.T) {
	simulate(t, hasty, func(t *testing.T, w *world) {
		w.Get(api + "/auth-check").RequireStatus(200)
		w.Get("/hf/api/models/acme/none/auth-check").RequireStatus(401).FirstHeaderIs("X-Error-Code", "RepoNotFound")
		w.hub.SetAccess(repo, hubtest.Gated)
		testkit.Until(t, "the refusal", func() bool { return w.Get(api+"/auth-check").Header.Get("X-Error-Code") == "GatedRepo" })
	})
}

func TestDocumentsThatChangeAreRefreshedWhole(t *testing.T) {
	for route, document := range map[string]string{
		"/revision/COMMIT": `{"gated": %q}`, "/revision/COMMIT?securityStatus=1": `{"scan": %q}`,
		"/tree/COMMIT?expand=1": `[{"scan": %q}]`, "/refs": `{"branches":[],"tags":[%q]}`,
	} {
		t.Run(route, func(t *testing.T) {
			simulate(t, hasty, func(t *testing.T, w *world) {
				w.answer(isForHub, 200, fmt.Sprintf(document, "safe"))
				etag := w.Get(api + route).RequireStatus(200).Header.Get("ETag")
				changed := hubtest.File{Text: fmt.Sprintf(document, "unsafe")}
				w.answer(isForHub, 200, changed.Text)
				testkit.Until(t, "the change", func() bool { return w.head(api+route).RequireStatus(200).Header.Get("ETag") != etag })
				w.hub.Close()
				wantRange(w.Get(api+route).RequireStatus(200), changed, 0, changed.Open().Size())
				wantRange(w.Get(api+route, web.Header("Range", "bytes=2-8")).RequireStatus(206), changed, 2, 9)
			})
		})
	}
}
