package hub

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/web"
)

func TestErrorsHaveTheCodesOfTheHubAndAreCached(t *testing.T) {
	w := start(t, open)
	for name, access := range map[string]hubtest.Access{"models/acme/gated": hubtest.Gated, "models/acme/private": hubtest.Private} {
		w.hub.Commit(name, "main", tiny)
		w.hub.SetAccess(name, access)
	}
	missing := func() {
		for _, target := range []string{resolve + "main/none", resolve + "COMMIT/none", api + "/tree/main/none"} {
			fields := []string{"X-Error-Code", "EntryNotFound", "X-Repo-Commit", w.commit, "ETag", ""}
			w.Get(target, web.Header("Range", "bytes=5-9")).RequireStatus(404).FirstHeaderIs(fields...)
			w.Get(target, web.Header("If-None-Match", "*")).RequireStatus(404).FirstHeaderIs(fields...)
			w.head(target).RequireStatus(404).FirstHeaderIs(fields...)
		}
	}
	missing()
	w.asksHub(0, missing)
	w.Get(resolve+"none/config.json").RequireStatus(404).
		FirstHeaderIs("X-Error-Code", "RevisionNotFound", "X-Error-Message", "Invalid rev id: none")
	w.Get(resolve+strings.Repeat("a", 40)+"/config.json").RequireStatus(404).
		FirstHeaderIs("X-Error-Code", "RevisionNotFound", "X-Repo-Commit", "")
	w.head("/hf/acme/gated/resolve/main/config.json").RequireStatus(401).FirstHeaderIs("X-Error-Code", "GatedRepo")
	w.Get("/hf/api/models/acme/private").RequireStatus(401).FirstHeaderIs("X-Error-Code", "RepoNotFound")
	w.post("/hf/api/models/acme/none/paths-info/main", "paths=a").RequireStatus(401).FirstHeaderIs("X-Error-Code", "RepoNotFound")
}

func TestTheLastCommitIsServedWhileTheHubFails(t *testing.T) {
	for name, fail := range map[string]func(w *world){
		"429":             func(w *world) { w.answerAll(429, "RateLimit", `"api";r=0;t=2`) },
		"500":             func(w *world) { w.answerAll(500, "X-Error-Message", "Internal error") },
		"a firewall":      func(w *world) { w.answerAll(403) },
		"a proxy's 404":   func(w *world) { w.answerAll(404) },
		"a proxy's login": func(w *world) { w.answerAll(401, "Content-Type", "text/html") },
		"a captive page":  func(w *world) { w.answerAll(200) },
		"a revoked token": func(w *world) { w.answerAll(401, "X-Error-Message", "Invalid credentials in Authorization header") },
	} {
		t.Run(name, func(t *testing.T) {
			bucket := hasty
			if strings.Contains(name, "token") {
				bucket = `{name: hf, huggingface: {endpoint: HUB, token: TOKEN, repos: "*", refresh: 1s}, auth: {enabled: false}}`
			}
			simulate(t, bucket, func(t *testing.T, w *world) {
				w.Get(api).RequireStatus(200)
				fail(w)
				before := len(w.hub.Requests())
				testkit.Until(t, "a failed request to the Hub", func() bool {
					w.Get(api).RequireStatus(200).FirstHeaderIs("X-Repo-Commit", w.commit)
					return len(w.hub.Requests()) > before
				})
				w.Get(api).RequireStatus(200).FirstHeaderIs("X-Repo-Commit", w.commit)

				commit := w.hub.Commit("models/acme/tiny", "main", tiny)
				w.hub.Intercept(nil)
				testkit.Until(t, "the new commit", func() bool { return w.Get(api).RequireStatus(200).Header.Get("X-Repo-Commit") == commit })
			})
		})
	}
}

func TestTheLastCommitIsServedWhileTheHubHangs(t *testing.T) {
	simulate(t, `{name: hf, huggingface: {endpoint: HUB, refresh: 1s, timeout: 10m}}`, func(t *testing.T, w *world) {
		w.Get(api).RequireStatus(200)
		w.hub.Intercept(func(http.ResponseWriter, hubtest.Request) bool { <-t.Context().Done(); return true })
		before := len(w.hub.Requests())
		testkit.Until(t, "a request to the Hub", func() bool {
			w.Get(api).RequireStatus(200).FirstHeaderIs("X-Repo-Commit", w.commit)
			return len(w.hub.Requests()) > before
		})
	})
}

func TestAColdReadGetsTheHubs429(t *testing.T) {
	w := start(t, open)
	w.Get(api + "/auth-check").RequireStatus(200)
	w.answerAll(429, "RateLimit", `"resolvers";r=0;t=55`)
	w.asksHub(1, func() {
		w.Get(weights).RequireStatus(429).FirstHeaderIs("Retry-After", "55", "RateLimit", `"resolvers";r=0;t=55`, "X-Error-Code", "")
	})
	w.answerAll(429, "Retry-After", "1")
	w.asksHub(1, func() { w.Get(api).RequireStatus(429).FirstHeaderIs("Retry-After", "10") })
}

func TestEachQuotaRestsByItself(t *testing.T) {
	targets := map[string]string{"api": api + "/tree/COMMIT/sub", "resolvers": weights}
	for quota, other := range map[string]string{"api": "resolvers", "resolvers": "api"} {
		t.Run(quota, func(t *testing.T) {
			w := start(t, open)
			w.hub.Commit("models/acme/other", "main", tiny)
			w.Get(api + "/auth-check").RequireStatus(200)
			w.answerAll(429, "RateLimit", `"`+quota+`";r=0;t=3000`)
			w.Get(targets[quota]).RequireStatus(429)
			w.hub.Intercept(nil)
			w.asksHub(0, func() {
				got := w.Get(strings.Replace(targets[quota], "tiny", "other", 1))
				got.RequireStatus(429).FirstHeaderIs("RateLimit", `"`+quota+`";r=0;t=`+got.Header.Get("Retry-After"))
			})
			w.Get(targets[other]).RequireStatus(200)
		})
	}
}

func TestTheNodesOwnLimitNamesItsWait(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB}, rate_limits: {total: {requests_per_second: 1}}}`)
	testkit.Until(t, "a 429 with RateLimit", func() bool { return w.Get(api).Header.Get("RateLimit") == `"rookery";r=0;t=1` })
}

func TestTheHubAndItsCDNFailApart(t *testing.T) {
	const impatient = `{name: hf, huggingface: {endpoint: HUB, retry: {max_attempts: 1}, circuit_breaker: {failure_threshold: 1}}}`
	t.Run("the Hub", func(t *testing.T) {
		w := start(t, impatient)
		w.head(weights).RequireStatus(200)
		w.hub.Intercept(func(to http.ResponseWriter, r hubtest.Request) bool {
			if !r.IsForCDN {
				to.WriteHeader(500)
			}
			return !r.IsForCDN
		})
		w.Get(api).RequireStatus(502)
		w.awaitMetric("rookery_origin_breaker_opened_total", `replica="primary"`)
		wantRange(w.Get(weights).RequireStatus(200), tiny["model.safetensors"], 0, 3*mib+17)
	})
	t.Run("the CDN", func(t *testing.T) {
		w := start(t, impatient)
		w.answer(isForCDN, 500, "")
		w.Get(weights).RequireStatus(502)
		w.Get(api).RequireStatus(200)
		w.awaitMetric("rookery_origin_breaker_opened_total", `replica="cdn"`)
	})
}

func TestOneFailureOfTheHubReachesNoClient(t *testing.T) {
	w := start(t, open)
	var seen sync.Map
	w.answer(func(r hubtest.Request) bool {
		_, again := seen.LoadOrStore(r.Target, true)
		return !again && !strings.Contains(r.Target, "resolve-cache")
	}, 500, "")
	w.mayRead("acme/tiny", w.commit)
}

func TestARestartWithoutTheHub(t *testing.T) {
	simulate(t, hasty, func(t *testing.T, w *world) {
		w.hub.Alias("models/tiny", "models/acme/tiny")
		read := func() {
			w.head("/hf/tiny/resolve/main/config.json").RequireStatus(307).FirstHeaderIs("Location", resolve+"main/config.json")
			w.head(resolve+"main/model.safetensors").RequireStatus(307).FirstHeaderIs("X-Repo-Commit", w.commit)
			wantRange(w.Get(weights).RequireStatus(200), tiny["model.safetensors"], 0, 3*mib+17)
			w.head(resolve+"main/none").RequireStatus(404).FirstHeaderIs("X-Error-Code", "EntryNotFound")
			w.Get(api + "/tree/main").RequireStatus(200)
		}
		read()
		w.hub.Close()
		testkit.Must(t, w.Node.Close(t.Context()))
		w.startNode()
		testkit.Until(t, "a stale commit", func() bool {
			read()
			return strings.Contains(w.Admin("GET", "/metrics").Text(), `outcome="stale"`)
		})
		if got := w.Get(resolve + "COMMIT/empty"); got.Status != 503 { // the breaker may have opened by now
			got.RequireStatus(502).FirstHeaderIs("X-Error-Code", "")
		}
		testkit.Until(t, "a hint in the log", func() bool { return strings.Contains(w.Log.String(), "check huggingface.endpoint") })
	})
}

func TestAWrongTokenIsTheNodesFault(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB, token: hf_wrong, repos: "models/*"}, auth: {enabled: false}}`)
	testkit.Until(t, "the check at the start", func() bool { return strings.Contains(w.Log.String(), "the check of the bucket failed") })
	w.Get(api).RequireStatus(502)
	if log := w.Log.String(); !strings.Contains(log, "correct huggingface.token") || strings.Contains(log, "hf_wrong") {
		t.Errorf("the log: %s", log)
	}
	w.reload(withToken)
	w.Get(api).RequireStatus(200)
}
