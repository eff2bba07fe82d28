package trees

import (
	"slices"
	"time"

	"rookery/node/internal/timing"
)

// This file finds the members of a tree that receive slowly. Their children cannot do that: to them, a slow parent
// looks like a slow S3, a slow owner or a slow network.

const (
	// slowAfter is how many reports in a row make a member slow, so that one pause is not enough.
	slowAfter = 2
	// leastLead is the least distance in bytes at which one node is far ahead of another.
	leastLead = 1 << 20
	// leastSiblingLead is that distance for two children of one parent. It is two frames, because a parent with little
	// memory lets no child get much further ahead.
	leastSiblingLead = 512 << 10
	// maxSent limits the closed bodies that a tree remembers. A client may read an extent in eight ranges.
	maxSent = 32
)

// progress has the bytes that a node had got at some time.
type progress struct {
	span
	node string
	at   time.Time
	rate float64 // bytes a second, since the progress before it
}

// next returns the progress of the same node at a later time.
func (p progress) next(reached int64, at time.Time) progress {
	p.rate = float64(max(reached-p.to, 0)) / max(at.Sub(p.at), 1).Seconds()
	p.to, p.at = reached, at
	return p
}

// farAhead returns the byte from which another node is far ahead of p, and at least so many bytes.
func (p progress) farAhead(least int64) int64 {
	return p.to + max(int64(p.rate*timing.FarBehind.Seconds()), least)
}

// isComparable reports whether p is of another node that has passed a member's next byte during that member's life.
func (p progress) isComparable(m *member) bool {
	return p.node != m.node && p.has(m.last.to) && p.at.After(m.placed)
}

// outruns reports whether p is both far ahead of a member and far faster. Speed alone proves nothing, because a late
// node is fast until it reaches the bytes that S3 has yet to send.
func (p progress) outruns(m *member) bool {
	return p.isComparable(m) && p.to >= min(m.last.farAhead(leastLead), m.to) && p.rate > slowFactor*m.last.rate
}

// report is what a member says about its relay.
type report struct {
	node         string
	reached      int64 // the first byte that it lacks
	at           time.Time
	isStarved    bool
	isOwnerAhead bool // the owner has stored the next bytes, so the member does not wait for S3
}

// noteSent records a body that the owner has closed. Fast nodes end before their first report.
func (t *tree) noteSent(body progress) {
	t.sent = append(t.sent[max(0, len(t.sent)+1-maxSent):], body)
}

// shouldLeave records a report, and reports whether its sender should leave its parent.
func (t *tree) shouldLeave(r *report) bool {
	m := t.find(func(m *member) bool { return m.node == r.node && !m.isPlain && !m.isHolder && m.has(r.reached) })
	if m == nil {
		return false
	}
	t.record(m, r)
	if !r.isStarved || m.parent == nil {
		return false
	}
	if t.hasSlowSibling(m) {
		m.parent.isSlow, m.parent.isClosed = true, true
	}
	if r.isOwnerAhead && t.needsTrial(m.parent) {
		m.parent.isClosed = true
		return true
	}
	for above := m.parent; above != nil; above = above.parent {
		if above.isSlow {
			return true
		}
	}
	return false
}

// record updates a member with its report, and closes it if it is slow.
func (t *tree) record(m *member, r *report) {
	m.last = m.last.next(r.reached, r.at)
	if m.parent != nil && r.reached > m.from {
		m.parent.delivered = max(m.parent.delivered, r.reached)
	}
	// If the owner has closed the node's body, the last bytes were only in the socket.
	t.sent = slices.DeleteFunc(t.sent, func(p progress) bool { return p.node == m.node && p.has(r.reached) })
	if !r.isStarved {
		m.starved, m.outrun = 0, 0
		return
	}
	m.starved++
	if !t.isOutrun(m) {
		m.outrun = 0
		return
	}
	if m.outrun++; m.outrun >= slowAfter {
		m.isSlow, m.isClosed = true, true
	}
}

func (t *tree) isOutrun(m *member) bool {
	return slices.ContainsFunc(t.sent, func(p progress) bool { return p.outruns(m) }) ||
		t.find(func(other *member) bool { return other.last.outruns(m) }) != nil
}

// hasSlowSibling reports whether a member is slow, and another child of its parent is falling behind too. The parent
// then sends slowly, and the whole branch should leave together, so that it can form one new tree.
func (t *tree) hasSlowSibling(m *member) bool {
	isSibling := func(other *member) bool { return other != m && other.parent == m.parent && other.outrun > 0 }
	return m.isSlow && t.find(isSibling) != nil
}

// isSlowByItself reports whether a member is slow although its parent has sent far more to another child. The children
// of a parent that is silent or sends slowly stay close together.
func (m *member) isSlowByItself() bool {
	isBehindSibling := m.parent == nil || m.parent.delivered >= m.last.farAhead(leastSiblingLead)
	return m.outrun >= slowAfter && isBehindSibling
}

// needsTrial reports whether a child should leave a parent that will take long, and that the owner can compare with
// nobody because all readers are below it. The child then begins a second branch.
func (t *tree) needsTrial(parent *member) bool {
	takesLong := float64(parent.to-parent.last.to) > parent.last.rate*timing.TrialFrom.Seconds()
	if parent.starved < slowAfter || !takesLong || !parent.isOpen() {
		return false
	}
	isBeside := func(m *member) bool { return !m.isHolder && m.has(parent.last.to) && !m.isInBranchOf(parent) }
	isComparable := func(p progress) bool { return p.isComparable(parent) }
	return t.find(isBeside) == nil && !slices.ContainsFunc(t.sent, isComparable)
}

// isInBranchOf reports whether a member is top, or below it.
func (m *member) isInBranchOf(top *member) bool {
	for m != nil && m != top {
		m = m.parent
	}
	return m != nil
}
