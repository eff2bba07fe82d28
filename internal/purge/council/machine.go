package council

import (
	"crypto/sha256"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/wire"
	"rookery/internal/purge"
)

// machine is raft's state machine. It applies committed entries to the node's
// purge.State and records the newest purge ids.
type machine struct {
	log      *slog.Logger
	now      func() time.Time
	restored func() // called when a snapshot has arrived

	mu       sync.Mutex // guards all below
	state    *purge.State
	observe  func(*purge.Step) // Options.Observe; may be nil
	recent   recentPurges
	register register
	lease    time.Duration // the lease length in the newest tick
	largest  time.Duration // the longest lease length in any tick
	purgedAt time.Time     // when the newest purge was applied
	// leaseless lists the members without a lease, as of the newest tick. Snapshots do not include it.
	leaseless []memberSum
	// horizon is the highest horizon (a log index, see horizon.go) that any tick has carried. Snapshots do not include
	// it.
	horizon uint64
}

// appliedTick is the result of applying a tick.
type appliedTick struct {
	lease           time.Duration
	leaselessBefore []memberSum // the members that the previous tick listed as without a lease
}

// outcome is the result of applying one order (purge) of a log entry.
type outcome struct {
	Number   uint64 // log index of the first order with the same id
	Conflict bool   `json:",omitempty"` // true if the order at Number has the same id but different content
}

// Apply implements raft.FSM. It returns []outcome for an entry of orders, and an
// appliedTick for a tick.
func (m *machine) Apply(l *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	step := m.beginStep(l.Index)
	defer m.endStep(step)
	if len(l.Data) == 0 {
		m.register = m.register.with(l.Extensions, l.Index)
		readFacts(l.Extensions, func(f fact, upTo uint64) {
			if f.member != "" && f.bucket == "" { // see Register.Settle
				m.state.Settle(f.member, upTo)
			}
		})
		m.state.Pass(l.Index)
		return nil
	}
	r := wire.NewReader(l.Data[1:])
	switch l.Data[0] {
	case entryPurges:
		m.purgedAt = m.now()
		return m.purges(l, step)
	case entryTick:
		m.lease = time.Duration(r.Uint64())
		m.largest = max(m.largest, m.lease)
		m.state.Pass(l.Index)
		result := appliedTick{m.lease, m.leaseless}
		m.leaseless = readLeaseless(&r, l.Term)
		m.horizon = max(m.horizon, decodeHorizon(l.Extensions, l.Term))
		return result
	case entryMerge:
		upTo, bucket := r.Uint64(), r.Text()
		var writers []string
		for len(r.Rest()) > 0 {
			writers = append(writers, r.Text())
		}
		m.state.MergeMarks(l.Index, bucket, upTo, writers...)
		return nil
	}
	m.log.Error("skipped a log entry of an unknown kind: upgrade this node",
		"number", l.Index, "kind", l.Data[0])
	m.state.Pass(l.Index)
	return nil
}

// purges applies the orders (purges) of a log entry, and adds them to the argument step. It skips any order whose id
// was used before. All applied orders get the entry's log index. The caller holds mu.
func (m *machine) purges(l *raft.Log, step *purge.Step) any {
	orders, err := decodeOrders(l.Data[1:])
	if err != nil {
		m.log.Error("cannot decode a log entry", "number", l.Index, "error", err)
		m.state.Pass(l.Index)
		return nil
	}
	attachDetails(orders, l.Extensions)
	step.Time = l.AppendedAt
	outcomes := make([]outcome, len(orders))
	var fresh []*purge.Order
	for i := range orders {
		o := &orders[i]
		first := m.recent.add(o, l.Index)
		outcomes[i] = outcome{Number: first.number, Conflict: first.sum != sumOf(o)}
		if first.number == l.Index && !outcomes[i].Conflict {
			fresh = append(fresh, o)
			step.Orders = append(step.Orders, *o)
		}
	}
	if len(fresh) == 0 {
		m.state.Pass(l.Index)
	} else {
		m.state.Apply(l.Index, fresh...)
	}
	return outcomes
}

// StoreConfiguration implements raft.ConfigurationStore. A configuration change takes up a log index, so the purge
// state must advance past that index.
func (m *machine) StoreConfiguration(index uint64, _ raft.Configuration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	step := m.beginStep(index)
	m.state.Pass(index)
	m.endStep(step)
}

// beginStep returns a purge.Step, which tells Options.Observe what happened between the state's current index and the
// given index. The caller holds mu.
func (m *machine) beginStep(number uint64) *purge.Step {
	now := m.state.PurgeIndex()
	return &purge.Step{Council: now.Council, After: now.Applied, Number: number}
}

// endStep passes a completed step to Options.Observe. The caller holds mu.
func (m *machine) endStep(step *purge.Step) {
	if m.observe != nil {
		m.observe(step)
	}
}

// retire detaches the machine from the node's purge state, which the next replica will use. A raft instance that hangs
// on a failed disk may still apply entries later, and those entries must not reach that state.
func (m *machine) retire() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state, m.observe = purge.NewState(), nil
}

// leases returns the current lease length, and the longest lease length since the council was founded.
func (m *machine) leases() (now, largest time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lease, m.largest
}

// lastPurge returns when this process last applied a purge, or the zero time.
func (m *machine) lastPurge() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.purgedAt
}

// facts returns the records about exclusive buckets, which the caller must not change.
func (m *machine) facts() register {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.register
}

// commonHorizon returns the highest horizon (a log index, see horizon.go) that any applied tick has carried. That
// horizon is valid for all members.
func (m *machine) commonHorizon() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.horizon
}

// isLeaseless reports whether the newest tick lists the member as holding no lease.
func (m *machine) isLeaseless(member string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Contains(m.leaseless, sumOfMember(member))
}

// find returns the recent purge with the given id.
func (m *machine) find(id string) (recentPurge, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.recent.find(id)
}

// Snapshot implements raft.FSM.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return snapshot(m.encode()), nil
}

// Restore implements raft.FSM.
func (m *machine) Restore(from io.ReadCloser) error {
	b, err := io.ReadAll(io.LimitReader(from, maxSnapshot))
	if err != nil {
		return err
	}
	m.restored()
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.decode(b); err != nil {
		return err
	}
	m.endStep(m.beginStep(0))
	return nil
}

// sumOf returns a hash of an order's content, to compare orders with the same id.
func sumOf(o *purge.Order) (sum [16]byte) {
	b := []byte{0}
	if o.Soft {
		b[0] = 1
	}
	whole := sha256.Sum256(appendScopes(b, o.Scopes))
	return [16]byte(whole[:])
}
