package mesh

import (
	"sync"

	"rookery/cluster"
)

// Members stores the cluster's latest list of members, for callers that must not wait: the peer
// client looks up addresses, and the peer server checks membership. The zero value is empty.
// Safe for concurrent use.
type Members struct {
	mu      sync.RWMutex
	list    []cluster.Member
	byName  map[string]cluster.Member
	changed chan struct{}
}

// Set stores a new list.
func (m *Members) Set(list []cluster.Member) {
	byName := make(map[string]cluster.Member, len(list))
	for _, member := range list {
		byName[member.Name] = member
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list, m.byName = list, byName
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
}

// Address returns the address at which a node serves other nodes. It also returns the address of a failed member. A
// failed member is in no ring, but it may still be running, and its cache may still hold the objects that it used to
// own.
func (m *Members) Address(name string) (string, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	member, ok := m.byName[name]
	return member.PeerAddress, ok && member.PeerAddress != ""
}

// Zone returns a node's zone; "" if it has none or is unknown.
func (m *Members) Zone(name string) string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.byName[name].Zone
}

// Zones returns how many zones have nodes.
func (m *Members) Zones() int {
	list, _ := m.All()
	names := make(map[string]bool)
	for _, member := range list {
		if member.Zone != "" && member.State != cluster.Failed {
			names[member.Zone] = true
		}
	}
	return len(names)
}

// Known reports whether gossip lists a node, and whether it has failed.
func (m *Members) Known(name string) (listed, failed bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	member, ok := m.byName[name]
	return ok, member.State == cluster.Failed
}

// All returns the list of members, which the caller must not modify, and a channel that is closed when Set replaces the
// list.
func (m *Members) All() ([]cluster.Member, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	return m.list, m.changed
}

// Live returns the number of nodes that have not failed, and a channel that is closed when that number may have
// changed.
func (m *Members) Live() (int, <-chan struct{}) {
	list, changed := m.All()
	count := 0
	for _, member := range list {
		if member.State != cluster.Failed {
			count++
		}
	}
	return count, changed
}
