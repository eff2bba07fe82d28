package wire

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// burst is the number of packets that a link reads before it delivers those that are due.
	burst = 64
	// idleWait is how long an idle link takes to notice that it was closed.
	idleWait = 50 * time.Millisecond
)

// link carries packets between a device and a line. Servers listen at near, and clients reach them at far.
type link struct {
	near, far string
	device    device
	stop      context.CancelFunc
	done      chan error // the result of carry

	mu    sync.Mutex
	line  *line
	spare []packet // buffers of maxPacket bytes; only carry uses them
}

// openLink adds a link to this process's network namespace. The number, below 65,536, determines its addresses. The
// caller closes it.
func openLink(ctx context.Context, number int, p path) (*link, error) {
	network := fmt.Sprintf("10.%d.%d.", number>>8, number&255)
	l := &link{near: network + "1", far: network + "2", line: newLine(p), done: make(chan error, 1)}
	var err error
	if l.device, err = openDevice(ctx, fmt.Sprint("wire", number), l.near+"/24", p.mtu); err != nil {
		return nil, err
	}
	ctx, l.stop = context.WithCancel(ctx)
	go func() { l.done <- l.carry(ctx) }()
	return l, nil
}

func (l *link) close() error {
	l.stop()
	return errors.Join(<-l.done, l.device.close())
}

// seed restarts the losses, as line.seed does.
func (l *link) seed(seed, round uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.line.seed(seed, round)
}

// carried returns the bytes that have crossed the link.
func (l *link) carried() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.line.carried
}

func (l *link) carry(ctx context.Context) error {
	for ctx.Err() == nil {
		l.mu.Lock()
		wait := l.line.untilNext(time.Now(), idleWait)
		l.mu.Unlock()
		if err := errors.Join(l.device.await(wait), l.collect(), l.deliver()); err != nil {
			return fmt.Errorf("carry packets for %s: %w", l.far, err)
		}
	}
	return nil
}

// collect passes the packets that the kernel has sent to the line.
func (l *link) collect() error {
	for range burst {
		if len(l.spare) == 0 {
			l.spare = append(l.spare, make(packet, maxPacket))
		}
		buffer := l.spare[len(l.spare)-1]
		n, err := l.device.read(buffer)
		if n == 0 {
			return err
		}
		p := buffer[:n]
		if n < maxPacket/4 { // thousands of acknowledgements must not hold a whole buffer each
			p = append(packet(nil), p...)
		} else {
			l.spare = l.spare[:len(l.spare)-1]
		}
		l.mu.Lock()
		l.line.send(p, time.Now())
		l.mu.Unlock()
	}
	return nil
}

// deliver passes the packets that are due to the kernel.
func (l *link) deliver() error {
	for now := time.Now(); ; {
		l.mu.Lock()
		p := l.line.receive(now)
		l.mu.Unlock()
		if p == nil {
			return nil
		}
		if err := l.device.write(p); err != nil {
			return err
		}
		if cap(p) == maxPacket {
			l.spare = append(l.spare, p[:maxPacket])
		}
	}
}
