package access

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/conditional"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

const (
	readerKey   = "reader"   // may read, until the test withdraws the right
	strangerKey = "stranger" // has no right in the bucket
	remembered  = time.Second
)

// conditionWorld is a store with two users, and two nodes with auth.s3 that reach it through a recording proxy.
type conditionWorld struct {
	options stores.Options
	store   string
	nodes   []string

	mu        sync.Mutex
	exchanges []storeExchange
}

// storeExchange is a request for an object that a node has sent to the store.
type storeExchange struct {
	path     string
	isOfNode bool // signed with the node's credentials
	status   int
}

// TestRealConditions crosses users, kinds of reads and conditions, cold and cached. Some of the stores answer 304 before
// they check rights, so a node must not take that for a right.
func TestRealConditions(t *testing.T) {
	for name, program := range map[string]string{
		"minio": stores.MinIO, "old-minio": stores.OldMinIO, "weed": stores.SeaweedFS, "versitygw": stores.Versitygw,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newConditionWorld(t, program)
			cached := w.put(t, "cached")
			w.client(t, readerKey).Caches(cached, w.nodes...)
			if program == stores.MinIO {
				t.Run("hits are conditional", func(t *testing.T) { w.hitsAreConditional(t, cached) })
			}
			t.Run("with the right", func(t *testing.T) { w.readsWithTheRight(t, cached) })
			t.Run("without the right", func(t *testing.T) { w.isRefused(t, w.client(t, strangerKey), cached, w.put(t, "cold")) })
			if program != stores.Versitygw { // its policies have no conditions on tags
				t.Run("denied by a tag", w.deniesByTag)
			}
			t.Run("with a withdrawn right", func(t *testing.T) { w.withdraws(t, cached) })
		})
	}
}

func newConditionWorld(t *testing.T, program string) *conditionWorld {
	binary := testkit.Env(t, "ROOKERY_ACCESS", "test-real")
	w := &conditionWorld{options: stores.Options{Program: program, AccessKey: rootKey, SecretKey: secret}}
	if w.isMinIO() {
		w.options.Policies = map[string]string{readerKey: elsewhere, strangerKey: elsewhere}
	} else {
		w.options.Users = map[string]string{readerKey: secret, strangerKey: secret}
	}
	w.store = stores.Start(t, w.options)
	patiently.Until(t, "the store has the bucket", func() bool { return asRoot("PUT", "/bkt").send(w.store).Status == http.StatusOK })
	w.allow(t, "*")
	proxy := httputil.NewSingleHostReverseProxy(web.URL(t, "http://"+w.store))
	proxy.Transport, proxy.ModifyResponse = transport, w.record
	all := nodes.Run(t, nodes.Options{Program: binary, Nodes: 2, Buckets: fmt.Sprintf(
		"  - {name: bkt, %s, %s, auth: {enabled: true, s3: {enabled: true, hosts: %s, remember: %s, trust_304: %t}}}\n",
		s3Section(web.Serve(t, proxy).Listener.Addr().String(), "bkt"), conditional.Images, s3Name, remembered,
		program == stores.MinIO)})
	nodes.AwaitLeases(t, all...)
	w.nodes = []string{all[0].Client, all[1].Client}
	return w
}

// elsewhere is the policy of a user of MinIO who has no right in the test's bucket.
var elsewhere = policyOf("other", "s3:GetObject")

func (w *conditionWorld) isMinIO() bool {
	return w.options.Program == stores.MinIO || w.options.Program == stores.OldMinIO
}

// allow lets the reader read only the keys that match a pattern, unless they have the tag of an infected file.
func (w *conditionWorld) allow(t *testing.T, keys string) {
	principal := map[string]string{
		stores.Versitygw: `"Principal": "` + readerKey + `", `,
		stores.SeaweedFS: `"Principal": "arn:aws:iam::000000000000:user/` + readerKey + `", `,
	}[w.options.Program]
	const statement = `{"Effect": %q, %s"Action": "s3:GetObject", "Resource": "arn:aws:s3:::bkt/%s"%s}`
	statements := fmt.Sprintf(statement, "Allow", principal, keys, "")
	if w.options.Program != stores.Versitygw {
		const ifInfected = `, "Condition": {"StringEquals": {"s3:ExistingObjectTag/k": "infected"}}`
		statements += ", " + fmt.Sprintf(statement, "Deny", principal, "*", ifInfected)
	}
	policy := `{"Version": "2012-10-17", "Statement": [` + statements + `]}`
	if w.isMinIO() {
		w.options.SetPolicy(t, w.store, readerKey, policy)
	} else {
		asRoot("PUT", "/bkt?policy").with(policy).must(t, w.store)
	}
}

func (w *conditionWorld) record(response *http.Response) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	q := response.Request
	isOfNode := strings.Contains(q.Header.Get("Authorization"), rootKey)
	w.exchanges = append(w.exchanges, storeExchange{q.URL.Path, isOfNode, response.StatusCode})
	return nil
}

// takeStatuses returns the store's responses for an object, to the nodes' credentials and to others. It clears the record.
func (w *conditionWorld) takeStatuses(o conditional.Object) (ofNodes, ofClients []int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range w.exchanges {
		if e.path == o.Path && e.isOfNode {
			ofNodes = append(ofNodes, e.status)
		} else if e.path == o.Path {
			ofClients = append(ofClients, e.status)
		}
	}
	w.exchanges = nil
	return ofNodes, ofClients
}

func (w *conditionWorld) client(t *testing.T, key string) *conditional.Client {
	return conditional.NewClient(t, w.store, s3Name, sigtest.Signer{AccessKey: key, Secret: secret})
}

func (w *conditionWorld) put(t *testing.T, key string) conditional.Object {
	r := asRoot("PUT", "/bkt/"+key).with(conditional.Picture)
	r.header = conditional.Header()
	return conditional.Object{Path: r.path, ETag: r.must(t, w.store).Field("ETag"), Modified: time.Now()}
}

// hitsAreConditional checks that a store which checks rights first is not made to read the object for a hit.
func (w *conditionWorld) hitsAreConditional(t *testing.T, o conditional.Object) {
	turn := 0
	isConditionalHit := func(node, read string) bool {
		turn++
		w.takeStatuses(o)
		r := ownReadOf(strings.TrimPrefix(o.Path, "/bkt/"), read, turn)
		r.key = readerKey
		got := r.must(t, node)
		_, ofClients := w.takeStatuses(o)
		return got.Field("X-Cache") == "HIT" && slices.Equal(ofClients, []int{http.StatusNotModified})
	}
	for _, node := range w.nodes {
		testkit.Until(t, "a hit costs one 304", func() bool { return isConditionalHit(node, "whole") })
		for _, read := range slices.Repeat([]string{"whole", "presigned", "range", "part"}, 5) {
			// On a busy machine a node may briefly lack a lease, and revalidate the object.
			testkit.Until(t, "a "+read+" read is a hit that costs one 304", func() bool { return isConditionalHit(node, read) })
		}
	}
}

func (w *conditionWorld) readsWithTheRight(t *testing.T, cached conditional.Object) {
	reader := w.client(t, readerKey)
	for i, r := range conditional.All() {
		reader.Gets(w.nodes[i%2], r, cached)
		reader.Gets(w.nodes[i%2], r, w.put(t, fmt.Sprint("new-", i)))
	}
}

// isRefused sends all reads of a user without the right. They must not make a node fetch the cold object either.
func (w *conditionWorld) isRefused(t *testing.T, c *conditional.Client, cached, cold conditional.Object) {
	c.IsRefused(cached, w.nodes...)
	c.IsRefused(cold, w.nodes[0])
	if ofNodes, _ := w.takeStatuses(cold); len(ofNodes) > 0 {
		t.Errorf("%s: the nodes have sent %d requests with their own credentials, want none", cold.Path, len(ofNodes))
	}
}

// deniesByTag tags a cached object and a cold one straight at the store, as a virus scanner does.
func (w *conditionWorld) deniesByTag(t *testing.T) {
	cached, cold := w.put(t, "infected"), w.put(t, "infected-cold")
	reader := w.client(t, readerKey)
	reader.Caches(cached, w.nodes...)
	for _, o := range []conditional.Object{cached, cold} {
		asRoot("PUT", o.Path+"?tagging").with(tagsOf("infected")).withMD5().must(t, w.store)
	}
	w.awaitRefusal(t, reader, cached)
	w.isRefused(t, reader, cached, cold)
}

func (w *conditionWorld) withdraws(t *testing.T, cached conditional.Object) {
	reader := w.client(t, readerKey)
	reader.Caches(cached, w.nodes...)
	w.allow(t, "nothing")
	w.awaitRefusal(t, reader, cached)
	w.isRefused(t, reader, cached, w.put(t, "withdrawn-cold"))
}

// awaitRefusal waits until the store refuses a client, and the permissions that the nodes remember have ended.
func (w *conditionWorld) awaitRefusal(t *testing.T, c *conditional.Client, o conditional.Object) {
	patiently.Until(t, "the store refuses the reader", func() bool {
		return c.Send(w.store, conditional.Plain()[0], o).Status == http.StatusForbidden
	})
	refused := time.Now()
	patiently.Until(t, "auth.s3.remember has passed", func() bool { return time.Since(refused) > remembered })
}
