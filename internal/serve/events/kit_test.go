package events

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/coder/websocket"
	"github.com/golang-jwt/jwt/v5"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/purge"
	"rookery/internal/purge/events"
	"rookery/internal/run/access"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/memnet"
)

const (
	secret   = "0123456789abcdef0123456789abcdef"
	public   = "events: true, anonymous_lists: true"
	jwtRules = "algorithm: HS256, secret: " + secret + ", leeway: 0s"
	tokens   = "events: true, auth: {enabled: true, jwt: {" + jwtRules + "}}"
)

// site is a gateway with both engines on a real socket, real guards and a real feed. Its bucket is "photos".
type site struct {
	t       *testing.T
	url     string
	client  *http.Client
	core    *gatewaytest.Core
	streams *Streams
	feed    *events.Feed
	state   *purge.State
	metrics *metrics.Set
	cfg     atomic.Pointer[config.Config]
	access  lines
	audit   lines
	ahead   atomic.Int64 // of the gateway's clock
}

// setup has what tests vary. The zero value is a plain connection with the default times.
type setup struct {
	tls, http2         bool
	inMemory           bool // for a synctest bubble; net/http serves such connections
	keepAlive, recheck time.Duration
	timeouts           gateway.Timeouts
}

// newSite takes the bucket's keys in YAML's flow style, and further lines of the configuration.
func newSite(t *testing.T, o setup, bucket string, more ...string) *site {
	t.Helper()
	s := &site{t: t, metrics: metrics.NewSet(), state: purge.NewState()}
	s.startFeed()
	s.streams = New(Options{
		Feed: s.feed, Metrics: s.metrics, KeepAlive: o.keepAlive, Recheck: o.recheck,
		HasEvents:  func(name string) bool { b := s.cfg.Load().Bucket(name); return b != nil && b.Events },
		MaxStreams: func() int { return s.cfg.Load().Events.MaxStreams },
	})
	log := audit.New(audit.Options{Outputs: []audit.Output{{Name: "test", To: &s.audit}}})
	t.Cleanup(func() { _ = log.Close() })
	var err error
	s.core, err = gatewaytest.NewCore(gatewaytest.Options{
		Reader: lister{}, Policy: s.policy(bucket, more), Metrics: s.metrics, Timeouts: o.timeouts, Audit: log,
		Now:       func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) },
		AccessLog: slog.New(slog.NewTextHandler(&s.access, nil)),
	})
	testkit.Must(t, err)
	s.listen(o)
	return s
}

func (s *site) startFeed() {
	s.state.Join([16]byte{1})
	s.state.Grant([16]byte{1}, time.Now(), time.Hour)
	s.feed = events.New(events.Options{
		State: s.state, Log: slog.New(slog.DiscardHandler), Metrics: s.metrics,
		Complete: func(context.Context, object.PurgeIndex) error { return nil },
		Disk:     func(context.Context) (events.Disk, error) { return noDisk{}, nil },
	})
	s.feed.Start(s.t.Context(), events.Limits{Keep: time.Hour, DiskBytes: 1 << 30})
	s.t.Cleanup(func() { s.feed.Stop(context.Background()) })
	s.apply(purge.Order{})
}

func (s *site) listen(o setup) {
	server, transport := gateway.ServerOptions{Timeouts: o.timeouts}, &http.Transport{ForceAttemptHTTP2: o.http2}
	var ln net.Listener
	if o.inMemory {
		network := memnet.New()
		ln, transport.DialContext = network.Listen("127.0.0.1:0"), network.Dial
		s.t.Cleanup(transport.CloseIdleConnections)
	} else {
		var err error
		ln, err = net.Listen("tcp", "127.0.0.1:0")
		testkit.Must(s.t, err)
	}
	s.url, s.client = "http://"+ln.Addr().String(), &http.Client{Transport: transport, Timeout: time.Minute}
	if o.tls {
		files := certtest.Write(s.t, s.t.TempDir(), 1, time.Now().Add(time.Hour))
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		testkit.Must(s.t, err)
		server.TLS, transport.TLSClientConfig = &tls.Config{Certificates: []tls.Certificate{pair}}, &tls.Config{RootCAs: files.Pool(s.t)}
		s.url = "https://" + ln.Addr().String()
	}
	front := gateway.NewFront(s.core.Gateway, gateway.NewServer(s.core.Handler(), server), gateway.NewConnections(s.metrics).Listener(ln))
	var serving sync.WaitGroup
	serving.Go(func() { _ = front.Serve() })
	s.t.Cleanup(func() { s.core.EndStreams(); _ = front.Close(); serving.Wait() })
}

func (s *site) policy(bucket string, more []string) serve.Policy {
	s.t.Helper()
	text := "buckets: [{name: photos, s3: {bucket: photos, region: us-east-1, endpoint: 'http://127.0.0.1:1'}, " +
		testkit.Stated(bucket) + "}]\ncache: {ttl: 1h}\n"
	if strings.Contains(bucket, "ip_filter") {
		text += "server: {trusted_proxies: []}\n"
	}
	cfg, _, err := config.Parse("test.yaml", []byte(text+strings.Join(more, "\n")), func(string) (string, bool) { return "", false })
	testkit.Must(s.t, err)
	guards, err := access.New(s.t.Context(), cfg, access.Options{Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet()})
	testkit.Must(s.t, err)
	b := &cfg.Buckets[0]
	r := serve.Route{
		Bucket: b.Name, Guard: guards.Bucket(b.Name).Guard, AnonymousLists: b.AnonymousLists, AuditReads: b.AuditReads,
		MaxRequests: b.MaxConcurrentRequests,
	}
	for _, rule := range b.CORS {
		r.CORS = append(r.CORS, serve.CORSRule(rule))
	}
	for _, hook := range b.Hooks.Request {
		r.Hooks, err = hooks.New(hooks.Options{Request: []hooks.Request{hooks.Request(hook)}})
		testkit.Must(s.t, err)
	}
	if b.Auth.S3.Enabled {
		r.S3Access = &serve.S3Access{Hosts: b.Auth.S3.Hosts}
	}
	if b.Events {
		s.streams.AddTo(&r)
	}
	s.cfg.Store(cfg)
	return serve.Policy{
		Routes: []serve.Route{r}, MaxRequests: cfg.Server.MaxConcurrentRequests, AnswerWithin: cfg.Server.RequestTimeout,
		Addresses: auth.NewAddresses(cfg.Server.IPFilter.Allow, cfg.Server.IPFilter.Block),
	}
}

func (s *site) reload(bucket string, more ...string) {
	s.t.Helper()
	testkit.Must(s.t, s.core.SetPolicy(s.policy(bucket, more)))
}

func (s *site) apply(o purge.Order) {
	after := s.state.PurgeIndex().Applied
	s.state.Pass(after + 1)
	s.feed.Record(&purge.Step{Council: [16]byte{1}, After: after, Number: after + 1, Time: time.Now(), Orders: []purge.Order{o}})
}

// change records a change of each key.
func (s *site) change(cause purge.Cause, keys ...string) {
	var o purge.Order
	for _, key := range keys {
		o.Scopes = append(o.Scopes, purge.Scope{Kind: purge.Object, Bucket: "photos", Name: key})
		o.Details = append(o.Details, purge.Details{Cause: cause, HasSize: true, Size: 5, ETag: "abc", Version: "hidden"})
	}
	s.apply(o)
}

// metric reports whether a line is among the metrics.
func (s *site) metric(line string) bool {
	var text bytes.Buffer
	s.metrics.WritePrometheus(&text)
	return strings.Contains("\n"+text.String(), "\n"+line+"\n")
}

// The transports.
const (
	overSSE    = "SSE"
	overSocket = "WebSocket"
	overMinIO  = "MinIO"
)

// watcher is a client of a stream.
type watcher struct {
	*http.Response
	t      *testing.T
	socket *websocket.Conn
	body   *bufio.Reader
	id     string // the last id field of Server-Sent Events
}

// open requests a stream. header has names and values in turn.
func (s *site) open(transport, query string, header ...string) *watcher {
	s.t.Helper()
	req, err := http.NewRequest(http.MethodGet, s.url+"/photos?"+query, nil)
	testkit.Must(s.t, err)
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	return s.send(transport, req)
}

func (s *site) send(transport string, req *http.Request) *watcher {
	s.t.Helper()
	w := &watcher{t: s.t}
	var err error
	if transport == overSocket {
		options := &websocket.DialOptions{HTTPClient: s.client, HTTPHeader: req.Header}
		w.socket, w.Response, err = websocket.Dial(s.t.Context(), req.URL.String(), options)
		if err == nil {
			s.t.Cleanup(w.close)
		} else if w.Response == nil {
			s.t.Fatal(err)
		}
		return w
	}
	if transport == overSSE {
		req.Header.Set("Accept", "text/event-stream")
	}
	w.Response, err = s.client.Do(req)
	testkit.Must(s.t, err)
	w.body = bufio.NewReader(w.Body)
	s.t.Cleanup(w.close)
	return w
}

func (w *watcher) close() {
	if w.socket != nil {
		_ = w.socket.CloseNow()
	} else {
		_ = w.Body.Close()
	}
}

// read returns the JSON of the next message.
func (w *watcher) read() ([]byte, error) {
	if w.socket != nil {
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		defer cancel()
		_, text, err := w.socket.Read(ctx)
		return text, err
	}
	if w.body == nil {
		w.t.Fatalf("status %d", w.StatusCode)
	}
	for {
		line, err := w.body.ReadString('\n')
		if id, ok := strings.CutPrefix(line, "id: "); ok {
			w.id = strings.TrimSpace(id)
		}
		if line = strings.TrimPrefix(line, "data: "); err != nil || strings.HasPrefix(line, "{") {
			return []byte(line), err
		}
	}
}

func (w *watcher) next() (m Message) {
	w.t.Helper()
	text, err := w.read()
	if err != nil {
		w.t.Fatalf("status %d, %q: %v", w.StatusCode, text, err)
	}
	testkit.Must(w.t, json.Unmarshal(text, &m))
	if w.socket == nil && string(m.ID) != w.id || bytes.Contains(text, []byte("hidden")) {
		w.t.Fatalf("the message with the id %q is %s", w.id, text)
	}
	return m
}

// expect reads events, each given as its type and key.
func (w *watcher) expect(want ...string) (last Message) {
	w.t.Helper()
	for _, event := range want {
		for last = w.next(); last.Type == TypeCursor; {
			last = w.next()
		}
		got := string(last.Type)
		if last.Key != nil {
			got += " " + *last.Key
		}
		if got != event {
			w.t.Fatalf("got %q, want %q", got, event)
		}
	}
	return last
}

// expectEnd fails if an event comes before the end, or if a WebSocket is closed with another code.
func (w *watcher) expectEnd(code websocket.StatusCode) {
	w.t.Helper()
	for {
		text, err := w.read()
		switch {
		case err == nil && bytes.Contains(text, []byte(`"cursor"`)):
		case w.socket != nil && websocket.CloseStatus(err) == code, w.socket == nil && err == io.EOF:
			return
		default:
			w.t.Fatalf("got %q and %v, want the end", text, err)
		}
	}
}

func token(t *testing.T, subject string, expires time.Time) string {
	claims := jwt.MapClaims{"sub": subject, "exp": expires.Unix()}
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	testkit.Must(t, err)
	return text
}

// lister answers each list with the same document.
type lister struct{ serve.Reader }

func (lister) Query(context.Context, object.Query, *object.CacheControl) (*object.Result, error) {
	return &object.Result{Body: io.NopCloser(strings.NewReader("<List/>")), Length: 7}, nil
}

// noDisk stores nothing. The tests' events stay in the journal's memory.
type noDisk struct{}

func (noDisk) Get([]byte) ([]byte, error)                       { return nil, nil }
func (noDisk) Scan(_, _ []byte, _ func(_, _ []byte) bool) error { return nil }
func (noDisk) Write(_, _ [][2][]byte) error                     { return nil }

// lines is a log.
type lines struct {
	mu   sync.Mutex
	text []byte
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, p...)
	return len(p), nil
}

func (l *lines) Close() error { return nil }

func (l *lines) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Count(l.text, []byte(text))
}
