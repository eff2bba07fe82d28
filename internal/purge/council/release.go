package council

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/purge"
)

// A stopping node releases its lease with a message to the leader. The message has two random ids: that of the node's
// process, which lease requests carry too, and that of the leadership (the leader's period in office). The leader then
// leaves two kinds of leases out of a purge's wait. The proof in docs/dev/purge.md relies on both having ended:
//
//   - The leases of the process that the message names. That process revoked its lease before it sent the message, and
//     accepts no later grant. A restarted node has another process id, so its leases still count, however late the
//     message arrives.
//   - The member's leases from earlier leaders. The message has the id of this leadership, so the process still ran
//     after the election. Only one process at a time uses a member's disk. So the member's earlier processes have
//     ended, and its later ones started after the election, and have no tick of an earlier term.

// ownLease is this node's lease. Once the node has released the lease, no grant from a leader restores it.
type ownLease struct {
	state     *purge.State
	ready     chan struct{} // closed after the first grant
	readyOnce sync.Once

	mu       sync.Mutex // guards released, and is held while the lease changes
	released bool
}

// extend extends the lease, so that it lasts for the given length from the time when the request was sent. It does
// nothing if the lease has been released.
func (l *ownLease) extend(council [16]byte, sent time.Time, length time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.released {
		l.state.Grant(council, sent, length)
	}
}

// setReady records that the leader has granted a lease.
func (l *ownLease) setReady() { l.readyOnce.Do(func() { close(l.ready) }) }

func (l *ownLease) isReady() bool {
	select {
	case <-l.ready:
		return true
	default:
		return false
	}
}

func (l *ownLease) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.released = true
	l.state.Revoke()
}

func (l *ownLease) isReleased() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.released
}

// Release gives up this node's lease for good and then tells the leader, so that purges do not wait for the node after
// the node has stopped. Release takes at most one heartbeat. If Release fails, purges wait for this node as they
// would for a failed node.
//
// No other Council may be opened on the same disk before Release has returned.
func (c *Council) Release(ctx context.Context) error {
	c.lease.release()
	s, err := c.present()
	if err != nil {
		return nil // this node is in no running council, so there is no leader to tell
	}
	ctx, cancel := context.WithTimeout(ctx, c.o.Heartbeat)
	defer cancel()
	err = s.reportRelease(ctx)
	for err != nil && pause.For(ctx, c.o.Heartbeat/20) == nil {
		err = s.reportRelease(ctx)
	}
	if err != nil {
		return fmt.Errorf("report the released lease: %w", err)
	}
	return nil
}

// reportRelease tells the leader that this process holds no lease.
func (s *replica) reportRelease(ctx context.Context) error {
	st, err := s.fetchStanding(ctx)
	if err != nil {
		return err
	}
	_, err = s.callLeader(ctx, &request{Op: opRelease, Process: s.process, Leadership: st.Leadership})
	return err
}

// recordRelease records that a process holds no lease. It then waits for the next tick, because that log entry tells
// later leaders which members hold no lease. It returns errNotLeader if the argument leadership is not the id of this
// node's current leadership.
func (s *replica) recordRelease(ctx context.Context, h holder, leadership string) error {
	f := s.leadership.Load()
	if f == nil || f.id != leadership {
		return errNotLeader
	}
	f.mu.Lock()
	f.grants.release(h)
	f.mu.Unlock()
	return s.ticks.next(ctx).err
}
