package status

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"rookery/cluster"
	"rookery/internal/cost/savings"
)

const (
	// maxSightings limits the sightings of a node. The oldest ones are dropped beyond it.
	maxSightings = 2000
	// copySlack is how much older than its node's drain the copy of a ledger may seem, because gossip takes time and
	// clocks differ.
	copySlack = time.Minute
)

// sighting says when a node has run with one disk. Its JSON is stored, and sent to other nodes.
type sighting struct {
	Node   string
	Zone   string
	Weight float64
	Disk   []byte // the id that gossip has
	Ledger []byte // the id of the node's ledgers on that disk; nil until the node has told it

	First, Last time.Time
	Appeared    time.Time // when a node's gossip last began to list it as joining or ready
	HasLeft     bool      // the node began to drain at Last
}

// Sightings records which nodes have run, and when. Gossip forgets a failed node at a restart, and the council
// after cluster.forget_after, but the sums of that time lack its ledger for good. The zero value is empty. Safe for
// concurrent use.
type Sightings struct {
	mu      sync.Mutex
	members []cluster.Member    // as gossip lists them now
	byDisk  map[string]sighting // by sighting.Disk
}

// See records gossip's new list of members, which the caller must not modify afterwards.
func (s *Sightings) See(members []cluster.Member, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seeMembers(now) // the previous list has held until now
	s.members = members
	s.seeMembers(now)
}

// seeMembers records the running members. The caller holds mu.
func (s *Sightings) seeMembers(now time.Time) {
	for _, m := range s.members {
		if !isRunning(m) {
			continue
		}
		seen := sighting{
			Node: m.Name, Zone: m.Zone, Weight: m.Weight, Disk: m.Disk[:],
			First: time.Unix(m.OwnsSince, 0), Last: now.Round(0), HasLeft: m.State == cluster.Draining,
		}
		if !seen.HasLeft {
			seen.Appeared = m.Since.Round(0)
		}
		s.add(seen)
	}
}

// isRunning reports whether a member has announced its disk, and has not failed.
func isRunning(m cluster.Member) bool { return m.State != cluster.Failed && m.Disk != [16]byte{} }

// add combines a sighting with the known one of its disk. The caller holds mu.
func (s *Sightings) add(seen sighting) {
	if s.byDisk == nil {
		s.byDisk = map[string]sighting{}
	}
	if other, ok := s.byDisk[string(seen.Disk)]; ok {
		seen = combine(seen, other)
	}
	s.byDisk[string(seen.Disk)] = seen
}

// combine makes one sighting of two with the same disk. A drain holds until the node appears again. A later Last
// does not end it, because a node that was paused or cut off still lists the drained one for a while.
func combine(a, b sighting) sighting {
	if b.Appeared.After(a.Appeared) {
		a, b = b, a
	}
	appeared := a.Appeared
	a.HasLeft, b.HasLeft = a.HasLeft && a.Last.After(appeared), b.HasLeft && b.Last.After(appeared)
	isEarlierDrain := b.HasLeft && (!a.HasLeft || b.Last.Before(a.Last))
	isLaterSighting := !a.HasLeft && b.Last.After(a.Last)
	if isEarlierDrain || isLaterSighting {
		a, b = b, a
	}
	a.Appeared = appeared
	if b.First.Before(a.First) {
		a.First = b.First
	}
	if a.Ledger == nil {
		a.Ledger = b.Ledger
	}
	return a
}

// hasLeft reports whether the node with a disk has drained, and has not appeared since.
func (s *Sightings) hasLeft(disk string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byDisk[disk].HasLeft
}

// merge adds the sightings of another node, or of an earlier run.
func (s *Sightings) merge(all []sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seen := range all {
		s.add(seen)
	}
}

// setLedger records the id of a running node's ledgers, unless it is known.
func (s *Sightings) setLedger(node string, id [16]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.members {
		seen, ok := s.byDisk[string(m.Disk[:])]
		if ok && m.Name == node && seen.Ledger == nil {
			seen.Ledger = id[:]
			s.add(seen)
		}
	}
}

// list returns the sightings up to now, the oldest first. It drops those beyond the limits.
func (s *Sightings) list(now time.Time) []sighting {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seeMembers(now)
	all := slices.SortedFunc(maps.Values(s.byDisk), func(a, b sighting) int {
		return cmp.Or(a.Last.Compare(b.Last), cmp.Compare(a.Node, b.Node))
	})
	for len(all) > maxSightings || len(all) > 0 && now.Sub(all[0].Last) > savings.Retention {
		delete(s.byDisk, string(all[0].Disk))
		all = all[1:]
	}
	return all
}

// latest returns the last sighting of each node.
func (s *Sightings) latest(now time.Time) map[string]sighting {
	byNode := map[string]sighting{}
	for _, seen := range s.list(now) {
		byNode[seen.Node] = seen
	}
	return byNode
}

// running returns the names of the running members, by their disks.
func (s *Sightings) running() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := map[string]string{}
	for _, m := range s.members {
		if isRunning(m) {
			names[string(m.Disk[:])] = m.Name
		}
	}
	return names
}

// lostLedgers returns a reason for each node that has run in a query's period with a disk that is away now, unless
// the sums have a complete copy of its ledger.
func (s *Sightings) lostLedgers(q savings.Query, sums []savings.DiskSum, now time.Time) map[string]string {
	lost, running := map[string]string{}, s.running()
	from, to := q.Start(now), q.End(now)
	for _, seen := range s.list(now) {
		isInPeriod := seen.First.Before(to) && !seen.Last.Before(from)
		if isInPeriod && running[string(seen.Disk)] == "" && !seen.isCounted(sums) {
			lost[seen.Node] = "no node has its ledger up to " + seen.Last.UTC().Format("2006-01-02 15:04 MST")
		}
	}
	return lost
}

// isCounted reports whether the sums have the node's ledger up to the last sighting.
func (s *sighting) isCounted(sums []savings.DiskSum) bool {
	if s.Ledger == nil { // its copy cannot be recognised
		return s.HasLeft
	}
	slack := time.Second // a copy's time has whole seconds
	if s.HasLeft {
		slack = copySlack
	}
	return slices.ContainsFunc(sums, func(sum savings.DiskSum) bool {
		isComplete := sum.Taken == 0 || s.Last.Sub(time.Unix(sum.Taken, 0)) <= slack
		return isComplete && slices.Equal(sum.Disk[:], s.Ledger)
	})
}
