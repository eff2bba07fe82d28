package trees

import (
	"slices"
	"time"

	"rookery/node/internal/timing"
)

// This file lets an extent's owner detect which members of the extent's distribution tree receive slowly. A member's
// children cannot detect this, because they cannot tell a slow parent from a slow S3, a slow owner or a slow network.

const (
	// slowAfter is how many consecutive progress reports must show a member to be slow before the owner treats it as
	// slow, so that a single pause is not enough.
	slowAfter = 2
	// leastLead is the minimum lead in bytes at which one node counts as far ahead of another.
	leastLead = 1 << 20
	// leastSiblingLead is the minimum lead in bytes at which a child counts as far ahead of another child of the same
	// parent. The value is small, only two frames of the peer protocol, because a parent with little memory cannot let
	// one child get much further ahead than that.
	leastSiblingLead = 512 << 10
	// maxSent limits how many finished bodies a tree remembers in tree.sent. One node may account for several, because
	// a client may read one extent in eight ranges.
	maxSent = 32
)

// progress records which bytes a node had received at a point in time.
type progress struct {
	span
	node string
	at   time.Time
	rate float64 // the speed since the previous record, in bytes per second
}

// next returns a copy of p for a later moment, at which the same node has reached the given offset. It recomputes the
// rate.
func (p progress) next(reached int64, at time.Time) progress {
	p.rate = float64(max(reached-p.to, 0)) / max(at.Sub(p.at), 1).Seconds()
	p.to, p.at = reached, at
	return p
}

// farAhead returns the offset that another node must have reached to count as far ahead of p. The parameter least is
// the minimum lead in bytes.
func (p progress) farAhead(least int64) int64 {
	return p.to + max(int64(p.rate*timing.FarBehind.Seconds()), least)
}

// isComparable reports whether the progress p is a fair reference for the speed of the member m. To be one, p must
// belong to another node, include the next byte that m needs, and have been recorded after m joined the tree.
func (p progress) isComparable(m *member) bool {
	return p.node != m.node && p.has(m.last.to) && p.at.After(m.placed)
}

// outruns reports whether the node with the progress p is both far ahead of the member m and far faster than m. Speed
// alone proves nothing, because a node that starts late is fast until it catches up with the download from S3.
func (p progress) outruns(m *member) bool {
	return p.isComparable(m) && p.to >= min(m.last.farAhead(leastLead), m.to) && p.rate > slowFactor*m.last.rate
}

// report is a progress report, in which a member of a tree tells the owner how far its relay has come.
type report struct {
	node         string
	reached      int64 // the first byte that the member has not received
	at           time.Time
	isStarved    bool
	isOwnerAhead bool // the owner has already stored the next bytes, so S3 is not what delays the member
}

// noteSent records how far and how fast the owner has sent a body that is now closed. This is how the owner learns the
// speed of fast nodes, which finish before they send their first progress report.
func (t *tree) noteSent(body progress) {
	t.sent = append(t.sent[max(0, len(t.sent)+1-maxSent):], body)
}

// shouldLeave records a progress report, and returns true if the sender should leave its parent.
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

// record updates a member from its progress report. If the reports show that the member is slow, record marks the
// member so that it gets no new children.
func (t *tree) record(m *member, r *report) {
	m.last = m.last.next(r.reached, r.at)
	if m.parent != nil && r.reached > m.from {
		m.parent.delivered = max(m.parent.delivered, r.reached)
	}
	// Drop what noteSent has recorded for this node if the report contradicts it. The owner may have closed the body
	// while the last bytes were still in the socket's buffer, and the recorded progress is then too high.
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

// hasSlowSibling reports whether the member m is slow, and another child of m's parent is falling behind too. Two slow
// children show that the parent sends slowly. All nodes below that parent should then leave it together, so that they
// can form one new tree.
func (t *tree) hasSlowSibling(m *member) bool {
	isSibling := func(other *member) bool { return other != m && other.parent == m.parent && other.outrun > 0 }
	return m.isSlow && t.find(isSibling) != nil
}

// isSlowByItself reports whether a member is slow through no fault of its parent. The evidence is that the parent has
// sent far more to another child. If the parent were stalled or slow, its children would stay close together.
func (m *member) isSlowByItself() bool {
	isBehindSibling := m.parent == nil || m.parent.delivered >= m.last.farAhead(leastSiblingLead)
	return m.outrun >= slowAfter && isBehindSibling
}

// needsTrial reports whether a child should leave the given parent and start a second branch, as a test of whether the
// parent is slow. The test is needed if all other readers are below this parent, because the owner then has no node to
// compare the parent's speed with. It is worthwhile only if the parent's transfer will still take long.
func (t *tree) needsTrial(parent *member) bool {
	takesLong := float64(parent.to-parent.last.to) > parent.last.rate*timing.TrialFrom.Seconds()
	if parent.starved < slowAfter || !takesLong || !parent.isOpen() {
		return false
	}
	isBeside := func(m *member) bool { return !m.isHolder && m.has(parent.last.to) && !m.isInBranchOf(parent) }
	isComparable := func(p progress) bool { return p.isComparable(parent) }
	return t.find(isBeside) == nil && !slices.ContainsFunc(t.sent, isComparable)
}

// isInBranchOf reports whether m is top or a descendant of top.
func (m *member) isInBranchOf(top *member) bool {
	for m != nil && m != top {
		m = m.parent
	}
	return m != nil
}
