package freshness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/readers"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
)

const (
	bucket = "data"
	// Objects change about once in a period, and S3 fails in every fourth.
	period  = 3 * time.Second
	lasts   = 20 * period
	clients = 6
)

var (
	nodeIPs = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
	signer  = sigtest.Signer{AccessKey: "AKFRESHNESS", Secret: "the secret of the signing clients"}
)

// settings are further keys of the nodes' files.
type settings struct {
	topCache  string // for the section cache at the top
	cache, s3 string // for the bucket's sections
}

// world is one schedule, in a synctest bubble.
type world struct {
	t    *testing.T
	seed uint64
	ttl  time.Duration // 0 for none

	network     *inproc.Network
	transport   *http.Transport
	s3, replica *s3test.Server
	outage      atomic.Pointer[s3test.Stub] // the primary's response to all requests; nil for none
	files       []*file
	record      history.Recorder

	mu       sync.Mutex
	counts   tally
	failures int
}

func newWorld(t *testing.T, seed uint64) *world {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // gossip's last probes end after a delay
	w := &world{t: t, seed: seed, network: inproc.NewNetwork(), counts: tally{}}
	w.s3 = s3test.Serve(w.network.Boot("10.0.0.100").Listen(":80"))
	t.Cleanup(w.s3.Close)
	w.replica = s3test.Serve(w.network.Boot("10.0.0.101").Listen(":80"))
	t.Cleanup(w.replica.Close)
	w.transport = &http.Transport{DialContext: w.network.Boot("10.0.1.1").Dial, MaxIdleConnsPerHost: clients}
	t.Cleanup(w.transport.CloseIdleConnections)
	for i, size := range sizes {
		w.files = append(w.files, newFile(fmt.Sprint("object-", i), size))
	}
	w.s3.Choose(w.respond)
	return w
}

// random returns one of the schedule's independent sources of decisions.
func (w *world) random(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(w.seed, stream)) }

// run starts the nodes, and returns when the writers, the outages and the clients have ended.
func (w *world) run(s settings) {
	for _, server := range []*s3test.Server{w.s3, w.replica} {
		server.PutText(bucket+"/other", "so that the bucket exists", s3test.Meta{})
	}
	w.startNodes(s)
	ctx, cancel := context.WithTimeout(w.t.Context(), lasts)
	defer cancel()
	var all sync.WaitGroup
	all.Go(func() { w.causeOutages(ctx, w.random(1)) })
	for i, f := range w.files {
		all.Go(func() { w.keepChanging(ctx, w.random(100+uint64(i)), f) })
	}
	for i := range clients {
		all.Go(func() { w.keepReading(ctx, w.random(200+uint64(i)), readers.Nth(i)) })
	}
	all.Wait()
}

func (w *world) startNodes(s settings) {
	var all []*run.Node
	for i, ip := range nodeIPs {
		text := fmt.Sprintf(`
node: {name: rook-%[1]d, data_dir: %[2]q}
server: {address: %[3]s, port: 8080, drain: 0s}
admin: {address: %[3]s, port: 9090}
cluster: {bind: "%[3]s:7946", peer_bind: "%[3]s:7947", join: ["10.0.0.1:7946"], expect: 3, gossip_key: %[4]q}
cache: {memory: 128MiB, disk: 1GiB, %[5]s}
log: {access: false}
buckets:
  - name: %[6]s
    s3: {bucket: %[6]s, endpoint: %[7]q, anonymous: true, timeout: 2s, circuit_breaker: {timeout_seconds: 1}, %[8]s}
    cache: {%[9]s}
    auth: %[10]s
`, i, filepath.Join(w.t.TempDir(), "data"), ip, strings.Repeat("A", 43)+"=", s.topCache,
			bucket, w.s3.URL, s.s3, s.cache, readers.Auth(signer))
		cfg, _, err := config.Parse("test", []byte(text), inproc.NoEnv)
		testkit.Must(w.t, err)
		all = append(all, inproc.Start(w.t, cfg, w.network.Boot(ip).Options()))
	}
	inproc.AwaitReady(w.t, all...)
}

func (w *world) count(event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[event]++
}

// fail reports a broken rule. Only the first three failures of a schedule are printed.
func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failures++; w.failures <= 3 {
		w.t.Errorf(format, args...)
	}
}
