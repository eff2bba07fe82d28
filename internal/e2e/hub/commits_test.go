package hub

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/web"
)

const repo = "models/acme/tiny"

// with returns the files of a commit that adds or replaces one.
func with(files hubtest.Files, path string, f hubtest.File) hubtest.Files {
	files = maps.Clone(files)
	files[path] = f
	return files
}

// awaitCommit waits until the branch main of acme/tiny announces a commit.
func (w *world) awaitCommit(commit string) {
	w.T.Helper()
	testkit.Until(w.T, "the commit "+commit, func() bool { return w.Get(api).Header.Get("X-Repo-Commit") == commit })
}

// push commits to the branch main of acme/tiny, and waits until the mirror announces that.
func (w *world) push(files hubtest.Files) string {
	w.T.Helper()
	commit := w.hub.Commit(repo, "main", files)
	w.awaitCommit(commit)
	return commit
}

func (w *world) purge(scope string) {
	w.T.Helper()
	w.Admin("POST", "/admin/cache/purge", web.Body(`{"bucket": "hf", "wait": "1m", `+scope+`}`)).RequireStatus(200)
}

// awaitMetric waits until a series of the bucket is above 0.
func (w *world) awaitMetric(name, label string) {
	w.T.Helper()
	series := fmt.Sprintf(`%s{bucket="hf",%s} `, name, label)
	testkit.Until(w.T, series, func() bool {
		all := w.Admin("GET", "/metrics").Text()
		return strings.Contains(all, series) && !strings.Contains(all, series+"0\n")
	})
}

// costsCDN checks how many bytes the CDN sends during a function.
func (w *world) costsCDN(want int64, during func()) {
	w.T.Helper()
	before := w.hub.CDNBytes()
	during()
	if got := w.hub.CDNBytes() - before; got != want {
		w.T.Errorf("the CDN has sent %d bytes, want %d", got, want)
	}
}

func TestEqualBytesAreFetchedOnceForEachRepository(t *testing.T) {
	simulate(t, hasty, func(t *testing.T, w *world) {
		large := tiny["model.safetensors"]
		size := large.Pattern.Size
		w.loadModel("acme/tiny", tiny)
		for name, files := range map[string]hubtest.Files{
			"a changed file": with(tiny, "config.json", hubtest.File{Text: "{}"}),
			"a new file":     with(tiny, "README.md", hubtest.File{Text: "# Tiny"}),
			"a copy":         with(tiny, "copy.safetensors", large),
		} {
			t.Log(name)
			w.costsCDN(0, func() {
				w.push(files)
				w.loadModel("acme/tiny", files)
			})
		}
		testkit.Must(t, w.Node.Close(t.Context()))
		w.startNode()
		w.costsCDN(0, func() {
			pinned := resolve + w.hub.Commit(repo, "other", hubtest.Files{"moved": large}) + "/moved"
			wantRange(w.Get(pinned, web.Header("Range", "bytes=5-99")).RequireStatus(206), large, 5, 100)
			w.Get(pinned, web.Header("Range", "bytes=99999999-")).RequireStatus(416)
			wantRange(w.Get(pinned).RequireStatus(200).FirstHeaderIs("ETag", `"`+large.ID()+`"`), large, 0, size)
		})
		w.hub.Commit("models/rival/tiny", "main", hubtest.Files{"f": large})
		w.costsCDN(size, func() { w.loadModel("rival/tiny", hubtest.Files{"f": large}) })
	})
}

func TestAPurgedFileGetsNoBytesOfAnotherCommit(t *testing.T) {
	for _, scope := range []string{`"key": "R/files/C/model.safetensors"`, `"prefix": "R/files/C/"`, `"prefix": "R/"`} {
		t.Run(scope, func(t *testing.T) {
			simulate(t, hasty, func(_ *testing.T, w *world) {
				w.loadModel("acme/tiny", tiny)
				commit := w.push(tiny)
				w.loadModel("acme/tiny", tiny)
				scope, target := strings.NewReplacer("R", repo, "C", commit).Replace(scope), resolve+commit+"/model.safetensors"
				w.purge(scope)
				w.costsCDN(3*mib+17, func() { w.Get(target).RequireStatus(200) })
				w.hub.SetAccess(repo, hubtest.Gated)
				w.purge(scope)
				w.Get(target).RequireStatus(401).FirstHeaderIs("X-Error-Code", "GatedRepo")
			})
		})
	}
}

func TestAFileLoadsAfterItsFirstCommitIsGone(t *testing.T) {
	for _, cached := range []string{"bytes=0-9", "bytes=-10", "bytes=0-"} {
		t.Run(cached, func(t *testing.T) {
			w := start(t, open)
			w.Get(weights, web.Header("Range", cached)).RequireStatus(206)
			commit := w.hub.Commit(repo, "main", tiny)
			w.hub.Forget(repo, w.commit)
			w.hub.ExpireURLs()
			wantRange(w.Get(resolve+commit+"/model.safetensors").RequireStatus(200), tiny["model.safetensors"], 0, 3*mib+17)
		})
	}
}

func TestAReserveForOneCopyKeepsLaterCommits(t *testing.T) {
	last := hubtest.CommitID("models/acme/kept", 2)
	for _, match := range []string{"models/acme/kept/*", "*/kept/*/shard*", "models/acme/kept/files/" + last + "/*"} {
		t.Run(match, func(t *testing.T) {
			w := prepare(t, `{name: hf, huggingface: {endpoint: HUB}, cache: {reserves: [{match: "`+match+`", size: 14MiB}]}}`)
			w.disk = 64 * mib
			w.startNode()
			var kept hubtest.Files
			w.costsCDN(12*mib, func() {
				for range 3 {
					kept = w.addModel("acme/kept", 6)
					w.purge(`"prefix": "models/acme/kept/refs/"`)
					w.loadModel("acme/kept", kept)
				}
			})
			testkit.Until(t, "the model is counted", func() bool { return w.stats().Reserves[0].UsedBytes/mib == 12 })
			w.loadModel("acme/large", w.addModel("acme/large", 80))
			w.reload(strings.Replace(w.buckets, "HUB", "HUB, refresh: 1h", 1)) // the node looks for the homes again
			w.costsCDN(0, func() { w.loadModel("acme/kept", kept) })
		})
	}
}

func TestWrongBytesArePurged(t *testing.T) {
	for _, size := range []int64{1000, 3 * mib, 65 * mib} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			// Only a whole file is checked, and a slow disk never skips the bytes of a reserve.
			w := start(t, `{name: hf, huggingface: {endpoint: HUB, refresh: 1h}, cache: {reserves: [{match: "models/*", size: 200MiB}]}}`)
			right := hubtest.Large("right", size)
			target := resolve + w.hub.Commit(repo, "main", hubtest.Files{"f": right}) + "/f"
			w.hub.SendInstead(right, hubtest.Large("wrong", size))
			w.Get(target, web.Header("Range", "bytes=-10")).RequireStatus(206)
			w.hub.SendInstead(right, right)
			w.Get(target).RequireStatus(200)
			w.awaitMetric("rookery_hub_hash_checks_total", `outcome="mismatch"`)
			wantRange(w.Get(target).RequireStatus(200), right, 0, size)
			w.awaitMetric("rookery_hub_hash_checks_total", `outcome="match"`)
			w.asksHub(0, func() { w.Get(target).RequireStatus(200) })
		})
	}
}
