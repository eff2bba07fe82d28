package simkit

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/pause"
	"rookery/internal/purge/council"
)

// Council connects the members of the real council, and stands in for gossip. It is safe for concurrent use.
type Council struct {
	network *Network

	mu      sync.Mutex
	seats   []seat // sorted by name
	changed chan struct{}
}

// seat is a machine's place in the council.
type seat struct {
	machine *Machine
	member  council.Member   // as gossip would report it
	open    *council.Council // of the machine's newest process
	arrived time.Time        // when its first process started
	// goneAt is when gossip reports that the machine is gone for good. It is zero while the machine stays.
	goneAt time.Time
}

// NewCouncil returns a council without members.
func NewCouncil(n *Network) *Council {
	return &Council{network: n, changed: make(chan struct{})}
}

// Open starts the member of a machine's next process. It sets the options for the name, the disk, the clock, gossip
// and the network. The caller then boots the machine, and closes the member in the end.
func (c *Council) Open(m *Machine, o council.Options) (*council.Council, error) {
	c.update(m, func(s *seat) { s.member.Name, s.member.PeerAddress, s.member.NoVote = m.Name, m.Name, o.NoVote })
	o.Name, o.Disk, o.Now = m.Name, m.Disk.council, m.Now
	o.Log, o.Metrics = slog.New(slog.DiscardHandler), metrics.NewSet()
	o.Directory = func() []council.Member { return c.directory(m) }
	o.Dial = func(ctx context.Context, _, address string) (net.Conn, error) { return c.dial(ctx, m, address) }
	o.Changed = func() <-chan struct{} {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.changed
	}
	o.Announce = func(id [16]byte, raftID string) {
		c.update(m, func(s *seat) {
			s.member.Council, s.member.RaftID = id, raftID
			c.notify()
		})
	}
	own, err := council.Open(o)
	c.update(m, func(s *seat) { s.open = own })
	return own, err
}

// Drain makes gossip report that a machine leaves for good.
func (c *Council) Drain(m *Machine) {
	c.update(m, func(s *seat) {
		s.member.Draining, s.goneAt = true, time.Now()
		c.notify()
	})
}

// FailAfter makes gossip report a machine as running until the delay has passed, and as failed from then on.
func (c *Council) FailAfter(m *Machine, delay time.Duration) {
	c.update(m, func(s *seat) { s.goneAt = time.Now().Add(delay) })
	time.AfterFunc(delay, func() { c.update(m, func(*seat) { c.notify() }) })
}

// notify tells the members that the directory has changed. The caller holds mu.
func (c *Council) notify() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// update changes a machine's seat while it holds mu.
func (c *Council) update(m *Machine, change func(*seat)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, isKnown := c.find(m.Name)
	if !isKnown {
		c.seats = slices.Insert(c.seats, at, seat{machine: m, arrived: time.Now()})
	}
	change(&c.seats[at])
}

// find returns the position of a machine's seat, and whether it has one. The caller holds mu.
func (c *Council) find(name string) (int, bool) {
	return slices.BinarySearchFunc(c.seats, name, func(s seat, name string) int {
		return cmp.Compare(s.machine.Name, name)
	})
}

func (c *Council) seatOf(name string) seat {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, _ := c.find(name) // members learn only the names of seats
	return c.seats[at]
}

// directory returns the members that gossip would report to a machine. It reflects crashes and partitions at once,
// except after FailAfter. It omits the machines that were gone for good before this one arrived.
func (c *Council) directory(own *Machine) []council.Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]council.Member, 0, len(c.seats))
	at, _ := c.find(own.Name)
	now, arrived := time.Now(), c.seats[at].arrived
	for _, s := range c.seats {
		switch {
		case s.member.RaftID == "", !s.goneAt.IsZero() && s.goneAt.Before(arrived):
			continue
		case s.machine == own, s.member.Draining:
		case s.goneAt.IsZero():
			s.member.Failed = !c.network.Sees(own, s.machine)
		default:
			s.member.Failed = !now.Before(s.goneAt)
		}
		all = append(all, s.member)
	}
	return all
}

// dial connects two members.
func (c *Council) dial(ctx context.Context, from *Machine, name string) (net.Conn, error) {
	to := c.seatOf(name).machine
	waiting, cancel := context.WithTimeout(ctx, Unanswered)
	defer cancel()
	if err := c.network.Travel(waiting, from, to); err != nil {
		<-waiting.Done()
		return nil, Lost(ctx)
	}
	w := &wire{network: c.network, a: from, b: to, lives: [2]int64{from.life.Load(), to.life.Load()}}
	if w.lives[1] == 0 {
		return nil, ErrLost
	}
	here, there := net.Pipe()
	go c.seatOf(name).open.ServeConn(&wireEnd{Conn: there, wire: w, own: to}, from.Name)
	return &wireEnd{Conn: here, wire: w, own: from}, nil
}

// wire is a connection of the council. It breaks when the network is cut or either process ends.
type wire struct {
	network *Network
	a, b    *Machine
	lives   [2]int64
}

func (w *wire) broken() bool {
	a, b := w.a.life.Load(), w.b.life.Load()
	return !w.network.Reaches(w.a.Name, w.b.Name) || b != w.lives[1] || w.lives[0] != 0 && a != w.lives[0]
}

// wireEnd is one end of a wire. It delays what is sent, and blocks while its process is stopped.
type wireEnd struct {
	net.Conn
	*wire
	own *Machine
}

func (e *wireEnd) Read(p []byte) (int, error) {
	n, err := e.Conn.Read(p)
	_ = e.own.Gate.Pass(context.Background())
	if e.broken() {
		_ = e.Close()
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

func (e *wireEnd) Write(p []byte) (int, error) {
	_ = e.own.Gate.Pass(context.Background())
	_ = pause.For(context.Background(), e.network.delay(e.a, e.b))
	if e.broken() {
		_ = e.Close()
		return 0, io.ErrClosedPipe
	}
	return e.Conn.Write(p)
}
