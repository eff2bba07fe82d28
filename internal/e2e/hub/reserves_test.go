package hub

import (
	"encoding/json"
	"fmt"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
)

// loadModel reads the branch, the tree and all files of a model, and checks their bytes.
func (w *world) loadModel(id string, files hubtest.Files) {
	w.t.Helper()
	commit := w.get("/hf/api/models/" + id + "/revision/main").is(200).header.Get("X-Repo-Commit")
	w.get("/hf/api/models/" + id + "/tree/" + commit).is(200)
	for path, f := range files {
		w.get("/hf/"+id+"/resolve/"+commit+"/"+escaped(path)).is(200).has(f, 0, f.Open().Size())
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
	w.t.Helper()
	testkit.Must(w.t, json.Unmarshal([]byte(w.admin("GET", "/admin/cache/stats", "").is(200).body), &s))
	return s
}

func TestAReserveKeepsAModelWhileOthersPassThrough(t *testing.T) {
	w := prepare(t, `{name: hf, huggingface: {endpoint: HUB, refresh: 1h}, cache: {reserves: [{match: "models/acme/kept/*", size: 14MiB}]}}`)
	w.disk = 64 * mib
	w.startNode()
	kept, other := w.addModel("acme/kept", 6), w.addModel("acme/other", 6)
	w.loadModel("acme/kept", kept)
	w.loadModel("acme/other", other)
	testkit.Until(t, "the model is counted", func() bool { return w.stats().Reserves[0].UsedBytes/mib == 12 })
	w.loadModel("acme/large", w.addModel("acme/large", 80))

	w.asksHub(0, func() { w.loadModel("acme/kept", kept) })
	before := w.hub.CDNBytes()
	w.loadModel("acme/other", other)
	if w.hub.CDNBytes() == before {
		t.Error("the model without a reserve has stayed too, so the test shows nothing")
	}
}
