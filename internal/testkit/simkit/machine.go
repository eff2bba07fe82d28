package simkit

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Machine has a name, which is also its address, a clock, a disk, and at most one running process.
type Machine struct {
	Name  string
	Gate  Gate
	Lag   atomic.Int64 // the longest extra delay of messages from or to the machine, in nanoseconds
	Disk  *Disk
	Began time.Time // when its clock agreed with that of the bubble

	Distance    atomic.Int64 // the fixed extra delay of messages from or to the machine, in nanoseconds
	ReceiveRate atomic.Int64 // the bytes that it receives in a second on each connection; 0 for no limit

	rate  float64
	boots atomic.Int64
	life  atomic.Int64 // the number of the running process; 0 for none
}

// NewMachine returns a machine with an empty disk and without a process. Its clock runs at rate times the bubble's.
func NewMachine(name string, rate float64) *Machine {
	return &Machine{Name: name, Disk: newDisk(), Began: time.Now(), rate: rate}
}

// Now returns the time on the machine's clock.
func (m *Machine) Now() time.Time {
	return m.Began.Add(time.Duration(float64(time.Since(m.Began)) * m.rate))
}

// Boot records that a process runs on the machine.
func (m *Machine) Boot() { m.life.Store(m.boots.Add(1)) }

// Halt records that the process has ended.
func (m *Machine) Halt() { m.life.Store(0) }

// Gate simulates a stopped process. No message gets in or out until the process resumes, and then the waiting
// messages are delivered. The process's clock keeps running.
type Gate struct {
	mu   sync.Mutex
	open chan struct{} // nil while the gate is open; otherwise closed when the gate opens
}

// Stop stops the process. It never fails, but returns an error because other actions on a machine can.
func (g *Gate) Stop() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open == nil {
		g.open = make(chan struct{})
	}
	return nil
}

// Resume ends a Stop. It never fails either.
func (g *Gate) Resume() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open != nil {
		close(g.open)
		g.open = nil
	}
	return nil
}

func (g *Gate) isStopped() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.open != nil
}

// Pass waits while the process is stopped, and returns the error of ctx.
func (g *Gate) Pass(ctx context.Context) error {
	g.mu.Lock()
	open := g.open
	g.mu.Unlock()
	if open != nil {
		select {
		case <-open:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
