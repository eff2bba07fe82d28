package slow

import (
	"context"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/testkit/nodes"
)

// kind is a kind of slow client.
type kind struct {
	name  string
	first string // sent at once
	then  string // sent about each second
	bare  bool   // send no TLS handshake, because first begins one

	isReader bool // read the response slowly
}

const request = " HTTP/1.1\r\nHost: bench\r\n"

// kinds returns the kinds of slow clients for a node with or without TLS.
func kinds(secure bool) []kind {
	all := []kind{
		{name: "headers", first: "GET /" + bucket + "/small-0" + request + "X: ", then: "x"},
		{name: "bodies", first: "GET /" + bucket + "/small-0" + request + "Content-Length: 1000000\r\n\r\n", then: "x"},
		{name: "readers", first: "GET /" + bucket + "/large-0" + request + "\r\n", isReader: true},
		{name: "idle", first: "GET /" + bucket + "/small-0" + request + "\r\n"},
	}
	if secure {
		// They replace the clients with bodies. Those would reconnect with a full handshake each time, and
		// hundreds of handshakes a second would be a flood instead of slow clients.
		all[1] = kind{name: "handshakes", first: "\x16\x03\x01\x40\x00\x01", then: "x", bare: true}
	}
	return all
}

// crowd is the slow clients. Each reconnects about a second after its connection was closed.
type crowd struct {
	address string
	trusted *tls.Config // nil without TLS
	kinds   []kind
	closed  []atomic.Int64 // by kind
	members sync.WaitGroup
	leave   context.CancelFunc
}

// gather starts the slow clients, the same number of each kind. disperse stops them.
func gather(ctx context.Context, address string, trusted *tls.Config, connections int) *crowd {
	c := &crowd{address: address, trusted: trusted, kinds: kinds(trusted != nil)}
	c.closed = make([]atomic.Int64, len(c.kinds))
	ctx, c.leave = context.WithCancel(ctx)
	for n := range connections {
		c.members.Go(func() {
			which := n % len(c.kinds)
			for ctx.Err() == nil {
				c.connect(ctx, n, &c.kinds[which])
				if pause(ctx) { // reconnecting at once would be a flood
					c.closed[which].Add(1)
				}
			}
		})
	}
	return c
}

func (c *crowd) disperse() {
	c.leave()
	c.members.Wait()
}

// receiveBytes is the size of a slow reader's receive buffer, so that the kernel does not read ahead.
const receiveBytes = 4 << 10

// open opens the connection of client n and sends its first bytes. The connection fails at the deadline, unless that is
// zero. It is closed by hangUp, or when ctx ends.
func (c *crowd) open(
	ctx context.Context, n int, k *kind, deadline time.Time,
) (conn net.Conn, hangUp func(), err error) {
	from := net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+n%200))}
	raw, err := (&net.Dialer{LocalAddr: &from, Deadline: deadline}).DialContext(ctx, "tcp", c.address)
	if err != nil {
		return nil, nil, err
	}
	detach := context.AfterFunc(ctx, func() { raw.Close() })
	conn, hangUp = raw, func() { detach(); raw.Close() }
	_ = raw.SetDeadline(deadline) // fails only on a closed connection, and then so does the write
	if c.trusted != nil && !k.bare {
		conn = tls.Client(raw, c.trusted)
	}
	if _, err = io.WriteString(conn, k.first); err != nil {
		hangUp()
		return nil, nil, err
	}
	if k.isReader {
		_ = raw.(*net.TCPConn).SetReadBuffer(receiveBytes) // the client is slow even if this fails
	}
	return conn, hangUp, nil
}

// readSlowly reads about 1 KiB a second, until an error or the end of ctx.
func readSlowly(ctx context.Context, body io.Reader) {
	piece := make([]byte, 1<<10)
	for err := error(nil); err == nil && pause(ctx); {
		_, err = body.Read(piece)
	}
}

// connect runs one slow connection until it is closed. Any error just ends it.
func (c *crowd) connect(ctx context.Context, n int, k *kind) {
	conn, hangUp, err := c.open(ctx, n, k, time.Time{})
	if err != nil {
		return
	}
	defer hangUp()
	if k.isReader {
		readSlowly(ctx, conn)
		return
	}
	open, leave := context.WithCancel(ctx)
	dribbling := make(chan struct{})
	go func() {
		defer close(dribbling)
		for err := error(nil); err == nil && pause(open); {
			_, err = io.WriteString(conn, k.then)
		}
	}()
	defer func() { leave(); hangUp(); <-dribbling }()
	_, _ = io.Copy(io.Discard, conn) // until it is closed
}

// pause waits for about a second, at random, so that the connections do not act at the same time. It
// returns false if the context ends first.
func pause(ctx context.Context) bool {
	return nodes.Pause(ctx, time.Second/2+rand.N(time.Second)) == nil
}
