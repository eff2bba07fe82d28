package hub

import (
	"fmt"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
)

// loadModel reads the branch, the tree and all files of a model, and checks their bytes.
func (w *world) loadModel(id string, files hubtest.Files) {
	w.T.Helper()
	commit := w.Get("/hf/api/models/" + id + "/revision/main").RequireStatus(200).Header.Get("X-Repo-Commit")
	w.Get("/hf/api/models/" + id + "/tree/" + commit).RequireStatus(200)
	for path, f := range files {
		wantRange(w.Get("/hf/"+id+"/resolve/"+commit+"/"+escaped(path)).RequireStatus(200), f, 0, f.Open().Size())
	}
}

// addModel gives the Hub a model with a number of files of 2 MiB.
func (w *world) addModel(id string, count int) hubtest.Files {
	files := hubtest.Files{}
	for i := range count {
		files[fmt.Sprint("shard", i)] = hubtest.Large(fmt.Sprint(id, i), 2*mib)
	}
	w.hub.Commit("models/"+id, "main", files)
	return files
}

func (w *world) stats() (s admin.Stats) {
	w.T.Helper()
	w.Admin("GET", "/admin/cache/stats").RequireStatus(200).RequireJSON(&s)
	return s
}

func TestAReserveKeepsAModelWhileOthersPassThrough(t *testing.T) {
	w := prepare(t, `{name: hf, huggingface: {endpoint: HUB, refresh: 1h}, cache: {reserves: [{match: "models/acme/kept/*", size: 14MiB}]}}`)
	w.disk = 64 * mib
	w.startNode()
	kept := w.addModel("acme/kept", 6)
	w.loadModel("acme/kept", kept)
	testkit.Until(t, "the model is counted", func() bool { return w.stats().Reserves[0].UsedBytes/mib == 12 })
	// One scan is not always enough, because a disk that is behind skips its bytes.
	for scan := 1; !w.scanEvictsAModel(scan); scan++ {
		if scan == 10 {
			t.Fatal("the models without a reserve have stayed too, so the test shows nothing")
		}
	}
	w.asksHub(0, func() { w.loadModel("acme/kept", kept) })
}

// scanEvictsAModel reads a new model and then 160 MiB of other files, and reports whether the model has lost bytes.
func (w *world) scanEvictsAModel(scan int) bool {
	small, large := fmt.Sprint("acme/small", scan), fmt.Sprint("acme/large", scan)
	files := w.addModel(small, 6)
	w.loadModel(small, files)
	w.loadModel(large, w.addModel(large, 80))
	before := w.hub.CDNBytes()
	w.loadModel(small, files)
	return w.hub.CDNBytes() > before
}
