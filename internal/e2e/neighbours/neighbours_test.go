package neighbours

import (
	"bufio"
	"context"
	"flag"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit/web"
)

var seed = flag.Uint64("seed", 1, "chooses the order of clients and their preferences")

// s3Ways are the S3 requests. What they show a client is all that any other way may show it.
var s3Ways = []string{
	"/{path}", "/{path}?tagging", "?list-type=2", "?list-type=2&prefix=dir-&delimiter=/", "?list-type=2&prefix={folder}/",
}

// directWays returns s3Ways, or the ways that stand for them. A row with those comes first.
func (f *feature) directWays() []string {
	if f.direct != nil {
		return f.direct
	}
	return s3Ways
}

// commonWays are further ways into every bucket.
var commonWays = []string{
	"/{folder}/" + text + "?partNumber=1", "/{folder}/" + picture + "?versionId=v1", "/{folder}/" + text + "?response-cache-control=public",
	"?delimiter=.", "?prefix=dir-s&max-keys=1&delimiter=/&encoding-type=url",
}

func TestNeighbours(t *testing.T) {
	if os.Getenv("ROOKERY_NEIGHBOURS") != "1" {
		t.Skip("needs Debian's nginx and varnish: make test-neighbours")
	}
	w := start(t)
	t.Run("pair", func(t *testing.T) {
		for _, p := range w.pairs {
			t.Run(p.name, func(t *testing.T) {
				t.Parallel()
				newVisit(t, w, p).run()
			})
		}
	})
	t.Logf("seed %d: %d features in %d buckets", *seed, len(features), len(w.pairs))
	for _, c := range w.caches {
		t.Logf("%s: %d reads, %d of them hits", c.name, c.reads.Load(), c.hits.Load())
		if c.hits.Load() == 0 {
			t.Errorf("%s has stored nothing", c.name)
		}
	}
}

// visit is the test of one pair.
type visit struct {
	*world
	t       *testing.T
	pair    *pair
	clients []client
	random  *rand.Rand
	allowed map[string]facts // by client: what its S3 requests have shown
	shown   map[string]bool  // the targets that have shown a fact or a redirect to any client
}

func newVisit(t *testing.T, w *world, p *pair) *visit {
	name := fnv.New64()
	name.Write([]byte(p.name))
	return &visit{
		world: w, t: t, pair: p, clients: p.clients(),
		random: rand.New(rand.NewPCG(*seed, name.Sum64())), allowed: map[string]facts{}, shown: map[string]bool{},
	}
}

func (v *visit) run() {
	for _, f := range v.pair.features {
		if f.before != nil {
			f.before(v)
		}
	}
	ways := v.pair.ways(v.pair.features[0].directWays()...)
	for _, c := range v.clients {
		v.allowed[c.name] = v.learn(c, ways)
		v.checkRules(c, v.allowed[c.name], false)
	}
	ways = append(ways, v.pair.ways(commonWays...)...)
	var streams []way
	for _, f := range v.pair.features {
		ways = append(ways, v.pair.ways(f.ways...)...)
		streams = append(streams, v.pair.ways(f.streams...)...)
	}
	v.readAll(ways)
	v.follow(streams)
	for _, s := range v.pair.siblings { // they are open, so they may show more than the pair's bucket
		for _, c := range v.clients {
			v.allowed[c.name] = v.learn(c, expand(s.bucket, objectsIn(s.folder), siblingWays[:1]))
			v.checkRules(c, v.allowed[c.name], true)
		}
		v.readAll(expand(s.bucket, objectsIn(s.folder), siblingWays))
	}
	if len(v.pair.features) == 1 {
		v.checkEffect(v.pair.features[0])
	}
}

// checkEffect guards against a row that tests nothing: in a bucket with this feature alone, some client must have read
// objects, and one of the feature's own ways must have shown something.
func (v *visit) checkEffect(f feature) {
	showsFacts := func(patterns ...string) bool {
		return slices.ContainsFunc(v.pair.ways(patterns...), func(one way) bool { return v.shown[one.target] })
	}
	if own := slices.Concat(f.ways, f.streams); !showsFacts(f.directWays()[0]) || len(own) > 0 && !showsFacts(own...) {
		v.t.Errorf("no client has seen anything through %s", f.name)
	}
}

// learn returns what the node shows a client on some ways.
func (v *visit) learn(c client, ways []way) facts {
	known := facts{}
	for _, one := range ways {
		maps.Copy(known, factsIn(v.send(v.t, v.Address, read{way: one, client: c}), one))
	}
	return known
}

// checkRules compares what S3 requests have shown a client with the rules of the features.
func (v *visit) checkRules(c client, shown facts, bySibling bool) {
	isPublic := slices.ContainsFunc(v.pair.features, func(f feature) bool { return strings.Contains(f.keys, "public: true") })
	for _, f := range v.pair.features {
		for fact := range shown {
			hasBytesOf := func(folder string) bool {
				return c.name == anonymous.name && strings.HasPrefix(fact, "bytes-"+folder+"-")
			}
			denied := hasBytesOf(f.denies) && !(isPublic && strings.HasPrefix(f.keys, "auth:"))
			hidden := f.hides != "" && strings.Contains(fact, "-"+f.hides)
			if hasBytesOf(f.withholds) || !bySibling && (denied || hidden) {
				v.t.Errorf("against the rule of %s, S3 requests of %s show %s", f.name, c.name, fact)
			}
		}
	}
}

// readAll lets each client read each way twice, in a random order and with random preferences. It follows playlists.
func (v *visit) readAll(ways []way) {
	for i := 0; i < len(ways) && !v.t.Failed(); i++ {
		seen := map[string]bool{}
		for _, turn := range v.random.Perm(2 * len(v.clients)) {
			q := read{ways[i], v.clients[turn%len(v.clients)], v.preferences()}
			want := v.send(v.t, v.Address, q)
			v.checkFacts(q, factsIn(want, q.way))
			v.shown[q.target] = v.shown[q.target] || want.Header.Get("Location") != ""
			for _, c := range v.caches {
				if want.Status != http.StatusPartialContent { // Varnish takes a part for an error, also from S3
					v.compare(c, q, want, seen)
				}
			}
			if !isPlaylist(want) || q.client.inQuery {
				continue
			}
			if next := lastLink(want, v.t, q.way); !slices.Contains(ways, next) {
				ways = append(ways, next)
			}
		}
	}
}

// preferences returns random preferences. Half of all requests have none, so that caches have hits.
func (v *visit) preferences() http.Header {
	header := http.Header{}
	if v.random.IntN(2) == 0 {
		return header
	}
	for _, p := range preferences {
		if value := p[1+v.random.IntN(len(p)-1)]; value != "" {
			header.Set(p[0], value)
		}
	}
	return header
}

func (v *visit) checkFacts(q read, shown facts) {
	for fact := range shown {
		v.shown[q.target] = true
		if !v.allowed[q.client.name][fact] {
			v.t.Errorf("%v shows %s, which no S3 request shows this client", q, fact)
		}
	}
}

// compare checks that a cache gives what the node has given. seen has the request ids of the cache's responses.
//
// A cache cannot check credentials. So a client that the node refuses, or an S3 client, may also get what it would get
// if it left its credentials out.
func (v *visit) compare(c *cache, q read, want web.Response, seen map[string]bool) {
	got := v.send(v.t, c.address, q)
	id := got.Header.Get("X-Request-Id")
	if c.reads.Add(1); seen[id] {
		c.hits.Add(1)
	}
	seen[id] = true
	if contentOf(got) == contentOf(want) {
		return
	}
	if want.Status == http.StatusForbidden || q.client.signsForAWS {
		without := q
		without.client = q.client.withoutCredentials()
		if contentOf(got) == contentOf(v.send(v.t, v.Address, without)) {
			return
		}
	}
	v.t.Errorf("%v:\n%s gives %.250s\nthe node %.250s\nVary: %q, Cache-Control: %q",
		q, c.name, contentOf(got), contentOf(want), got.Header.Get("Vary"), got.Header.Get("Cache-Control"))
}

// lastEvent is the name of the last event. Each stream that a client may open has it.
const lastEvent = "dir-ann/end"

// follow opens each stream for each client, purges all objects, and checks the names in the events.
func (v *visit) follow(streams []way) {
	ctx, cancel := context.WithTimeout(v.t.Context(), 2*time.Minute)
	defer cancel()
	var checks []func()
	for _, one := range streams {
		for _, c := range v.clients {
			q := read{one, c, http.Header{"Accept": {"text/event-stream"}}}
			response := v.open(ctx, v.t, v.Address, q)
			defer response.Body.Close()
			checks = append(checks, func() { v.checkStream(q, response) })
		}
	}
	if len(checks) == 0 {
		return
	}
	var keys []string
	for _, o := range v.pair.objects {
		keys = append(keys, o.path())
	}
	v.purge(v.t, v.pair.bucket, keys)
	v.purge(v.t, v.pair.bucket, []string{lastEvent})
	for _, check := range checks {
		check()
	}
}

// checkStream reads a stream up to the last event, or a refusal to its end.
func (v *visit) checkStream(q read, response *http.Response) {
	shown, lines := facts{}, bufio.NewScanner(response.Body)
	for lines.Scan() && !strings.Contains(lines.Text(), lastEvent) {
		shown.addText(lines.Text())
	}
	if err := lines.Err(); err != nil {
		v.t.Errorf("%v: %v", q, err)
	}
	shown.forget(q.target)
	v.checkFacts(q, shown)
}
