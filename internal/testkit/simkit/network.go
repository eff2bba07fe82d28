package simkit

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

const (
	// Latency is the longest time that a message takes between machines without a lag.
	Latency = 2 * time.Millisecond
	// Unanswered is how long a node waits for a machine that it cannot reach.
	Unanswered = 150 * time.Millisecond
)

// ErrLost says that a message was not delivered.
var ErrLost = fmt.Errorf("the network is cut: %w", object.ErrUnreachable)

// Network connects machines. It is safe for concurrent use.
type Network struct {
	isInstant bool

	mu        sync.Mutex
	random    *rand.Rand
	cut       map[[2]string]bool
	listeners map[string]*listener // by address
	conns     map[*conn]bool       // the ends that are not closed
}

// NewNetwork returns a network on which all machines reach each other. The seed decides the delays.
func NewNetwork(seed uint64) *Network {
	return &Network{
		random: rand.New(rand.NewPCG(seed, 0)), cut: make(map[[2]string]bool),
		listeners: make(map[string]*listener), conns: make(map[*conn]bool),
	}
}

// NewInstantNetwork returns a network without delays, whatever the machines' lags. When synctest.Wait returns, all
// messages on whole links have arrived.
func NewInstantNetwork() *Network {
	n := NewNetwork(0)
	n.isInstant = true
	return n
}

func pair(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// Reaches reports whether the link between two machines is whole.
func (n *Network) Reaches(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.cut[pair(a, b)]
}

// Sees reports whether a process runs on another machine, and would answer.
func (n *Network) Sees(own, other *Machine) bool {
	return other.life.Load() != 0 && !other.Gate.isStopped() && n.Reaches(own.Name, other.Name)
}

// Split cuts every link between the two sides.
func (n *Network) Split(side, other []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, a := range side {
		for _, b := range other {
			n.cut[pair(a, b)] = true
		}
	}
}

// Join restores the links between one machine and some others.
func (n *Network) Join(name string, others []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, other := range others {
		delete(n.cut, pair(name, other))
	}
}

// Heal restores all links.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cut)
}

// delay returns how long the next message between two machines takes.
func (n *Network) delay(a, b *Machine) time.Duration {
	if n.isInstant {
		return 0
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return distance(a, b) + time.Duration(n.random.Int64N(int64(Latency)+max(a.Lag.Load(), b.Lag.Load())))
}

func distance(a, b *Machine) time.Duration {
	return time.Duration(a.Distance.Load() + b.Distance.Load())
}

// Travel simulates the delivery of a message from one machine to another. The message waits while its sender or its
// receiver is stopped.
func (n *Network) Travel(ctx context.Context, from, to *Machine) error {
	if err := from.Gate.Pass(ctx); err != nil {
		return err
	}
	if err := pause.For(ctx, n.delay(from, to)); err != nil {
		return err
	}
	if !n.Reaches(from.Name, to.Name) {
		return ErrLost
	}
	return to.Gate.Pass(ctx)
}

// Lost returns the error that a caller gets from a node that does not answer.
func Lost(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return object.ErrUnreachable
}
