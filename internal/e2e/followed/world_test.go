package followed

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/sqstest"
	"rookery/internal/testkit/web"
)

const (
	bucket               = "data"
	accessKey, secretKey = "FOLLOWEDKEY", "secret-of-the-followed-tests"
	// clientAuth gives the signer all rights in a bucket.
	clientAuth = "auth: {enabled: true, sigv4: {keys: [{access_key: " + accessKey + ", secret_key: " + secretKey +
		", actions: [read, list, write, delete]}]}}"

	// maxAge is the bound on the age of a read after a failure.
	maxAge = 10 * time.Second
	// recovery is ample time for a new subscription, unless the store has refused the last one.
	recovery = 15 * time.Second
)

var signer = sigtest.Signer{AccessKey: accessKey, Secret: secretKey}

func TestMain(m *testing.M) { inproc.Main(m) }

// source is the way in which the store sends its events.
type source string

const stream, queue source = "stream", "queue"

// settings are the parts of the nodes' files that vary.
type settings struct {
	cache string // the keys of the bucket's cache section
	s3    string // further keys of its s3 section
	// isEvery makes the entry show all of the store's buckets.
	isEvery bool
}

// world is three nodes, their store and a client, in a synctest bubble. The store has the object "probe".
type world struct {
	t        *testing.T
	network  *inproc.Network
	store    *store
	nodes    []*run.Node
	client   web.Client
	settings atomic.Pointer[settings]
	dir      string        // has the nodes' data directories
	hosts    []inproc.Host // they keep their disks if the nodes start again
}

var nodeIPs = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}

func nodeName(ip string) string { return "rook-" + strings.TrimPrefix(ip, "10.0.0.") }

// withEachSource runs a story once for each source, with a bucket that is followed. cache has further keys.
func withEachSource(t *testing.T, cache string, story func(w *world)) {
	t.Helper()
	for _, from := range []source{stream, queue} {
		t.Run(string(from), func(t *testing.T) { withSource(t, from, cache, story) })
	}
}

func withSource(t *testing.T, from source, cache string, story func(w *world)) {
	t.Helper()
	inWorld(t, from, func(w *world) {
		w.start(settings{cache: "profile: followed, " + cache})
		w.requireFollowed(true)
		story(w)
	})
}

// inWorld runs a story in a world whose nodes have not started yet.
func inWorld(t *testing.T, from source, story func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // closed connections end after a delay
		w := &world{t: t, network: inproc.NewNetwork()}
		var q *sqstest.Server
		if from == queue {
			q = sqstest.Serve(t, w.network.Boot("10.0.0.101").Listen(":80"))
			go func() {
				const step = 250 * time.Millisecond
				for ; t.Context().Err() == nil; q.Advance(step) {
					time.Sleep(step)
				}
			}()
		}
		w.store = startStore(w.network.Boot("10.0.0.100").Listen(":80"), q)
		t.Cleanup(w.store.Close)
		w.store.putUnseen("probe", "probe")
		transport := &http.Transport{DialContext: w.network.Boot("10.0.1.1").Dial}
		t.Cleanup(transport.CloseIdleConnections)
		w.client = web.Client{T: t, Via: transport.RoundTrip}
		story(w)
	})
}

// start starts the nodes, and gives them time to subscribe.
func (w *world) start(s settings) {
	w.settings.Store(&s)
	w.dir = cmp.Or(w.dir, w.t.TempDir())
	dir, log := w.dir, new(testkit.Log)
	w.t.Cleanup(func() {
		if w.t.Failed() {
			w.t.Log(log.String())
		}
	})
	for i, ip := range nodeIPs {
		if i == len(w.hosts) {
			w.hosts = append(w.hosts, w.network.Boot(ip))
		}
		o := w.hosts[i].Options()
		o.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		o.Load = func() (*config.Config, []config.Warning, error) {
			return config.Parse("test", []byte(w.file(ip, filepath.Join(dir, ip))), inproc.NoEnv)
		}
		w.nodes = append(w.nodes, inproc.Start(w.t, nil, o))
	}
	inproc.AwaitReady(w.t, w.nodes...)
	time.Sleep(recovery)
}

func (w *world) file(ip, dir string) string {
	s, name := w.settings.Load(), bucket
	if s.isEvery {
		name = `"*"`
	}
	text := fmt.Sprintf(`
node: {name: %[10]s, data_dir: %[2]q}
server: {address: %[1]s, port: 8080, drain: 0s}
admin: {address: %[1]s, port: 9090, token: %[3]s}
cache: {memory: 128MiB, disk: 1GiB}
cluster: {bind: "%[1]s:7946", peer_bind: "%[1]s:7947", join: ["10.0.0.1:7946"], expect: 3, gossip_key: %[4]q}
buckets:
  - name: %[5]s
    writes: true
    events: true
    cache: {%[6]s}
    s3: {bucket: %[5]s, region: us-east-1, endpoint: %[7]q, access_key: node, secret_key: secret, %[8]s}
    %[9]s
`, ip, dir, inproc.Secret, strings.Repeat("A", 43)+"=", name, s.cache, w.store.URL, s.s3, clientAuth, nodeName(ip))
	if q := w.store.queue; q != nil {
		text += fmt.Sprintf("events: {sqs: [{url: %q, region: %s, access_key: %s, secret_key: %s}]}\n",
			q.URL, sqstest.Region, sqstest.AccessKey, sqstest.SecretKey)
	}
	return text
}

func (w *world) reload(s settings) {
	w.t.Helper()
	w.settings.Store(&s)
	for _, n := range w.nodes {
		testkit.Must(w.t, n.Reload(w.t.Context()))
	}
}

// failEvents stops the store's events without a sign, until the returned function is called. They are lost meanwhile,
// or wait in the queue.
func (w *world) failEvents() (mend func()) {
	if w.store.queue == nil {
		w.store.setStreams(silent)
		return func() { w.store.setStreams(live) }
	}
	w.network.Links.Split(nodeIPs, []string{"10.0.0.101"})
	return w.network.Links.Heal
}

func (w *world) leader() (node int) {
	w.t.Helper()
	var view struct{ Council struct{ Leader string } }
	w.client.Get("http://10.0.0.1:9090/admin/cluster", web.Bearer(inproc.Secret)).RequireStatus(http.StatusOK).RequireJSON(&view)
	return slices.IndexFunc(nodeIPs, func(ip string) bool { return nodeName(ip) == view.Council.Leader })
}

// do sends a signed request for an object to a node.
func (w *world) do(node int, method, name string, options ...web.Option) web.Response {
	w.t.Helper()
	return w.client.Do(method, objectURL(nodeIPs[node]+":8080", bucket, name), web.All(options...), signer.Sign)
}

func objectURL(host, bucket, name string) string {
	escaped := strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(name))
	return "http://" + host + "/" + bucket + "/" + escaped
}

// expect reads an object through each node.
func (w *world) expect(name, text string) {
	w.t.Helper()
	for node := range w.nodes {
		w.do(node, http.MethodGet, name).StatusIs(http.StatusOK).BodyIs(text)
	}
}

// cost returns the requests that S3 gets during some reads, and within a second after them.
func (w *world) cost(read func()) (requests int, bytes int64) {
	w.store.Forget()
	read()
	time.Sleep(time.Second)
	_, bytes = w.store.Bytes("", "")
	return w.store.Count("", "", ""), bytes
}

// expectCost checks the number of requests that some reads cost, and that they fetch no bytes.
func (w *world) expectCost(what string, want int, read func()) {
	w.t.Helper()
	if requests, bytes := w.cost(read); requests != want || bytes != 0 {
		w.t.Errorf("%s: got %d requests and %d bytes, want %d and 0: %v", what, requests, bytes, want, w.store.Requests())
	}
}

// requireFollowed checks that repeated reads cost no request on any node, or that each of them costs one.
func (w *world) requireFollowed(want bool) {
	w.t.Helper()
	w.expect("probe", "probe")
	requests, _ := w.cost(func() { w.expect("probe", "probe") })
	if want && requests != 0 || !want && requests != len(w.nodes) {
		w.t.Fatalf("a repeated read through each node costs %d requests, want followed = %t", requests, want)
	}
}

// cache stores objects with the text "old", and has the nodes cache them.
func (w *world) cache(names ...string) {
	w.t.Helper()
	for _, name := range names {
		w.store.putUnseen(name, "old")
		w.expect(name, "old")
	}
}
