package cluster

import (
	"bytes"
	"net/netip"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"

	"rookery/internal/lib/wakeup"
)

// sighting is the latest gossip about a node.
type sighting struct {
	meta    []byte
	address string // where it gossips
	gone    bool   // it left or failed; meta is its last
}

// conflict holds the addresses of two nodes with the same name.
type conflict struct {
	known, other string
	alive        bool // both answer; otherwise one may have crashed and returned
}

// inbox collects memberlist's events for the run goroutine. memberlist calls it with a
// lock held, so its methods do not block, log or call back. It keeps only the latest
// event of each node and so never grows beyond the size of the cluster. It accepts events
// after Close, because memberlist's suspicion timers may fire after its Shutdown.
type inbox struct {
	self    string
	address string // where this node gossips; "" if it does not

	mu        sync.Mutex
	sightings map[string]sighting
	conflicts map[string]conflict
	forgotten []string // names for roster.forget
	former    *former  // the latest; nil if all nodes list this node at its address
	own       []byte   // the metadata that memberlist sends about this node
	// wake has room for one, since the receiver processes all events.
	wake chan struct{}
}

var (
	_ memberlist.EventDelegate    = (*inbox)(nil)
	_ memberlist.ConflictDelegate = (*inbox)(nil)
	_ memberlist.MergeDelegate    = (*inbox)(nil)
)

func newInbox(self string) *inbox {
	return &inbox{
		self: self, sightings: map[string]sighting{}, conflicts: map[string]conflict{}, wake: make(chan struct{}, 1),
	}
}

func (b *inbox) put(name string, s sighting) {
	b.mu.Lock()
	b.sightings[name] = s
	b.mu.Unlock()
	wakeup.Send(b.wake)
}

func (b *inbox) putForgotten(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forgotten = append(b.forgotten, name)
}

// takeForgotten returns and removes the names of putForgotten.
func (b *inbox) takeForgotten() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	names := b.forgotten
	b.forgotten = nil
	return names
}

// drain returns and removes all events.
func (b *inbox) drain() (map[string]sighting, map[string]conflict) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, c := b.sightings, b.conflicts
	b.sightings, b.conflicts = map[string]sighting{}, map[string]conflict{}
	return s, c
}

// NotifyJoin implements memberlist.EventDelegate.
func (b *inbox) NotifyJoin(n *memberlist.Node) { b.notify(n, false) }

// NotifyUpdate implements memberlist.EventDelegate.
func (b *inbox) NotifyUpdate(n *memberlist.Node) { b.notify(n, false) }

// NotifyLeave implements memberlist.EventDelegate. The node has left or failed.
func (b *inbox) NotifyLeave(n *memberlist.Node) { b.notify(n, true) }

func (b *inbox) notify(n *memberlist.Node, gone bool) {
	if n.Name == b.self {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.own = slices.Clone(n.Meta)
		return
	}
	b.put(n.Name, sighting{meta: slices.Clone(n.Meta), address: n.Address(), gone: gone})
}

// sends reports whether memberlist has this metadata for this node.
func (b *inbox) sends(meta []byte) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return bytes.Equal(b.own, meta)
}

// NotifyConflict implements memberlist.ConflictDelegate. A node at another address uses
// the name of an existing one.
func (b *inbox) NotifyConflict(existing, other *memberlist.Node) {
	b.putConflict(existing.Name, conflict{known: existing.Address(), other: other.Address()})
}

func (b *inbox) putConflict(name string, c conflict) {
	b.mu.Lock()
	c.alive = c.alive || b.conflicts[name].alive
	b.conflicts[name] = c
	b.mu.Unlock()
	wakeup.Send(b.wake)
}

// NotifyMerge implements memberlist.MergeDelegate. It receives the list of another node, and
// looks for this node at another address.
func (b *inbox) NotifyMerge(list []*memberlist.Node) error {
	for _, n := range list {
		if n.Name != b.self || n.Address() == b.address || n.State == memberlist.StateLeft {
			continue
		}
		address, err := netip.ParseAddrPort(n.Address())
		if err != nil {
			continue
		}
		b.mu.Lock()
		b.former = &former{address: address, meta: slices.Clone(n.Meta), failed: n.State == memberlist.StateDead}
		b.mu.Unlock()
	}
	return nil
}

// takeFormer returns this node as another node has listed it since the last call, or nil.
func (b *inbox) takeFormer() *former {
	b.mu.Lock()
	defer b.mu.Unlock()
	f := b.former
	b.former = nil
	return f
}
