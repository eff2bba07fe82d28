package hub

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"sync"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

// cluster is three nodes as processes, and their Hub.
type cluster struct {
	t     *testing.T
	hub   *hubtest.Hub
	nodes []*nodes.Process
}

func mirrorOf(hub *hubtest.Hub, refresh string) string {
	return fmt.Sprintf("  - {name: hf, huggingface: {endpoint: %q, refresh: %s}}\n", hub.URL, refresh)
}

func startCluster(t *testing.T, refresh string) *cluster {
	program := testkit.Env(t, "ROOKERY_HUB", "test-hub")
	hub := hubtest.Start(t)
	o := nodes.Options{Program: program, Nodes: 3, Buckets: mirrorOf(hub, refresh), MemoryMiB: 256, DiskMiB: 2048}
	return &cluster{t, hub, nodes.Run(t, o)}
}

// client runs a function of clients.py with an empty cache, and compares its result with JSON. It may be called from
// any goroutine.
func (c *cluster) client(node int, want string, args ...string) {
	home := c.t.TempDir()
	defer os.RemoveAll(home)
	cmd := exec.CommandContext(c.t.Context(), os.Getenv("ROOKERY_HUB_PYTHON"), append([]string{"testdata/clients.py"}, args...)...)
	cmd.Env = []string{
		"HOME=" + home, "HF_ENDPOINT=http://" + c.nodes[node%len(c.nodes)].Client + "/hf", "HF_TOKEN=hf_OfTheClient",
		"HF_HUB_DISABLE_TELEMETRY=1", "HF_UPDATE_DOWNLOAD_COUNTS=0", "HF_HUB_DISABLE_PROGRESS_BARS=1",
		"HF_HUB_ETAG_TIMEOUT=300", "HF_HUB_DOWNLOAD_TIMEOUT=300", // twenty clients share few processors
	}
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	var got, wanted any
	if err != nil || json.Unmarshal(out, &got) != nil || json.Unmarshal([]byte(want), &wanted) != nil || !reflect.DeepEqual(got, wanted) {
		c.t.Errorf("%v: %v:\n got %s\nwant %s\n%s", args, err, out, want, &problems)
	}
}

func TestClientsBrowseARepository(t *testing.T) {
	c := startCluster(t, "1h")
	c.hub.PageSize = 2
	commit := c.hub.Commit("models/acme/tiny", "main", tiny)
	c.hub.Commit("models/acme/gated", "main", tiny)
	c.hub.SetAccess("models/acme/gated", hubtest.Gated)
	c.hub.Alias("models/former", "models/acme/tiny")
	c.client(0, fmt.Sprintf(`{
		"files": ["config.json", "empty", "model.safetensors", "page.html", "sub/a b+c%%20d.txt", "sub/deep/ü?#.bin"],
		"commit": %q, "folder": ["acme/tiny/sub/a b+c%%20d.txt", "acme/tiny/sub/deep"], "size": %d, "start": "%x",
		"paths": ["empty", "sub"], "odd": "odd", "renamed": "odd", "renamed_paths": ["empty"], "has": [true, false, false],
		"user": "anonymous", "branches": ["main"], "access": ["none", "GatedRepoError"],
		"errors": ["RemoteEntryNotFoundError", "RevisionNotFoundError", "RepositoryNotFoundError", "GatedRepoError"]}`,
		commit, 3*mib+17, tiny["model.safetensors"].Pattern.Bytes(0, 8)), "browse", "acme/tiny")
	c.client(1, sumsOf(t, tiny), "download", "acme/tiny")
}

// sumsOf returns the result of the function download.
func sumsOf(t *testing.T, files hubtest.Files) string {
	sums := map[string]string{}
	for path, f := range files {
		hash := sha256.New()
		_, err := io.Copy(hash, f.Open())
		testkit.Must(t, err)
		sums[path] = fmt.Sprintf("%x", hash.Sum(nil))
	}
	text, err := json.Marshal(sums)
	testkit.Must(t, err)
	return string(text)
}

// model has 1 GiB of weights, and a tokenizer.
var model = hubtest.Files{
	"config.json":           {Text: `{"model_type": "bert", "hidden_size": 24, "num_attention_heads": 2}`},
	"tokenizer_config.json": {Text: `{"tokenizer_class": "BertTokenizer"}`},
	"vocab.txt":             {Text: "[PAD]\n[UNK]\n[CLS]\n[SEP]\n[MASK]\nhello\nworld\n"},
	"model-1.safetensors":   hubtest.Large("1", 600*mib),
	"model-2.safetensors":   hubtest.Large("2", 400*mib),
	"model-3.safetensors":   hubtest.Large("3", 24*mib),
}

var rows = hubtest.Files{
	"README.md":      {Text: "# Rows\n"},
	"data/train.csv": {Text: "text\none\ntwo\n", IsLarge: true},
}

const loaded = `{"hidden_size": 24, "tokens": [5, 6], "rows": ["one", "two"], "streamed": ["one", "two"]}`

func TestTwentyClientsAndThenNoHub(t *testing.T) {
	c := startCluster(t, "1h")
	c.hub.Commit("models/acme/bert", "main", model)
	c.hub.Commit("datasets/acme/rows", "main", rows)
	sums := sumsOf(t, model)
	var clients sync.WaitGroup
	for i := range 20 {
		clients.Go(func() { c.client(i, sums, "download", "acme/bert") })
	}
	clients.Wait()
	c.checkRequests()

	// The branches get a short lifetime, so that they are stale after the restart.
	for _, n := range c.nodes {
		testkit.Must(t, n.ReloadBuckets(t.Context(), mirrorOf(c.hub, "1s")))
	}
	c.purge("models/acme/bert/refs/")
	c.client(0, loaded, "load", "acme/bert", "acme/rows")
	c.hub.Close()
	testkit.Must(t, nodes.Stop(c.nodes))
	for _, n := range c.nodes {
		clients.Go(func() {
			if err := n.Restart(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	clients.Wait()
	c.client(1, loaded, "load", "acme/bert", "acme/rows")
	c.client(2, sums, "download", "acme/bert")
	if !strings.Contains(web.Do(t, transport.RoundTrip, "GET", "http://"+c.nodes[2].Admin+"/metrics").Text(), `outcome="stale"`) {
		t.Error("no commit was stale")
	}
	t.Log("without the Hub and after a restart of all nodes, new clients have loaded the model, its tokenizer and a data set")
}

func TestClientsNeedNoHubAfterPrewarming(t *testing.T) {
	c := startCluster(t, "1s")
	c.hub.Commit("models/acme/bert", "main", model)
	c.hub.Commit("datasets/acme/rows", "main", rows)
	c.hub.Alias("models/bert", "models/acme/bert")
	for _, id := range []string{"bert", "datasets/acme/rows"} {
		warm := exec.CommandContext(t.Context(), os.Getenv("ROOKERY_HUB"), "warm", "--admin", "http://"+c.nodes[0].Admin,
			"--bucket", "hf", "--repo", id, "--exclude", "*.safetensors")
		warm.Env = []string{"ROOKERY_TOKEN=bench"}
		if out, err := warm.CombinedOutput(); err != nil || c.hub.CDNBytes() > mib {
			t.Fatalf("warm %s: %v, with %d bytes from the CDN: %s", id, err, c.hub.CDNBytes(), out)
		}
	}
	c.hub.Close()
	c.client(1, loaded, "load", "bert", "acme/rows")
}

func (c *cluster) purge(prefix string) {
	order := fmt.Sprintf(`{"bucket": "hf", "prefix": %q, "wait": "1m"}`, prefix)
	c.nodes[0].Purge(c.t, order)
}

// checkRequests checks what twenty downloads of the model have cost.
func (c *cluster) checkRequests() {
	fetched, ofAPI, ofFile := float64(c.hub.CDNBytes())/(1<<30), c.hub.Count(hubtest.Request.IsForAPI), 0
	for path := range model {
		ofFile = max(ofFile, c.hub.Count(func(r hubtest.Request) bool { return strings.Contains(r.Target, "/"+path) }))
	}
	c.t.Logf("20 clients, 1 GiB: the CDN has sent %.3f GiB; the Hub got %d requests to its API, and at most %d for a file",
		fetched, ofAPI, ofFile)
	if fetched > nodes.MaxFetchesPerByte || ofAPI > 5 || ofFile > 6 {
		c.t.Error("want at most 1.05 GiB, 5 and 6")
	}
}
