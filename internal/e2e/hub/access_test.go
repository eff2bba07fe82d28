package hub

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// readRepo reads a model in every way, and returns the replies.
func (w *world) readRepo(id, commit string, options ...web.Option) []web.Response {
	w.T.Helper()
	files, documents := "/hf/"+id+"/resolve/", "/hf/api/models/"+id
	return []web.Response{
		w.head(files+"main/config.json", options...), w.Get(files+commit+"/config.json", options...),
		w.Get(files+commit+"/model.safetensors", options...), w.Get(documents, options...),
		w.Get(documents+"/revision/"+commit, options...), w.Get(documents+"/tree/main", options...),
		w.post(documents+"/paths-info/main", "paths=empty", options...), w.post(documents+"/paths-info/"+commit, "paths=sub", options...),
		w.Get(documents+"/refs", options...), w.Get(documents+"/auth-check", options...),
		w.Get("/hf/"+id+"/raw/"+commit+"/model.safetensors", options...),
	}
}

func (w *world) mayRead(id, commit string, options ...web.Option) {
	w.T.Helper()
	for i, got := range w.readRepo(id, commit, options...) {
		if i == 0 {
			got.RequireStatus(307)
		} else {
			got.RequireStatus(200)
		}
	}
}

func (w *world) mayNotRead(status int, id, commit string, options ...web.Option) {
	w.T.Helper()
	w.asksHub(0, func() {
		for _, got := range w.readRepo(id, commit, options...) {
			got.RequireStatus(status).FirstHeaderIs("X-Error-Code", "RepoNotFound", "X-Repo-Commit", "")
		}
	})
}

func TestOnlyTheHubGetsATokenAndOnlyTheNodes(t *testing.T) {
	w := start(t, withToken)
	w.hub.SetAccess("models/acme/tiny", hubtest.Private)
	w.mayRead("acme/tiny", w.commit, web.Header("Authorization", "Bearer hf_OfTheClient", "Cookie", "token=OfTheClient"))
	w.Get(api + "/tree/main/sub?token=OfTheClient").RequireStatus(200)
	for _, r := range w.hub.Requests() {
		if hasToken := r.Header.Get("Authorization") != ""; hasToken == r.IsForCDN || strings.Contains(fmt.Sprint(r), "OfTheClient") {
			t.Errorf("%v", r)
		}
	}
	if strings.Contains(w.Log.String(), hubtest.Token) {
		t.Error("the log has the token")
	}
}

func TestOtherRepositoriesAreRefusedEvenIfTheyAreCached(t *testing.T) {
	w := start(t, strings.Replace(withToken, "acme/", "", 1))
	commit := w.hub.Commit("models/rival/tiny", "main", tiny)
	w.hub.Commit("models/rival/other", "main", tiny)
	w.mayRead("rival/tiny", commit)
	w.reload(withToken)
	w.mayNotRead(404, "rival/tiny", commit)
	w.mayNotRead(404, "acme", commit)
	w.asksHub(0, func() {
		w.Get("/hf/api/datasets/acme/tiny").RequireStatus(404)
		if task := w.warm(`"keys": ["models/rival/other/refs/main", "models/acme/../rival/x/refs/main"]`); task.Failed != 2 {
			t.Errorf("prewarming: %+v", task)
		}
	})
}

func TestWhatATokenHasReadIsNotServedWithoutIt(t *testing.T) {
	w := start(t, withToken)
	w.hub.SetAccess("models/acme/tiny", hubtest.Private)
	w.mayRead("acme/tiny", w.commit)
	w.reload(open)
	for _, got := range w.readRepo("acme/tiny", w.commit) {
		got.RequireStatus(401).FirstHeaderIs("X-Error-Code", "RepoNotFound")
	}
}

func TestRequestsThatAreNeverPassedOn(t *testing.T) {
	w := start(t, withToken)
	w.asksHub(0, func() {
		for _, target := range []string{
			"/hf", "/hf/", "/hf?list-type=2", "/hf/api/whoami", "/hf/api/models", "/hf/acme/tiny", api + "/refs/main", api + "/commits/main",
			api + "/xet-read-token/main", api + "/revision/main/more", "/hf/acme/tiny/blob/main/config.json", resolve + "main", resolve + "main/",
			"/hf/models/acme/tiny/files/COMMIT/config.json", "/hf/acme/../resolve/main/f", "/hf/acme/%2e%2e/resolve/main/f",
			"/hf/acme%2Ftiny/resolve/main/f", "/hf%2Facme/tiny/resolve/main/f", "/hf//acme/tiny/resolve/main/f",
			"/hf/api/resolve-cache/models/acme/tiny/COMMIT/f", "/hf/api/models/datasets/acme", "/hf/api/buckets/acme/tiny",
			api + "/auth-check/write", "/hf/api/organizations/acme/overview",
		} {
			w.Get(target).RequireStatus(404).FirstHeaderIs("X-Error-Code", "")
		}
		for _, target := range []string{
			resolve + "main/../../../../rival/x/resolve/main/f", resolve + "COMMIT/%2e%2e/f", resolve + "COMMIT/..%2Ff", resolve + "COMMIT/a/./b",
			resolve + "COMMIT/..%5Cf", resolve + "COMMIT/a//b", resolve + "COMMIT/a%00", resolve + "../f", resolve + "..%2F..%2Frival/f",
			api + "/tree/main/..", api + "/tree/..", api + "/revision/%2E", api + "/tree/main?recursive=perhaps", api + "?expand=a%26b",
			resolve + "COMMIT/" + strings.Repeat("x", 1024), resolve + ":all/f", api + "/revision/:access",
		} {
			w.Get(target).RequireStatus(400)
		}
		for _, method := range []string{"PUT", "DELETE", "POST", "PATCH"} {
			w.Do(method, resolve+"main/config.json", web.Body("x")).RequireStatus(405)
			w.Do(method, api, web.Body("x")).RequireStatus(405)
		}
		w.Get(api+"/paths-info/main").RequireStatus(405).FirstHeaderIs("Allow", "POST")
	})
}

func TestAPostToAnotherBucketIsStillRefused(t *testing.T) {
	s3 := s3test.Start(t)
	w := start(t, open+fmt.Sprintf(`, {name: plain, s3: {bucket: plain, endpoint: %q, anonymous: true}, auth: {enabled: false}}`, s3.URL))
	w.post("/plain/api/models/acme/tiny/paths-info/main", "paths=a").RequireStatus(405)
	w.post("/", "").RequireStatus(405)
}

func TestAMirrorIsNoSourceOfACopy(t *testing.T) {
	w := start(t, open+`, {name: own, writes: true, s3: {bucket: own, endpoint: HUB, anonymous: true},
		auth: {enabled: true, sigv4: {keys: [{access_key: ANN, secret_key: ann-SECRET, actions: [read, write]}]}}}`)
	w.Do(http.MethodPut, "/own/copy",
		web.Header("X-Amz-Copy-Source", "hf/models/acme/tiny/refs/main"), sigtest.Signer{AccessKey: "ANN", Secret: "ann-" + secret}.Sign,
	).StatusIs(http.StatusNotImplemented)
}

func TestARedirectToAnotherRepositoryGoesToTheClient(t *testing.T) {
	w := start(t, withToken)
	commit := w.hub.Commit("models/rival/secret", "main", tiny)
	w.hub.Alias("models/acme/sold", "models/rival/secret")
	for _, got := range w.readRepo("acme/sold", commit) {
		to := strings.TrimSuffix(got.RequireStatus(307).Header.Get("Location"), "/revision/main")
		if !strings.HasSuffix(strings.Replace(got.Request.URL.String(), "acme/sold", "rival/secret", 1), to) {
			t.Errorf("%s leads to %s", got.Asked(), to)
		}
	}
	w.Get("/hf/acme/Tiny/resolve/COMMIT/empty").RequireStatus(307).FirstHeaderIs("Location", resolve+w.commit+"/empty")
	if n := w.hub.Count(func(r hubtest.Request) bool { return strings.Contains(r.Target, "rival") }); n > 0 {
		t.Errorf("%d requests for the other repository", n)
	}
}

func TestRedirectsOfTheHubAreChecked(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB, token: TOKEN, repos: "models/acme/*", retry: {max_attempts: 1},
		circuit_breaker: {failure_threshold: 100}}, auth: {enabled: false}}`)
	isFirst := func(r hubtest.Request) bool { return strings.HasPrefix(r.Target, "/acme/") }
	port := w.hub.CDN[strings.LastIndexByte(w.hub.CDN, ':'):]
	for _, to := range []string{"http://0.0.0.0" + port + "/f", "ftp://127.0.0.1/f", "", strings.Replace(w.hub.CDN, "//", "//ann:x@", 1)} {
		w.answer(isFirst, 302, "", "Location", to)
		w.asksHub(1, func() { w.Get(weights).RequireStatus(502) })
	}
	w.answer(isFirst, 302, "", "Location", "/acme/tiny/resolve/main/loop")
	w.asksHub(6, func() { w.Get(weights).RequireStatus(502) })

	for _, to := range []string{"/api/whoami-v2", w.hub.CDN + "/acme/tiny/resolve/main/f", "/acme/tiny/resolve/main/%2e%2e/%2e%2e/x"} {
		before := len(w.hub.Requests())
		w.answer(func(r hubtest.Request) bool { return strings.HasSuffix(r.Target, ".safetensors") }, 302, "", "Location", to)
		w.Get(weights)
		if r := w.hub.Requests()[before+1]; r.Header.Get("Authorization") != "" {
			t.Errorf("%s has got the token", r.Target)
		}
	}
}

func TestClaimsDecideByTheNamesOfObjects(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB},
		auth: {enabled: true, jwt: {algorithm: HS256, secret: SECRET, claims: [{path: "/models/${sub}/**"}]}}}`)
	w.mayRead("acme/tiny", w.commit, bearer("acme"))
	w.mayNotRead(403, "acme/tiny", w.commit, bearer("rival"))
	w.mayNotRead(403, "acme/tiny", w.commit, web.Bearer("hf_OfTheClient"))
	w.mayNotRead(403, "acme/tiny", w.commit)
	w.Get("/hf/api/whoami-v2").RequireStatus(403)
}

func TestHooksDenyByTheNamesOfObjects(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB}, hooks: {
		request: [{match: "*.html", deny: true}, {when: "!key.startsWith('models/acme/')", deny: true}],
		response: [{remove: ["x-amz-*"], set: {X-Seen: hook}}]}}`)
	commit := w.hub.Commit("models/rival/tiny", "main", tiny)
	w.mayRead("acme/tiny", w.commit)
	w.mayNotRead(403, "rival/tiny", commit)
	w.head(resolve+"main/page.html").RequireStatus(403).FirstHeaderIs("X-Linked-Etag", "")
	w.Get(resolve + "COMMIT/page.html").RequireStatus(403)
	w.Get(weights).RequireStatus(200).FirstHeaderIs("X-Seen", "hook", "X-Repo-Commit", w.commit)
}

func TestAPinnedCommitEndsWithTheRightToItsRepository(t *testing.T) {
	for code, access := range map[string]hubtest.Access{"RepoNotFound": hubtest.Private, "GatedRepo": hubtest.Gated} {
		t.Run(code, func(t *testing.T) {
			w := start(t, `{name: hf, huggingface: {endpoint: HUB, refresh: 1s}}`)
			w.Get(weights).RequireStatus(200)
			w.hub.SetAccess("models/acme/tiny", access)
			testkit.Until(t, "the refusal", func() bool { return w.Do(http.MethodHead, weights).Status != 200 })
			w.Get(weights).RequireStatus(401).FirstHeaderIs("X-Error-Code", code)
			if access == hubtest.Gated {
				w.Get(api + "/tree/COMMIT").RequireStatus(200)
			}
			w.answerAll(503)
			w.Get(weights).RequireStatus(401).FirstHeaderIs("X-Error-Code", code)
		})
	}
}

func TestTheFilesOfARepositoryShareOneAccessCheck(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB, refresh: 1h}}`)
	for range 3 {
		w.Get(weights).RequireStatus(200)
		w.Get(api + "/tree/COMMIT").RequireStatus(200)
	}
	if got := w.hub.Count(isAccessCheck); got != 1 {
		t.Errorf("got %d access checks, want 1", got)
	}
}
