package listings

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// testNode records the listings that it gets, and answers every query with one page.
type testNode struct {
	delay    time.Duration // before it reads a request
	s3Delay  time.Duration
	isStuck  bool // s3Delay also applies to its cache
	isBusy   bool
	mu       sync.Mutex
	requests int
	paths    []string // of the requests
	applied  []*object.Listing
	empty    []object.PageID
	client   *Client // serves its requests
}

func (n *testNode) ApplyListing(l *object.Listing) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.applied = append(n.applied, l)
}

func (n *testNode) ListedEmpty(page object.PageID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.empty = append(n.empty, page)
}

func (n *testNode) OpenOwnList(_ context.Context, q object.Query, onlyIfCached bool) (*object.Result, error) {
	if onlyIfCached && !n.isStuck {
		return nil, object.ErrNotHeld
	}
	if n.isBusy {
		return nil, object.ErrBusy
	}
	a := &object.Result{Body: io.NopCloser(strings.NewReader(q.List.Prefix)), Length: int64(len(q.List.Prefix))}
	a.Info.Validated = time.Now().Add(-time.Minute)
	time.Sleep(n.s3Delay)
	return a, nil
}

func (n *testNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	n.requests++
	n.paths = append(n.paths, r.URL.Path)
	client := n.client
	n.mu.Unlock()
	time.Sleep(n.delay)
	mux := http.NewServeMux()
	client.Handle(mux, n)
	mux.ServeHTTP(w, r)
}

func (n *testNode) counts() (requests, applied int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.requests, len(n.applied)
}

// pipeListener accepts connections in memory, which work with the clock of synctest.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error   { close(l); return nil }
func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

const ownerTimeout = 3 * time.Second

// network connects nodes that are named "0", "1" and so on.
type network struct {
	members   []Member
	listeners map[string]pipeListener
	bytes     atomic.Int64 // of all requests and responses
}

func newNetwork(t *testing.T, nodes ...*testNode) *network {
	t.Helper()
	w := &network{listeners: make(map[string]pipeListener)}
	for i, n := range nodes {
		l := make(pipeListener)
		w.members, w.listeners[fmt.Sprintf("%d:80", i)] = append(w.members, Member{Name: fmt.Sprint(i)}), l
		n.client = w.newClient(t, fmt.Sprint(i))
		s := &http.Server{Handler: n, ReadHeaderTimeout: time.Hour}
		go func() { _ = s.Serve(l) }()                         // until Close
		t.Cleanup(func() { time.Sleep(time.Hour); s.Close() }) // the handlers end first
	}
	return w
}

// newClient returns a client of all nodes but self.
func (w *network) newClient(t *testing.T, self string) *Client {
	t.Helper()
	c := NewClient(Options{
		Members: func() []Member {
			return slices.DeleteFunc(slices.Clone(w.members), func(m Member) bool { return m.Name == self })
		},
		Dial: w.dial, Timeout: ownerTimeout, Transferred: func(string, string, string, int64) {},
		Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
	})
	t.Cleanup(c.Close)
	return c
}

func (w *network) dial(_ context.Context, _, address string) (net.Conn, error) {
	if w.listeners[address] == nil {
		return nil, errors.New("no such node")
	}
	near, far := net.Pipe()
	w.listeners[address] <- countingConn{far, &w.bytes}
	return countingConn{near, &w.bytes}, nil
}

// countingConn counts the bytes that it reads.
type countingConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

// connect returns a client of nodes that are named "0", "1" and so on, and its members.
func connect(t *testing.T, nodes ...*testNode) (*Client, []Member) {
	t.Helper()
	w := newNetwork(t, nodes...)
	return w.newClient(t, ""), w.members
}

func listingOf(names int) *object.Listing {
	l := &object.Listing{Bucket: "b", OriginID: 1<<63 | 5, Replica: true, Sent: time.Now().Add(-time.Second)}
	for n := range names {
		l.Entries = append(l.Entries, object.ListEntry{
			Name: fmt.Sprintf("table/day=%d/part-ä.parquet", n), ETag: fmt.Sprintf(`"%032x"`, n), Size: int64(n) << 30,
			LastModified: time.UnixMilli(1_700_000_000_123).UTC(),
		})
	}
	l.Entries = append(l.Entries, object.ListEntry{Name: "only a name", Size: -1})
	return l
}
