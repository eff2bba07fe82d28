package hub

import (
	"maps"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/web"
)

// outages are the ways in which new weights cannot be fetched.
var outages = map[string]func(w *world){
	"all fails":     func(w *world) { w.answerAll(500) },
	"all is 429":    func(w *world) { w.answerAll(429, "RateLimit", `"api";r=0;t=300`) },
	"the CDN fails": func(w *world) { w.answer(isForCDN, 503, "") },
	"files are 429": func(w *world) { w.answer(isForFile, 429, "", "RateLimit", `"resolvers";r=0;t=300`) },
}

func isForFile(r hubtest.Request) bool { return !r.IsForCDN && !r.IsForAPI() }

var retrained = with(tiny, "model.safetensors", hubtest.Large("retrained", mib))

// awaitRefresh reads the branch until the Hub has been asked about it.
func (w *world) awaitRefresh() {
	w.T.Helper()
	before := w.hub.Count(hubtest.Request.IsForAPI)
	testkit.Until(w.T, "a refresh", func() bool {
		w.head(resolve + "main/config.json")
		return w.hub.Count(hubtest.Request.IsForAPI) > before
	})
}

func TestABranchGivesTheNewestCommitThatLoads(t *testing.T) {
	emptied := maps.Clone(tiny)
	delete(emptied, "model.safetensors")
	resharded := with(emptied, "model-1.bin", hubtest.Large("shard", mib))
	for name, fail := range outages {
		t.Run(name, func(t *testing.T) {
			simulate(t, hasty, func(t *testing.T, w *world) {
				w.loadModel("acme/tiny", tiny)
				edited := with(with(tiny, "config.json", hubtest.File{Text: "{}"}), "LICENSE", hubtest.File{Text: "MIT"})
				loads := w.push(edited)
				w.push(retrained)
				w.push(emptied)
				w.push(resharded)
				fail(w)
				w.awaitCommit(loads)
				w.loadModel("acme/tiny", edited)
				w.awaitMetric("rookery_hub_fallbacks_total", `reason="former_commit"`)
				w.hub.Intercept(nil)
				testkit.Must(t, w.Node.Close(t.Context()))
				w.startNode()
				w.Get(api).RequireStatus(200).FirstHeaderIs("X-Repo-Commit", loads) // a fallback lasts
			})
		})
		t.Run(name+" after a load", func(t *testing.T) {
			simulate(t, hasty, func(_ *testing.T, w *world) {
				w.loadModel("acme/tiny", tiny)
				w.push(retrained)
				w.loadModel("acme/tiny", retrained)
				fail(w)
				w.awaitRefresh()
				w.loadModel("acme/tiny", retrained)
			})
		})
	}
}

func TestTheListOfBranchesHasTheCommitThatLoads(t *testing.T) {
	simulate(t, hasty, func(t *testing.T, w *world) {
		lists := func(commit string) func() bool {
			return func() bool { return strings.Contains(w.Get(api+"/refs").RequireStatus(200).Text(), commit) }
		}
		testkit.Until(t, "the first commit", lists(w.commit))
		w.Get(weights).RequireStatus(200)
		testkit.Until(t, "the new commit", lists(w.hub.Commit(repo, "main", retrained)))
		w.answerAll(500)
		testkit.Until(t, "the first commit again", lists(w.commit))
	})
}

func TestARepositoryThatTheHubRefusesIsNotServed(t *testing.T) {
	for _, noticedBy := range []string{"main", "its commit"} {
		t.Run(noticedBy, func(t *testing.T) {
			simulate(t, hasty, func(t *testing.T, w *world) {
				w.loadModel("acme/tiny", tiny)
				pinned := []string{
					resolve + w.commit + "/config.json", resolve + w.commit + "/model.safetensors", api + "/tree/" + w.commit,
				}
				for _, target := range pinned {
					w.Get(target).RequireStatus(200)
				}
				w.hub.SetAccess(repo, hubtest.Private)
				description := api + "/revision/" + strings.Replace(noticedBy, "its commit", w.commit, 1)
				for _, target := range append([]string{description}, pinned...) {
					testkit.Until(t, "the refusal of "+target, func() bool { return w.Get(target).Status == 401 })
				}
				if log := w.Log.String(); !strings.Contains(log, "deleted or hidden a repository") {
					t.Errorf("got the log %q, want a warning", log)
				}
				w.hub.SetAccess(repo, hubtest.Public)
				for _, target := range append([]string{api, description}, pinned...) {
					testkit.Until(t, "the return of "+target, func() bool { return w.Get(target).Status == 200 })
				}
				w.loadModel("acme/tiny", tiny)
			})
		})
	}
}

func TestAHardPurgeEndsAFallback(t *testing.T) {
	for _, scope := range []string{`"prefix": "R/refs/"`, `"key": "R/refs/main"`, `"prefix": "R/files/C/"`, `"prefix": "R/"`} {
		t.Run("former commit: "+scope, func(t *testing.T) {
			simulate(t, hasty, func(_ *testing.T, w *world) {
				w.loadModel("acme/tiny", tiny)
				newest := w.push(retrained)
				w.answer(isForCDN, 500, "")
				w.awaitCommit(w.commit)
				w.purge(strings.NewReplacer("R", repo, "C", w.commit).Replace(scope))
				w.Get(api).RequireStatus(200).FirstHeaderIs("X-Repo-Commit", newest)
			})
		})
	}
}

func TestARenameKeepsTheBytesAndOutlastsTheHub(t *testing.T) {
	simulate(t, hasty, func(t *testing.T, w *world) {
		w.loadModel("acme/tiny", tiny)
		w.Get(api + "/refs").RequireStatus(200)
		w.hub.Rename(repo, "models/acme/small")
		testkit.Until(t, "the redirect", func() bool { return w.Get(api).Status == 307 })
		w.answerAll(500)
		w.awaitRefresh()
		w.Get(api).RequireStatus(307).FirstHeaderIs("Location", "/hf/api/models/acme/small/revision/main")
		w.Get(w.Get(api + "/refs").RequireStatus(307).Header.Get("Location")).RequireStatus(200)
		w.loadModel("acme/small", tiny)
	})
}

func TestAWarmedModelNeedsNoHub(t *testing.T) {
	for _, id := range []string{"acme/tiny", "acme/former", "former"} {
		t.Run(id, func(t *testing.T) {
			simulate(t, hasty, func(t *testing.T, w *world) {
				w.hub.PageSize = 3
				w.hub.Alias("models/"+id, repo)
				w.warm(`"prefix": "models/` + strings.Replace("-/"+id, "-/acme", "acme", 1) + `/"`)
				w.hub.Close()
				follow := func(method, target, form string) web.Response {
					got := w.Do(method, target, web.Body(form))
					for got.Status == 307 {
						got = w.Do(method, got.Header.Get("Location"), web.Body(form))
					}
					return got
				}
				files, documents := "/hf/"+id+"/resolve/", "/hf/api/models/"+id
				for _, revision := range []string{"main", "COMMIT"} {
					wantRange(follow("GET", files+revision+"/model.safetensors", "").RequireStatus(200), tiny["model.safetensors"], 0, 3*mib+17)
					for _, target := range []string{files + "R/none", files + "R/sub", documents + "/tree/R/su", documents + "/tree/R/none?expand=1"} {
						follow("GET", strings.Replace(target, "R", revision, 1), "").RequireStatus(404).FirstHeaderIs("X-Error-Code", "EntryNotFound")
					}
					tree := documents + "/tree/" + revision
					for want, got := range map[string]web.Response{
						"config.json,empty,model.safetensors,page.html,sub": follow("GET", tree, ""),
						"sub/a b+c%20d.txt,sub/deep":                        follow("GET", tree+"/sub", ""),
						"sub/a b+c%20d.txt,sub/deep,sub/deep/ü?#.bin":       follow("GET", tree+"/sub?recursive=1", ""),
						"empty,sub": follow("POST", documents+"/paths-info/"+revision, "paths=empty&paths=none&paths=sub"),
					} {
						if paths := strings.Join(pathsIn(got.RequireStatus(200)), ","); paths != want {
							t.Errorf("%s has %s, want %s", got.Asked(), paths, want)
						}
					}
				}
				for _, route := range []string{"/refs", "/auth-check", "?expand=sha&expand=siblings&expand=pipeline_tag"} {
					follow("GET", documents+route, "").RequireStatus(200)
				}
				if got := follow("GET", documents+"?securityStatus=1", ""); got.Status < 500 {
					t.Errorf("a verdict that the mirror lacks has the status %d, want a failure", got.Status)
				}
			})
		})
	}
}

func TestOnlyAWholeTreeSaysThatAFileIsMissing(t *testing.T) {
	simulate(t, open, func(_ *testing.T, w *world) {
		w.hub.PageSize = 3
		w.Get(api + "/tree/COMMIT?recursive=1").RequireStatus(200)
		w.Get(resolve + "COMMIT/page.html").RequireStatus(200)
		w.warm(`"prefix": "models/acme/tiny/"`)
		w.asksHub(0, func() { w.Get(resolve+"COMMIT/none", web.Header("Range", "bytes=70000-")).RequireStatus(404) })
		w.purge(`"key": "` + repo + `/files/` + w.commit + `/none"`)
		w.asksHub(1, func() { w.Get(resolve + "COMMIT/none").RequireStatus(404) })
	})
}
