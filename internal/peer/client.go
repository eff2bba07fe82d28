package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/bufferpool"
	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/obs/trace"
	"rookery/internal/peer/slowpeers"
)

// ClientOptions configure a Client. Self, Identity and Resolve must be set.
type ClientOptions struct {
	Self        string // this node's name
	Identity    *Identity
	Fingerprint string          // the ring's fixed parameters; two nodes must agree on them to read from each other
	CouncilID   func() [16]byte // see ServerOptions.CouncilID
	// Resolve returns the address ("host:port") of a node's peer listener, or false if the
	// node is unknown. It must not block.
	Resolve func(node string) (addr string, ok bool)

	ConnectTimeout time.Duration // time limit for opening a TCP connection; 0: 250 ms
	// FirstByte limits how long another node may send nothing during a handshake, before its response, or within its
	// response. A node that is waiting for S3 sends keep-alive frames. The default is 3 s, or twelve keep-alive
	// intervals, because a node under full load may send several keep-alives late.
	FirstByte      time.Duration
	StallTimeout   time.Duration // time limit for sending a request; 0: 30 s
	IdleTimeout    time.Duration // how long an unused connection is kept; 0: 1 min
	MaxIdlePerNode int           // how many unused connections are kept; 0: 64

	// ClearBodies asks other nodes to send the bytes of objects unencrypted, outside of TLS. The option is meant for a
	// network that is already encrypted, and takes effect only if both nodes have set it.
	ClearBodies bool
	// UncheckedAbove is the object size in bytes above which other nodes may send a body without CRCs. They do so only
	// if the request has Relayed set (this node forwards the body) and the bytes are sent outside of TLS. This node
	// must not cache unverified bytes, so the value must be at least the size of the largest object that this node may
	// cache while forwarding it. 0 means that CRCs are never omitted.
	UncheckedAbove int64
	BufferBytes    int64 // limits the memory of the large buffers that slow readers hold; 0: no limit
	// Received is called after each response with a body, with the number of bytes that arrived. Received must be safe
	// for concurrent use and must not block. It may be nil.
	Received func(node string, key object.Key, bytes int64)
	// Speeds receives the measured speeds of the other nodes. If it is nil, nothing is measured and PassesOver is not
	// called.
	Speeds *slowpeers.Detector
	// PassesOver reports whether a read should skip a node because the node is too slow. If so, the read fails with
	// ErrSlow. A body that is already being received fails too, provided that another node can send the rest. isForCopy
	// is true if the read asks only for data that the node has already cached. Such reads go to a former owner of the
	// object, or to this node's parent in a tree of nodes that pass the object on to each other. PassesOver must be
	// safe for concurrent use and must not block.
	PassesOver func(node, bucket string, isForCopy bool) bool

	Now     func() time.Time // nil: time.Now
	Log     *slog.Logger     // nil: none
	Metrics *metrics.Set     // must not be shared with another Client; nil: the client creates its own set
	// Dial opens a connection, or returns os.ErrDeadlineExceeded after timeout. If Dial is nil, the client uses TCP
	// with keep-alive.
	Dial func(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error)
}

// Client reads from other nodes. It is safe for concurrent use.
type Client struct {
	opts     ClientOptions
	pool     *pool
	refusals *refusals
	liveness *liveness
	buffers  *bufferpool.Pool
	pipes    *pipePool
	batchers sync.Map    // maps a node's name to its *batcher
	pings    chan string // the nodes whose round trips are to be measured
	// blockReaders is the number of responses in progress that may contain frames of type frameBlocks. After a corrupt
	// block, new requests do not accept such frames until the time blocksAgain, which is in Unix nanoseconds.
	blockReaders atomic.Int64
	blocksAgain  atomic.Int64

	counters *counters
	dials    *metrics.Counter
	reused   *metrics.Counter
	retried  *metrics.Counter
	batched  *metrics.Counter

	closing context.CancelFunc
	done    sync.WaitGroup
}

// errSilence means that a connection was closed or got stuck before any byte of the response.
var errSilence = errors.New("connection lost before the answer")

// NewClient returns a client, which the caller must close. It opens connections only when
// needed.
func NewClient(o ClientOptions) *Client {
	o.ConnectTimeout = cmp.Or(o.ConnectTimeout, 250*time.Millisecond)
	o.FirstByte = cmp.Or(o.FirstByte, 3*time.Second)
	o.StallTimeout = cmp.Or(o.StallTimeout, 30*time.Second)
	o.IdleTimeout = cmp.Or(o.IdleTimeout, time.Minute)
	o.MaxIdlePerNode = cmp.Or(o.MaxIdlePerNode, 64)
	o.CouncilID = orNone(o.CouncilID)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Metrics = privateSet(o.Metrics)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Dial == nil {
		o.Dial = dialTCP
	}
	c := &Client{
		opts:     o,
		pings:    make(chan string, maxPings),
		refusals: newRefusals(o.Now, o.Log),
		buffers:  newBuffers(0, "client", o.Metrics),
		liveness: newLiveness(o.Now, o.Log, o.Metrics),
		dials:    o.Metrics.NewCounter("rookery_peer_dials_total"),
		reused:   o.Metrics.NewCounter("rookery_peer_reused_connections_total"),
		retried:  o.Metrics.NewCounter("rookery_peer_retried_requests_total"),
		batched:  o.Metrics.NewCounter("rookery_peer_batched_hits_total"),
	}
	c.pipes = newPipePool(c.buffers, o.BufferBytes)
	c.pool = newPool(o.MaxIdlePerNode, o.IdleTimeout, c.fits)
	c.counters = newCounters(o.Metrics, "client", func() float64 { return float64(c.pool.size()) })
	ctx, cancel := context.WithCancel(context.Background())
	c.closing = cancel
	c.done.Go(func() { c.sweep(ctx) })
	c.done.Go(func() { c.sendPings(ctx) })
	return c
}

// Close closes all connections, including those in use, and waits for the client's goroutines. Later requests fail with
// object.ErrUnreachable.
func (c *Client) Close() error {
	c.closing()
	c.pool.close()
	c.pipes.close()
	c.done.Wait()
	return nil
}

// fits reports whether a pooled connection may still be used. It may if this node still belongs to the same council as
// when the connection was opened, and still trusts the other node's certificate.
func (c *Client) fits(conn *conn) bool {
	if conn.council != c.opts.CouncilID() {
		return false
	}
	latest := c.opts.Identity.latest()
	if latest == conn.credentials {
		return true
	}
	conn.credentials = latest
	return c.opts.Identity.trusts(latest, conn.Conn.(*tls.Conn).ConnectionState(), x509.ExtKeyUsageServerAuth)
}

// Do has a node perform an operation. ctx applies to the whole response. When ctx ends, Do returns its error within
// twice promptTime, and a Read of the body that needs the connection returns the error at once. The caller closes the
// Body. If the response has all bytes of a small object, or the request is HeadOnly, Do may return the request's Lent
// instead of allocating a result.
//
// Errors of package object, including *object.OriginError and *object.DeriveError, are returned as the node sent them.
// Do or a Read of the body returns object.ErrUnreachable if the node gave no usable response, so that the remaining
// bytes must come from elsewhere. The possible causes are a failed connection, a refusal, a timeout, a malformed frame,
// or an internal error that the other node has logged.
func (c *Client) Do(ctx context.Context, node string, op peerop.Operation) (*object.Result, error) {
	c.counters.requests.Inc()
	ctx, traced := trace.Begin(ctx, trace.Peer, "ask a node")
	traced.Text(trace.Node, node)
	result, err := c.openMeasured(ctx, node, callOf(op))
	if _, isS3s := errors.AsType[*object.OriginError](err); isS3s {
		traced.CountAs(trace.S3)
	}
	traced.End(err)
	if err != nil {
		c.counters.fail(err)
		return nil, fmt.Errorf("peer %s: %w", node, err)
	}
	return result, nil
}

// open sends a request, in a batch or separately. It sends no requests to a node that has stopped responding, except
// for an occasional probe.
func (c *Client) open(ctx context.Context, node string, req call) (*object.Result, error) {
	if err := ctx.Err(); err != nil {
		return nil, unreachable(ctx, err)
	}
	probe, err := c.liveness.admit(node)
	if err != nil {
		return nil, err
	}
	if probe {
		defer c.liveness.probed(node)
	} else if isForBatch(ctx, req) {
		q := c.batcherOf(node)
		defer q.leave()
		b, index := q.enter(req.ReadRequest)
		if result := c.openInBatch(node, q, b, index); result != nil {
			return result, nil
		}
	}
	return c.openAlone(ctx, node, req, probe)
}

// openAlone sends a request by itself, without a batch, on a pooled connection if there is one. It retries on a new
// connection if the other node had closed the pooled connection, or if that connection is stuck (see shouldResend).
func (c *Client) openAlone(ctx context.Context, node string, req call, probe bool) (*object.Result, error) {
	for tries := 1; ; tries++ {
		conn, err := c.pool.get(ctx, node, tries > 1, isUrgent(req.ReadRequest))
		reused := conn != nil
		if err == nil && !reused {
			conn, err = c.connect(ctx, node, dialsFor(req.ReadRequest, probe))
			c.pool.dialed(node)
		}
		if err != nil {
			return nil, unreachable(ctx, err)
		}
		if reused {
			c.reused.Inc()
		}
		// Only the first attempt gives up early on a connection that seems stuck. Later attempts keep waiting, because
		// the node may merely be busy.
		result, err := c.exchange(ctx, conn, req, reused && tries == 1)
		if err == nil {
			result.Owner = node
		}
		if !reused || tries == maxTries || !errors.Is(err, errSilence) {
			return result, err
		}
		c.retried.Inc()
	}
}

// maxTries limits how often a request is sent when pooled connections turn out to be closed or stuck. Two attempts are
// not enough. The second attempt asks the pool for a new connection, but under load it may get one that another request
// has just released, and the other node may have closed that connection too.
const maxTries = 3

// exchange sends a request and reads the head of the response. If the response has a body, the body takes over the
// connection. Otherwise exchange returns the connection to the pool or closes it.
func (c *Client) exchange(ctx context.Context, conn *conn, req call, mayResend bool) (*object.Result, error) {
	b := c.startPrompt(ctx, conn)
	b.mayResend = mayResend
	h, err := c.roundTrip(ctx, b, req)
	if err != nil {
		b.finish(false)
		c.refuseBlocks(b)
		return nil, unreachable(ctx, err)
	}
	if h.err == nil && h.length > 0 {
		return b.result(&h, req.ReadRequest), nil
	}
	b.finish(true)
	c.refuseBlocks(b)
	if h.err != nil {
		return nil, h.err
	}
	return h.newResult(req.ReadRequest, false), nil
}

// roundTrip sends a request and returns the head, checked against the request.
func (c *Client) roundTrip(ctx context.Context, b *body, req call) (head, error) {
	r := request{
		read: req.ReadRequest, flags: req.flags, blocks: c.acceptBlocks(b),
		client: payerOf(ctx), observed: observedBy(ctx),
	}
	if b.conn.unchecked && req.Relayed {
		r.uncheckedAbove = c.opts.UncheckedAbove
	}
	if deadline, ok := ctx.Deadline(); ok {
		r.budget = max(time.Millisecond, time.Until(deadline))
	}
	if err := c.sendRequest(b, r); err != nil {
		return head{}, err
	}
	t, length, err := b.header(time.Time{})
	// conn.link holds the request back, and normally writes it at the start of the next read from the socket. If the
	// response's header was already buffered, no such read happens. So always flush the link here.
	b.conn.link.flush()
	if err != nil {
		return head{}, silence(err)
	}
	buf := c.buffers.Large()
	defer c.buffers.Put(buf)
	payload, err := b.payload(frameHead, t, length, buf, time.Time{})
	if err != nil {
		return head{}, err
	}
	h, err := decodeHead(payload, r.timed)
	if err == nil && h.err == nil && !h.fits(req.ReadRequest) {
		err = fmt.Errorf("%w: the head does not match the request", errFrame)
	}
	if r.timed {
		h.addTo(trace.TimesOf(ctx))
	}
	return h, err
}

// sendRequest sends a request. A short request is only buffered here: conn.link writes it when the client starts to
// read the response.
func (c *Client) sendRequest(b *body, r request) error {
	buf := c.buffers.Large()
	defer c.buffers.Put(buf)
	frame, err := appendRequest(beginFrame(buf[:0], frameRequest), r)
	if err != nil {
		return err
	}
	if frame = endFrame(frame, 0); b.conn.link.hold(len(frame)) {
		_, err = b.conn.Write(frame)
	} else {
		b.watch()
		err = b.conn.send(frame, c.opts.StallTimeout)
	}
	if err != nil {
		return silence(err)
	}
	return nil
}

// silence wraps err in errSilence if the connection was closed or got stuck before any byte of the response. It does
// not wrap a timeout, which means that the node is reachable but slow.
func silence(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	return fmt.Errorf("%w: %w", errSilence, err)
}

// unreachable returns ctx's error if ctx has ended, and otherwise wraps err in
// object.ErrUnreachable.
func unreachable(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	if errors.Is(err, object.ErrUnreachable) {
		return err
	}
	return fmt.Errorf("%w: %w", object.ErrUnreachable, err)
}

// sweep closes connections that are idle for too long, until the client is closed.
func (c *Client) sweep(ctx context.Context) {
	for pause.For(ctx, c.opts.IdleTimeout/2) == nil {
		c.pool.sweep(c.opts.Now())
	}
}
