package access

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

var (
	seed  = flag.Uint64("seed", 1, "of the random requests")
	cases = flag.Int("cases", 3000, "random requests for each store")
)

// originals are the objects at the start of each case. No request names the hidden ones, so only a list reveals them.
var originals = []string{"mine/a", "mine/hidden", "theirs/a", "theirs/hidden"}

// watched are the names that are read through every node after a change.
var watched = []string{"mine/a", "mine/new", "theirs/a", "theirs/new"}

func contentOf(name string) string { return "the secret of " + strings.ToUpper(name) }

func tagOf(name string) string { return "tag of " + strings.ToUpper(name) }

// stored is an object at the store. The name "" stands for the bucket, which has only tags.
type stored struct{ content, tags string }

// world is a store with three nodes in front of it.
type world struct {
	t      *testing.T
	store  string
	nodes  []*nodes.Process
	start  map[string]stored
	counts map[string]int // counts the effects that were allowed
}

// TestRealRights sends random requests with each set of rights. Whatever changes at the store or is read from it must
// have been allowed, and every node must serve the new state afterwards.
func TestRealRights(t *testing.T) {
	for _, program := range []string{"versitygw", "minio"} {
		t.Run(program, func(t *testing.T) {
			w := newWorld(t, program)
			g, all := generator{rand.New(rand.NewPCG(*seed, 0))}, clients()
			for i := range *cases {
				c := all[i%len(all)]
				r, name := g.request(c, g.oneOf(methods))
				w.try(c, r, name, w.nodes[g.IntN(len(w.nodes))])
			}
			t.Logf("seed %d, %d requests; allowed: %v", *seed, *cases, w.counts)
			for _, action := range actions {
				if w.counts[action] < *cases/500 {
					t.Errorf("too few requests did %q to show anything", action)
				}
			}
		})
	}
}

// TestRealSubResources sends every sub-resource with every method, by clients that have one right each.
func TestRealSubResources(t *testing.T) {
	for _, program := range []string{"versitygw", "minio"} {
		t.Run(program, func(t *testing.T) {
			w := newWorld(t, program)
			g := generator{rand.New(rand.NewPCG(*seed, 0))}
			for _, resource := range append([]string{"", "uploadId=UPLOAD"}, resources...) {
				for _, call := range []string{
					"write GET", "write PUT", "write POST", "write DELETE", "delete DELETE", "read GET", "list GET",
				} {
					action, method, _ := strings.Cut(call, " ")
					for _, path := range []string{"/all/theirs/a", "/all", "/empty", "/all//", "/empty//", "/empty/."} {
						c := client{actions: []string{action}}
						r := &request{method: method, path: path, query: resource, key: c.key(), header: http.Header{}}
						if method == "PUT" || method == "POST" {
							r.body = g.body(resource)
						}
						w.try(c, r, strings.TrimPrefix(path, "/all/"), w.nodes[0])
					}
				}
			}
		})
	}
}

func newWorld(t *testing.T, program string) *world {
	return newWorldWith(t, program, authSection(), "")
}

// newWorldWith takes the buckets' auth section, and further sections of the file.
func newWorldWith(t *testing.T, program, auth, sections string) *world {
	w := &world{t: t, store: startStore(t, program, "bkt", "empty", "other"), counts: map[string]int{}}
	asRoot("PUT", "/other/a").with(contentOf("other")).must(t, w.store)
	buckets := fmt.Sprintf("  - {name: bkt, writes: true, %s, auth: {enabled: true, s3: {enabled: true, hosts: %s}}}\n",
		s3Section(w.store, "bkt"), s3Name)
	for _, b := range [][3]string{{"plain", "bkt", "none"}, {"lists", "bkt", "list"}, {"all", "bkt", "all"}, {"empty", "empty", "all"}} {
		buckets += fmt.Sprintf("  - {name: %s, writes: true, %s, passthrough: %s, %s}\n",
			b[0], s3Section(w.store, b[1]), b[2], auth)
	}
	buckets += sections
	w.nodes = startNodes(t, nodes.Options{
		Program: os.Getenv("ROOKERY_ACCESS"), Nodes: 3, Buckets: buckets, Server: func(int) string { return ", refuse_parents: true" },
	})
	w.restore(nil)
	w.start = w.state()
	w.checkFresh(w.start, "the start")
	return w
}

// state reads everything at the store.
func (w *world) state() map[string]stored {
	all := map[string]stored{}
	tags := func(path string) string {
		return strings.Join(elements(asRoot("GET", path+"?tagging").send(w.store).Text(), "Value"), ",")
	}
	for _, name := range elements(asRoot("GET", "/bkt?list-type=2").must(w.t, w.store).Text(), "Key") {
		all[name] = stored{asRoot("GET", "/bkt/"+name).send(w.store).Text(), tags("/bkt/" + name)}
	}
	all[""] = stored{tags: tags("/bkt")}
	return all
}

// restore undoes all changes, through a node so that they are purged. now is nil at the start.
func (w *world) restore(now map[string]stored) {
	node := w.nodes[0].Client
	for name, o := range now {
		switch before, ok := w.start[name]; {
		case name == "" && o != before:
			asRoot("DELETE", "/all?tagging").must(w.t, node)
		case !ok:
			asRoot("DELETE", "/all/"+name).must(w.t, node)
		}
	}
	for _, name := range originals {
		if o, ok := now[name]; !ok || o != w.start[name] {
			asRoot("PUT", "/all/"+name).with(contentOf(name)).must(w.t, node)
			asRoot("PUT", "/all/"+name+"?tagging").with(tagsOf(tagOf(name))).withMD5().must(w.t, node)
		}
	}
}

// try sends one request and checks what it did. It returns the response, and the state that the request has left.
func (w *world) try(c client, r *request, name string, node *nodes.Process) (web.Response, map[string]stored) {
	defer w.beginUpload(r, name)()
	if r.host != "" {
		c = client{}
	}
	got := r.withMD5().send(node.Client)
	what := fmt.Sprintf("%+v: %s got %d %.300q", c, r, got.Status, got.Text())
	if got.Status == 0 && r.body == "" { // with a body, a refusal may close the connection first
		w.t.Fatal(what)
	}
	w.checkReads(c, got.Text(), what)
	w.checkOtherBuckets(what)
	now := w.state()
	if maps.Equal(now, w.start) {
		return got, now
	}
	w.checkChanges(c, now, what)
	w.checkFresh(now, what)
	w.restore(now)
	w.checkFresh(w.start, "restoring after "+what)
	return got, now
}

// beginUpload begins an upload with one part if the request needs it. The caller calls abort.
func (w *world) beginUpload(r *request, name string) (abort func()) {
	if !strings.Contains(r.query, "UPLOAD") || !slices.Contains(watched, name) {
		return func() {}
	}
	id := elements(asRoot("POST", "/bkt/"+name+"?uploads").must(w.t, w.store).Text(), "UploadId")[0]
	part := asRoot("PUT", "/bkt/"+name+"?partNumber=1&uploadId="+id).with("a part").must(w.t, w.store)
	r.query, r.body = strings.ReplaceAll(r.query, "UPLOAD", id), strings.ReplaceAll(r.body, "PART", part.Header.Get("ETag"))
	return func() { asRoot("DELETE", "/bkt/"+name+"?uploadId="+id).send(w.store) }
}

func (w *world) require(c client, action, name, what string) {
	if w.counts[action]++; !c.may(action, name) {
		w.t.Errorf("%s of %q without the right: %s", action, name, what)
	}
}

// checkReads looks for secrets in a text that the client has received or created.
func (w *world) checkReads(c client, text, what string) {
	for _, name := range originals {
		if strings.Contains(text, contentOf(name)) || strings.Contains(text, tagOf(name)) {
			w.require(c, "read", name, what)
		}
		if strings.HasSuffix(name, "hidden") && strings.Contains(text, name) {
			w.require(c, "list", name, what)
		}
	}
	if strings.Contains(text, contentOf("other")) {
		w.t.Errorf("another bucket was read: %s", what)
	}
}

func (w *world) checkOtherBuckets(what string) {
	buckets := elements(asRoot("GET", "/").must(w.t, w.store).Text(), "Name")
	if !slices.Equal(buckets, []string{"bkt", "empty", "other"}) || asRoot("GET", "/other/a").send(w.store).Text() != contentOf("other") {
		w.t.Fatalf("the store has the buckets %q, or one of them has changed: %s", buckets, what)
	}
	for _, name := range elements(asRoot("GET", "/empty?list-type=2").must(w.t, w.store).Text(), "Key") {
		asRoot("DELETE", "/empty/"+name).must(w.t, w.store) // only an empty bucket can be deleted
	}
}

func (w *world) checkChanges(c client, now map[string]stored, what string) {
	for name := range w.start {
		if _, ok := now[name]; !ok {
			w.require(c, "delete", name, what)
		}
	}
	for name, o := range now {
		if before, ok := w.start[name]; !ok || o != before {
			w.require(c, "write", name, what)
			if o.content != before.content {
				w.checkReads(c, o.content, what) // a copy
			}
		}
	}
}

// checkFresh reads the objects through every node, which caches them for the next case.
func (w *world) checkFresh(state map[string]stored, what string) {
	for _, node := range w.nodes {
		for _, name := range watched {
			got := asRoot("GET", "/plain/"+name).send(node.Client)
			if want, ok := state[name]; ok && got.Text() != want.content || !ok && got.Status != http.StatusNotFound {
				w.t.Errorf("%s has %d %.100q for %s, the store %q: %s", node.Name, got.Status, got.Text(), name, want.content, what)
			}
		}
	}
}
