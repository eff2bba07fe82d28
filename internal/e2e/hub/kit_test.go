package hub

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/memnet"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/web"
)

func TestMain(m *testing.M) { inproc.Main(m) }

const (
	secret = inproc.Secret
	mib    = 1 << 20

	open      = `{name: hf, huggingface: {endpoint: HUB, refresh: 1h}}`
	hasty     = `{name: hf, huggingface: {endpoint: HUB, refresh: 1s}}`
	withToken = `{name: hf, huggingface: {endpoint: HUB, token: TOKEN, repos: ["models/acme/*"]}, auth: {enabled: false}}`
)

// tiny are the files of models/acme/tiny.
var tiny = hubtest.Files{
	"config.json":       {Text: `{"layers": 2}` + strings.Repeat(" ", 4000)},
	"model.safetensors": hubtest.Large("weights", 3*mib+17),
	"empty":             {},
	"sub/a b+c%20d.txt": {Text: "odd"},
	"sub/deep/ü?#.bin":  hubtest.Large("odd", 1000),
	"page.html":         {Text: "<html><script>alert(1)</script>"},
}

// world is a node and its Hub, which has the model acme/tiny.
type world struct {
	*inproc.World
	hub     *hubtest.Hub
	commit  string      // of acme/tiny
	disk    int64       // replaces cache.disk unless it is 0; may be below the configuration's minimum
	buckets string      // the text that a reload reads
	network run.Network // nil for real sockets
}

// start starts a node with some buckets, in which HUB, TOKEN and SECRET are replaced.
func start(t *testing.T, buckets string) *world {
	t.Helper()
	w := prepare(t, buckets)
	w.startNode()
	return w
}

// prepare starts only the Hub. The caller changes the settings, and then calls startNode.
func prepare(t *testing.T, buckets string) *world {
	t.Helper()
	t.Parallel()
	return newWorld(t, hubtest.Start(t), buckets)
}

// simulate is start with a simulated clock and a network in memory. It is for tests that wait for a refresh or a timeout.
func simulate(t *testing.T, buckets string, test func(*testing.T, *world)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // closed connections end after a delay
		network := memnet.New()
		w := newWorld(t, hubtest.StartOn(t, network.Listen("127.0.0.1:0"), network.Listen("127.0.0.2:0")), buckets)
		w.network, w.Via = network, (&http.Transport{DisableCompression: true, DisableKeepAlives: true, DialContext: network.Dial}).RoundTrip
		w.startNode()
		test(t, w)
	})
}

// newWorld returns a world without a node. COMMIT in the path of a request stands for that of acme/tiny.
func newWorld(t *testing.T, hub *hubtest.Hub, buckets string) *world {
	w := &world{World: inproc.NewWorldWithoutS3(t, transport.RoundTrip), hub: hub, buckets: buckets}
	w.commit = hub.Commit("models/acme/tiny", "main", tiny)
	w.Prepare = func(r *http.Request) {
		r.URL.Path, r.URL.RawPath = strings.ReplaceAll(r.URL.Path, "COMMIT", w.commit), strings.ReplaceAll(r.URL.RawPath, "COMMIT", w.commit)
	}
	return w
}

func (w *world) startNode() {
	w.T.Helper()
	log := slog.New(slog.NewTextHandler(&w.Log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	w.Start(nil, run.Options{Load: w.load, Log: log, CheckBuckets: true, Network: w.network})
}

func (w *world) load() (*config.Config, []config.Warning, error) {
	buckets := strings.NewReplacer("HUB", w.hub.URL, "TOKEN", hubtest.Token, "SECRET", secret).Replace(w.buckets)
	cfg, warnings, err := inproc.Parse(fmt.Sprintf(`
node: {name: rook, data_dir: %q}
server: {address: 127.0.0.1, trusted_proxies: [127.0.0.1], drain: 0s}
admin: {address: 127.0.0.1, token: %s}
cache: {memory: 128MiB, disk: 1GiB, freshness: {default: 1h, ignore_origin: true}}
buckets: [%s]`, filepath.Join(w.Dir, "data"), secret, buckets), inproc.NoEnv)
	if err == nil && w.disk > 0 {
		cfg.Cache.DiskBytes = w.disk
	}
	return cfg, warnings, err
}

func (w *world) reload(buckets string) {
	w.T.Helper()
	w.buckets = buckets
	w.Reload()
}

var transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}

func (w *world) head(target string, options ...web.Option) web.Response {
	w.T.Helper()
	return w.Do(http.MethodHead, target, options...)
}

func (w *world) post(target, form string, options ...web.Option) web.Response {
	w.T.Helper()
	return w.Do(http.MethodPost, target, web.Body(form), web.Header("Content-Type", "application/x-www-form-urlencoded"), web.All(options...))
}

// wantRange checks that the body is a range of a file.
func wantRange(r web.Response, f hubtest.File, from, to int64) {
	r.T.Helper()
	want := make([]byte, to-from)
	if _, err := f.Open().ReadAt(want, from); len(want) > 0 && err != nil || r.Text() != string(want) {
		r.T.Errorf("%s: %d other bytes than those from %d to %d (%v)", r.Asked(), len(r.Text()), from, to, err)
	}
}

// pathsIn returns the paths in a list of entries.
func pathsIn(r web.Response) (all []string) {
	r.T.Helper()
	var entries []struct{ Path string }
	testkit.Must(r.T, json.Unmarshal(r.Body, &entries))
	for _, e := range entries {
		all = append(all, e.Path)
	}
	return all
}

// asksHub checks how many requests the Hub and the CDN get during a function, apart from access checks.
func (w *world) asksHub(want int, during func()) {
	w.T.Helper()
	before := len(w.hub.Requests())
	during()
	if got := slices.DeleteFunc(slices.Clone(w.hub.Requests()[before:]), isAccessCheck); len(got) != want {
		w.T.Errorf("the Hub got %d requests, want %d: %.600v", len(got), want, got)
	}
}

// answerAll makes the Hub and the CDN respond to all requests with a status, and with pairs of names and values.
func (w *world) answerAll(status int, fields ...string) {
	w.answer(func(hubtest.Request) bool { return true }, status, "", fields...)
}

// answer makes the Hub and the CDN give one response to some requests.
func (w *world) answer(applies func(hubtest.Request) bool, status int, body string, fields ...string) {
	header := web.Fields(fields...)
	w.hub.Intercept(func(to http.ResponseWriter, r hubtest.Request) bool {
		if !applies(r) || r.IsProbe() {
			return false
		}
		maps.Copy(to.Header(), header)
		to.WriteHeader(status)
		fmt.Fprint(to, body)
		return true
	})
}

func isForCDN(r hubtest.Request) bool { return r.IsForCDN }
func isForHub(r hubtest.Request) bool { return !r.IsForCDN }

// bearer sends the JWT of a client.
func bearer(subject string) web.Option {
	claims := web.Claims{"sub": subject, "exp": time.Now().Add(time.Hour).Unix()}
	return web.Bearer(web.Token(secret, claims))
}

func isAccessCheck(r hubtest.Request) bool { return strings.HasSuffix(r.Target, "/auth-check") }
