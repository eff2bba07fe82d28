package cluster

import (
	"maps"
	"slices"
	"time"

	"rookery/ring"
)

// failedFor is how long a failed member stays listed and is contacted at its last
// address. It is as long as the council waits before it removes a member.
const failedFor = time.Hour

// roster is the list of members. Only the run goroutine uses it.
type roster struct {
	self    string
	own     meta
	members map[string]Member
	// forgotten are failed members that are no longer listed. They are still contacted, because they
	// may only be cut off.
	forgotten []Member
}

// change is a member before and after a change. before is zero for a new member, after
// for a removed one.
type change struct{ before, after Member }

// apply applies events, removes members that failed long ago, and returns the changes
// sorted by name.
func (r *roster) apply(news map[string]sighting, now time.Time) []change {
	var changes []change
	for _, name := range slices.Sorted(maps.Keys(news)) {
		if c := r.see(name, news[name], now); !c.after.sameButSince(c.before) {
			changes = append(changes, c)
		}
	}
	for _, m := range r.list() {
		if m.State == Failed && now.Sub(m.Since) >= failedFor {
			delete(r.members, m.Name)
			changes = append(changes, change{before: m})
		}
	}
	r.forgotten = slices.DeleteFunc(r.forgotten, func(m Member) bool {
		_, isBack := r.members[m.Name]
		return isBack || now.Sub(m.Since) >= failedFor
	})
	return changes
}

// forget removes those of the named members that have failed.
func (r *roster) forget(names []string) (changes []change) {
	for _, name := range names {
		if m, ok := r.members[name]; ok && m.State == Failed {
			delete(r.members, name)
			r.forgotten = append(r.forgotten, m)
			changes = append(changes, change{before: m})
		}
	}
	return changes
}

func (r *roster) see(name string, s sighting, now time.Time) change {
	before, known := r.members[name]
	// memberlist does not tell its delegates whether a node has left or failed. A node that
	// leaves has the state Draining before.
	if s.gone && (!known || before.State == Draining) {
		delete(r.members, name)
		return change{before: before}
	}
	after := readMember(&r.own, name, s)
	after.Since = before.Since
	if !known || after.State != before.State {
		after.Since = now
	}
	r.members[name] = after
	return change{before: before, after: after}
}

// readMember returns a member from the gossip about it. own is this node's metadata.
func readMember(own *meta, name string, s sighting) Member {
	m := Member{Name: name, GossipAddress: s.address}
	said, err := decodeMeta(s.meta)
	if err != nil {
		m.Unfit = err.Error()
	} else {
		m.Zone, m.Version, m.PeerAddress = said.zone, said.version, said.peerAddress
		m.State, m.Fingerprint, m.Council, m.Disk = said.state, said.fingerprint, said.council, said.disk
		m.Protocol, m.ProtocolMin = said.protocol, said.protocolMin
		m.NoVote, m.RefusesWrites = said.flags&noVote != 0, said.flags&refusesWrites != 0
		m.Weight, m.OwnsSince, m.Complaints = said.weight, said.since, said.complaints
		m.PassedLists, m.Unfit = said.passedLists, unfit(own, &said)
	}
	if s.gone {
		m.State = Failed
	}
	return m
}

// list returns the members, sorted by name.
func (r *roster) list() []Member { return slices.SortedFunc(maps.Values(r.members), byName) }

// owners returns the members that belong in a ring, sorted by name: those in this node's zone, and all.
func (r *roster) owners() (near, all []ring.Member) {
	for _, m := range r.list() {
		if !m.owns() {
			continue
		}
		all = append(all, ring.Member{Name: m.Name, Weight: m.Weight, Since: m.OwnsSince})
		if m.Zone == r.own.zone {
			near = append(near, all[len(all)-1])
		}
	}
	return near, all
}

// others reports whether there is a live node besides this one.
func (r *roster) others() bool {
	for _, m := range r.members {
		if m.Name != r.self && m.State != Failed {
			return true
		}
	}
	return false
}
