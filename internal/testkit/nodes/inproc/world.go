package inproc

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// Secret is the node's secret at a World's S3. It is long enough for tokens and signed URLs too.
const Secret = "0123456789abcdef0123456789abcdef"

// Main is the TestMain of a suite whose nodes run in its process. It lets the test binary act as a node's worker.
func Main(m *testing.M) {
	run.ServeIfWorker()
	m.Run()
}

// World is one node in the test's process, its S3, and a client of the node.
type World struct {
	web.Client
	S3  *s3test.Server // nil in a world without S3
	Dir string         // a temporary folder; the node's data is in its folder "data"
	Log testkit.Log    // for the options of Start, if the test reads the log
	// Getenv supplies the variables in the configuration. By default there are none.
	Getenv func(string) (string, bool)

	// Start and Listen set these fields.
	Node     *run.Node
	Metrics  *metrics.Set
	Address  string // where the node listens for clients
	AdminURL string // the scheme and host of its listener for operators
}

// NewWorld starts S3, but no node yet. The client sends its requests through via.
func NewWorld(t *testing.T, via web.Via) *World {
	t.Helper()
	w := NewWorldWithoutS3(t, via)
	w.S3 = s3test.Start(t)
	return w
}

// NewWorldWithoutS3 is NewWorld for a node with another origin. It opens no socket, so it works in a synctest bubble.
func NewWorldWithoutS3(t *testing.T, via web.Via) *World {
	return &World{Client: web.Client{T: t, Via: via}, Dir: t.TempDir(), Getenv: NoEnv}
}

// Config returns the text of a usual configuration, which trusts a proxy on loopback. server and admin are further
// keys of those sections, each after a comma. rest has the other sections, and goes through WithS3. It comes first,
// so that an error names the line that it has in rest.
func (w *World) Config(server, admin, rest string) string {
	return w.WithS3(rest) + fmt.Sprintf(`
node: {name: rook, data_dir: %q}
server: {address: 127.0.0.1, trusted_proxies: [127.0.0.1]%s}
admin: {address: 127.0.0.1%s}
cache: {memory: 128MiB, disk: 1GiB, freshness: {default: 1h}}
`, filepath.Join(w.Dir, "data"), server, admin)
}

// WithS3 replaces each "S3," in a configuration with the keys that lead to the world's S3.
func (w *World) WithS3(text string) string {
	keys := fmt.Sprintf("region: eu-1, endpoint: %q, access_key: NODE, secret_key: %s,", w.S3.URL, Secret)
	return strings.ReplaceAll(text, "S3,", keys)
}

// Bucket returns an entry of the list of buckets, with more keys. S3 has the bucket under the same name.
func Bucket(name string, keys ...string) string {
	return fmt.Sprintf("\n  - {name: %s, s3: {S3, bucket: %s}, anonymous_versions: true, %s}",
		name, name, testkit.Stated(strings.Join(keys, ", ")))
}

// Start starts the node, and waits until it is ready. text returns its configuration, also for each reload. It is nil
// if the caller sets o.Load instead. The world sets o.Metrics. Start may be called again after the node is closed.
func (w *World) Start(text func() string, o run.Options) {
	w.T.Helper()
	w.Listen(text, o)
	AwaitReady(w.T, w.Node)
}

// Listen is Start, but does not wait until the node is ready.
func (w *World) Listen(text func() string, o run.Options) {
	w.T.Helper()
	w.Metrics = metrics.NewSet()
	o.Metrics = w.Metrics
	if text != nil {
		o.Load = func() (*config.Config, []config.Warning, error) { return Parse(text(), w.Getenv) }
	}
	w.Node = Start(w.T, nil, o)
	w.Address = w.Node.PublicAddr().String()
	w.URL, w.AdminURL = "http://"+w.Address, "http://"+w.Node.AdminAddr().String()
}

// Admin sends a request to the listener for operators, with Secret as its token.
func (w *World) Admin(method, path string, options ...web.Option) web.Response {
	w.T.Helper()
	return w.Do(method, w.AdminURL+path, web.Bearer(Secret), web.All(options...))
}

// Reload makes the node read its configuration again, which must succeed.
func (w *World) Reload() {
	w.T.Helper()
	testkit.Must(w.T, w.Node.Reload(w.T.Context()))
}

// Count returns the value of one of the node's counters.
func (w *World) Count(series string) uint64 { return w.Metrics.GetOrCreateCounter(series).Get() }
