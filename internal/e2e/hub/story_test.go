package hub

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

var firstSeed = flag.Uint64("seed", 1, "the first seed of TestStories")

// story is a model whose owner, Hub and mirror do things in a random order. Its clients keep the model's first id.
type story struct {
	*cluster
	random   *rand.Rand
	requests int
	name     string // at the Hub, now
	files    hubtest.Files
	commits  map[string]hubtest.Files
	loaded   map[string]bool  // commits
	distinct map[string]int64 // the sizes of the large files that clients have loaded
}

func TestStories(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+4; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			s := &story{
				cluster: startCluster(t, "1s"), random: rand.New(rand.NewPCG(seed, 0)), name: repo,
				commits: map[string]hubtest.Files{}, loaded: map[string]bool{}, distinct: map[string]int64{},
			}
			s.commit(tiny)
			s.load()
			for step := range 40 {
				s.act(step)
				// The promise holds from the first refresh after a failure, so that time must pass.
				testkit.Must(t, nodes.Pause(t.Context(), 1100*time.Millisecond))
				if s.random.IntN(2) == 0 {
					s.load()
				} else {
					s.get(api)
				}
			}
			var distinct int64
			for _, size := range s.distinct {
				distinct += size
			}
			ratio := float64(s.hub.CDNBytes()) / float64(distinct)
			t.Logf("clients have loaded %d of %d commits; the CDN has sent %.3f times their distinct bytes", len(s.loaded), len(s.commits), ratio)
			if ratio > nodes.MaxFetchesPerByte {
				t.Error("want at most 1.05 times")
			}
		})
	}
}

func (s *story) commit(files hubtest.Files) {
	s.files, s.commits[s.hub.Commit(s.name, "main", files)] = files, files
}

func (s *story) act(step int) {
	text, hub := fmt.Sprint("step-", step), &world{hub: s.hub}
	actions := []struct {
		name   string
		weight int
		do     func()
	}{
		{"a new README", 3, func() { s.commit(with(s.files, "README.md", hubtest.File{Text: text})) }},
		{"new weights", 3, func() { s.commit(with(s.files, "model.safetensors", hubtest.Large(text, 2*mib))) }},
		{"a further shard", 1, func() { s.commit(with(s.files, text+".bin", hubtest.Large(text, mib))) }},
		{"a rename", 2, func() { s.hub.Rename(s.name, "models/acme/"+text); s.name = "models/acme/" + text }},
		{"an outage", 1, func() { hub.answerAll(500) }},
		{"an outage of the CDN", 1, func() { hub.answer(isForCDN, 500, "") }},
		{"no quota for the API", 1, func() { hub.answer(hubtest.Request.IsForAPI, 429, "", "RateLimit", `"api";r=0;t=1`) }},
		{"no quota for files", 1, func() { hub.answer(isForFile, 429, "", "RateLimit", `"resolvers";r=0;t=1`) }},
		{"a recovery", 6, func() { s.hub.Intercept(nil); s.endFallbacks() }},
		{"a restart", 2, s.restart},
	}
	for {
		if a := actions[s.random.IntN(len(actions))]; s.random.IntN(6) < a.weight {
			s.t.Log(step, a.name)
			a.do()
			return
		}
	}
}

// endFallbacks makes all branches stale, in place of a wait of five minutes.
func (s *story) endFallbacks() {
	names := []string{repo + "/refs/main"}
	for step := range 40 {
		names = append(names, fmt.Sprintf("models/acme/step-%d/refs/main", step))
	}
	order, err := json.Marshal(map[string]any{"bucket": "hf", "keys": names, "soft": true, "wait": "1m"})
	testkit.Must(s.t, err)
	s.nodes[0].Purge(s.t, string(order))
}

func (s *story) restart() {
	n := s.nodes[s.random.IntN(len(s.nodes))]
	testkit.Must(s.t, nodes.Stop([]*nodes.Process{n}), n.Restart(s.t.Context()))
	for _, each := range s.nodes {
		testkit.Until(s.t, each.Name+" has all nodes in its ring and its council", func() bool {
			members, err := each.Metric(s.t.Context(), "rookery_ring_members")
			order := `{"bucket": "hf", "prefix": "models/none/none/", "wait": "10s"}`
			target := "http://" + each.Admin + "/admin/cache/purge"
			return err == nil && members == 3 &&
				web.Do(s.t, transport.RoundTrip, "POST", target, web.Body(order), web.Bearer(nodes.AdminToken)).Status == 200
		})
	}
}

// get reads through any node, and follows redirects.
func (s *story) get(target string) web.Response {
	s.t.Helper()
	for range 10 {
		s.requests++
		got := web.Do(s.t, transport.RoundTrip, http.MethodGet, "http://"+s.nodes[s.requests%len(s.nodes)].Client+target)
		if target = got.Header.Get("Location"); got.Status != http.StatusTemporaryRedirect {
			return got.RequireStatus(200)
		}
	}
	s.t.Fatalf("%s redirects for ever", target)
	return web.Response{}
}

// load resolves the branch once, and checks that all files are those of that commit.
func (s *story) load() {
	commit := s.get(api).Header.Get("X-Repo-Commit")
	s.loaded[commit] = true
	s.get(api + "/tree/" + commit + "?recursive=true")
	for path, f := range s.commits[commit] {
		wantRange(s.get(resolve+commit+"/"+escaped(path)), f, 0, f.Open().Size())
		if f.IsLarge {
			s.distinct[f.ID()] = f.Open().Size()
		}
	}
	if s.commits[commit] == nil {
		s.t.Fatalf("the branch has the unknown commit %q", commit)
	}
}

func TestADownloadGoesOnAtOtherOwnersWithoutTheHub(t *testing.T) {
	c, large := startCluster(t, "1h"), model["model-2.safetensors"]
	target := "http://" + c.nodes[0].Client + resolve + c.hub.Commit(repo, "main", hubtest.Files{"f": large}) + "/f"
	web.Do(t, transport.RoundTrip, http.MethodHead, target).RequireStatus(200)
	(&world{hub: c.hub}).answer(isForHub, 500, "")
	for from := int64(0); from < large.Pattern.Size; from += 64 * mib {
		wantRange(web.Do(t, transport.RoundTrip, http.MethodGet, target, web.Header("Range", fmt.Sprintf("bytes=%d-%d", from, from+9))).
			RequireStatus(206), large, from, from+10)
	}
}
