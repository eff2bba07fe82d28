// Package listings sends the results of S3 list requests between nodes, over their HTTP connections. Before a client
// gets a list, the package announces the list's entries to all nodes. The package also reads each cached page of a list
// from the node that owns the page. Nodes keep the entries of recent pages, so an unchanged page is announced by its
// digest alone. Package node decides what the entries mean for the cache, and which pages clients may get.
//
// A node keeps recent listing pages for digests, up to 2 MiB each and 4 MiB in all, beside cache.memory. A page for
// another node is late after 250 ms, fails after 10 s, and is dropped if 8 MiB are waiting. At most 128 changes that
// bypass an exclusive bucket are counted in 20 s.
package listings

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

// Member identifies another node. If Since changes, the client drops its state of the node.
type Member struct {
	Name  string
	Since time.Time // when the node entered its current state
}

// Options are the arguments of NewClient. All are required.
type Options struct {
	// Members returns the other nodes that have not failed.
	Members func() []Member
	// Dial opens a connection to the node whose name is the host in address.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Timeout is how long the owner of a page may take to accept a request for the page. If the owner does not respond
	// in time, it gets no requests for pages during the following Timeout.
	Timeout time.Duration
	// Transferred is called with the size of each message that is sent to a node, and of each page that is received
	// from a node. prefix is that of the list.
	Transferred func(node, bucket, prefix string, bytes int64)
	Log         *slog.Logger
	Metrics     *metrics.Set
}

// Client sends requests about lists to other nodes. After Handle has been called, it also serves their requests. Safe
// for concurrent use.
type Client struct {
	members     func() []Member
	transport   *http.Transport
	timeout     time.Duration
	transferred func(node, bucket, prefix string, bytes int64)
	log         *slog.Logger
	count       messageCounters
	recent      recentPages

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	work   sync.WaitGroup

	mu          sync.Mutex
	peers       map[Member]*peer
	empty       []byte // the next batch of pages without objects
	awaitsEmpty bool   // a goroutine waits to send that batch
}

// peer is the state of the requests to one member.
type peer struct {
	name   string
	slots  chan struct{} // a semaphore that limits how many messages are sent at once
	queued atomic.Int64  // total size of the messages that are being sent or are waiting to be sent

	silentUntil atomic.Pointer[time.Time] // after a failure, the node is not asked for pages until this time
}

// NewClient returns a client, which the caller closes.
func NewClient(o Options) *Client {
	c := &Client{
		members: o.Members, timeout: o.Timeout, transferred: o.Transferred,
		log: o.Log, count: newMessageCounters(o.Metrics),
		transport: &http.Transport{
			DialContext: o.Dial, IdleConnTimeout: time.Minute,
			MaxIdleConnsPerHost: maxSending, DisableCompression: true,
		},
	}
	o.Metrics.NewGauge("rookery_list_recent_bytes", func() float64 { return float64(c.recent.memory()) })
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Close abandons the messages that are not delivered yet.
func (c *Client) Close() {
	// startDeliveries checks c.ctx and starts its goroutines while it holds mu. Cancelling under mu therefore ensures
	// that no goroutine starts after the cancellation.
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.work.Wait()
	c.transport.CloseIdleConnections()
}

// currentPeers returns the state of each member, and drops the state of former members. The caller holds mu.
func (c *Client) currentPeers() map[Member]*peer {
	members := c.members()
	peers := make(map[Member]*peer, len(members))
	for _, m := range members {
		if peers[m] = c.peers[m]; peers[m] == nil {
			peers[m] = &peer{name: m.Name, slots: make(chan struct{}, maxSending)}
		}
	}
	c.peers = peers
	return peers
}

// peer returns the state of a member, or nil.
func (c *Client) peer(name string) *peer {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.currentPeers() {
		if p.name == name {
			return p
		}
	}
	return nil
}

// post sends a POST request whose body is the concatenation of parts. If the status is 200, it returns the response,
// and the caller closes its body. Any other status is an error.
func (c *Client) post(
	ctx context.Context, p *peer, path string, header http.Header, parts ...[]byte,
) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+p.name+path, nil)
	if err != nil {
		return nil, err
	}
	request.GetBody = func() (io.ReadCloser, error) {
		readers := make([]io.Reader, len(parts))
		for i, part := range parts {
			readers[i] = bytes.NewReader(part)
		}
		return io.NopCloser(io.MultiReader(readers...)), nil
	}
	request.Body, _ = request.GetBody() // the function above never returns an error
	for _, part := range parts {
		request.ContentLength += int64(len(part))
	}
	maps.Copy(request.Header, header)
	request.Header["Idempotency-Key"] = nil // lets net/http repeat the request if an idle connection was closed
	response, err := c.transport.RoundTrip(request)
	if err != nil || response.StatusCode == http.StatusOK {
		return response, err
	}
	defer response.Body.Close()
	// Ignore a read error, because the status is enough. Reading the body also lets net/http reuse the connection.
	reason, _ := io.ReadAll(io.LimitReader(response.Body, 200))
	if response.StatusCode == statusUnknownDigest {
		return nil, errUnknownDigest
	}
	return nil, fmt.Errorf("%s: %s", response.Status, reason)
}
