package regions

import (
	"context"
	"net"
	"sync"
	"time"

	"rookery/internal/e2e/nodes"
)

const (
	// initialWindow is what a TCP connection sends before the first acknowledgement: ten segments.
	// Each acknowledged byte allows one more, up to maxWindow.
	initialWindow = 14_600
	maxWindow     = 4 << 20
	// idleReset is the idle time after which Linux begins with the initial window again, beside two
	// round trips.
	idleReset = 200 * time.Millisecond
	pieceSize = 16 << 10
)

// link is the way to a region: a TCP proxy with a delay, a bandwidth and TCP's slow start.
type link struct {
	address, to string
	running     sync.WaitGroup

	mu       sync.Mutex
	listener net.Listener // nil while the region is stopped
	open     map[net.Conn]struct{}
	rtt      time.Duration
	rate     float64       // bytes a second, of all connections
	free     time.Time     // when the line has sent all that it got
	works    chan struct{} // closed unless the region hangs
}

func newLink(to string, rtt time.Duration, rate float64) (*link, error) {
	l := &link{
		to: to, rtt: rtt, rate: rate, address: "127.0.0.1:0",
		open: map[net.Conn]struct{}{}, works: make(chan struct{}),
	}
	close(l.works)
	return l, l.start()
}

// start accepts connections. After stop, it does so at the same address.
func (l *link) start() error {
	listener, err := net.Listen("tcp", l.address)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listener, l.address = listener, listener.Addr().String()
	l.running.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return // closed
			}
			l.running.Go(func() { l.join(in) })
		}
	})
	return nil
}

// stop refuses connections and cuts those that are open.
func (l *link) stop() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.listener == nil {
		return nil
	}
	err := l.listener.Close()
	l.listener = nil
	for c := range l.open {
		_ = c.Close() // fails if the other side has ended it
	}
	clear(l.open)
	return err
}

// hang holds back all bytes, or lets them go on.
func (l *link) hang(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if on {
		l.works = make(chan struct{})
	} else {
		close(l.works)
	}
}

// slow multiplies the delay, and divides the bandwidth.
func (l *link) slow(factor float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rtt, l.rate = time.Duration(float64(l.rtt)*factor), l.rate/factor
}

// join relays one connection until either side ends it.
func (l *link) join(in net.Conn) {
	out, err := net.Dial("tcp", l.to)
	if err != nil {
		_ = in.Close()
		return
	}
	l.mu.Lock()
	l.open[in], l.open[out] = struct{}{}, struct{}{}
	connected := time.Now().Add(l.rtt) // the handshake takes a round trip
	l.mu.Unlock()
	var both sync.WaitGroup
	both.Go(func() { l.pass(out, in, connected) })
	both.Go(func() { l.pass(in, out, connected) })
	both.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, in)
	delete(l.open, out)
}

// piece is a part of a stream that arrives at some time.
type piece struct {
	bytes   []byte
	arrives time.Time
}

// pass sends the bytes of one direction.
func (l *link) pass(to, from net.Conn, connected time.Time) {
	line := make(chan piece, 2*maxWindow/pieceSize)
	var arriving sync.WaitGroup
	arriving.Go(func() { l.deliver(to, line) })
	var w window
	for {
		p := piece{bytes: make([]byte, pieceSize)}
		n, err := from.Read(p.bytes)
		if err != nil {
			break
		}
		p.bytes = p.bytes[:n]
		l.mu.Lock()
		rtt := l.rtt
		l.mu.Unlock()
		w.admit(n, rtt)
		p.arrives = l.transmit(n, connected)
		line <- p
	}
	close(line)
	arriving.Wait()
	_, _ = to.Close(), from.Close()
}

// transmit returns when n bytes arrive that are sent now.
func (l *link) transmit(n int, connected time.Time) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(time.Duration(float64(n) / l.rate * float64(time.Second)))
	if l.free.Before(connected) {
		return connected.Add(l.rtt / 2)
	}
	return l.free.Add(l.rtt / 2)
}

// deliver writes the pieces when they arrive.
func (l *link) deliver(to net.Conn, line <-chan piece) {
	for p := range line {
		wait(time.Until(p.arrives))
		l.mu.Lock()
		works := l.works
		l.mu.Unlock()
		<-works
		_, _ = to.Write(p.bytes) // fails when the connection was cut, and so does the next Read
	}
}

// window is the congestion window of one direction of a connection.
type window struct {
	size, sent int // bytes; sent are not acknowledged
	acks       []ack
	last       time.Time
}

type ack struct {
	at    time.Time
	bytes int
}

// admit waits until n bytes may be sent.
func (w *window) admit(n int, rtt time.Duration) {
	for len(w.acks) > 0 && (!w.acks[0].at.After(time.Now()) || w.sent+n > w.size) {
		wait(time.Until(w.acks[0].at))
		w.sent, w.size = w.sent-w.acks[0].bytes, min(maxWindow, w.size+w.acks[0].bytes)
		w.acks = w.acks[1:]
	}
	if w.size == 0 || len(w.acks) == 0 && time.Since(w.last) > max(idleReset, 2*rtt) {
		w.size = initialWindow
	}
	w.last = time.Now()
	w.acks, w.sent = append(w.acks, ack{w.last.Add(rtt), n}), w.sent+n
}

func wait(d time.Duration) { _ = nodes.Pause(context.Background(), d) } // which does not end
