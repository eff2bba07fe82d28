package trees

import (
	"slices"
	"time"

	"rookery/node/internal/timing"
)

// This file lets the owner detect the members of a tree that receive slowly. A member's children cannot detect this,
// because they cannot tell a slow parent from a slow S3, a slow owner or a slow network.

const (
	// slowAfter is how many consecutive progress reports must show a member to be slow before the owner treats it as
	// slow, so that a single pause is not enough.
	slowAfter = 2
	// leastLead is the minimum lead in bytes at which one node counts as far ahead of another.
	leastLead = 1 << 20
	// leastSiblingLead is the minimum lead in bytes at which a child counts as far ahead of another child of the same
	// parent. It is only two frames of the peer protocol, because a parent with little memory lets no child get much
	// further ahead.
	leastSiblingLead = 512 << 10
	// maxSent limits the length of tree.sent. A client may read one extent in eight ranges.
	maxSent = 32
)

// progress records which bytes a node had received at a point in time.
type progress struct {
	span
	node string
	at   time.Time
	rate float64 // bytes per second since the previous progress
}

// next returns the progress of the same node at a later time.
func (p progress) next(reached int64, at time.Time) progress {
	p.rate = float64(max(reached-p.to, 0)) / max(at.Sub(p.at), 1).Seconds()
	p.to, p.at = reached, at
	return p
}

// farAhead returns the offset that another node must have reached to count as far ahead of p. The offset is at least
// least bytes beyond p.
func (p progress) farAhead(least int64) int64 {
	return p.to + max(int64(p.rate*timing.FarBehind.Seconds()), least)
}

// isComparable reports whether p can be compared with the member m. p must belong to another node, include m's next
// byte, and be recorded after m joined the tree.
func (p progress) isComparable(m *member) bool {
	return p.node != m.node && p.has(m.last.to) && p.at.After(m.placed)
}

// outruns reports whether p is both far ahead of a member and far faster. Speed alone proves nothing, because a node
// that starts late is fast until it catches up with the download from S3.
func (p progress) outruns(m *member) bool {
	return p.isComparable(m) && p.to >= min(m.last.farAhead(leastLead), m.to) && p.rate > slowFactor*m.last.rate
}

// report is the progress of a member's relay, as sent to the owner.
type report struct {
	node         string
	reached      int64 // the first byte that the member has not received
	at           time.Time
	isStarved    bool
	isOwnerAhead bool // the owner has stored the next bytes, so the member does not wait for S3
}

// noteSent records the progress of a body that the owner has finished sending. The owner measures the speed of fast
// nodes this way, because fast nodes finish before they send their first report.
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

// record updates a member from its progress report. If the member is slow, record ensures that it gets no new children.
func (t *tree) record(m *member, r *report) {
	m.last = m.last.next(r.reached, r.at)
	if m.parent != nil && r.reached > m.from {
		m.parent.delivered = max(m.parent.delivered, r.reached)
	}
	// The owner may already have closed the body that it sent to this node, while the last bytes were still in the
	// socket's buffer. The progress that noteSent recorded for that body is then too high, so it is dropped.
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

// hasSlowSibling reports whether a member is slow, and another child of its parent is falling behind too. This means
// that the parent sends slowly. The whole branch should then leave together, so that it can form one new tree.
func (t *tree) hasSlowSibling(m *member) bool {
	isSibling := func(other *member) bool { return other != m && other.parent == m.parent && other.outrun > 0 }
	return m.isSlow && t.find(isSibling) != nil
}

// isSlowByItself reports whether a member is slow through no fault of its parent, which has sent far more to another
// child. If the parent were stalled or slow, its children would stay close together.
func (m *member) isSlowByItself() bool {
	isBehindSibling := m.parent == nil || m.parent.delivered >= m.last.farAhead(leastSiblingLead)
	return m.outrun >= slowAfter && isBehindSibling
}

// needsTrial reports whether a child should leave its parent to start a second branch, which shows whether the parent
// is slow. This applies if the parent's transfer will still take long, and the owner has no other node to compare the
// parent's speed with, because all other readers are below that parent.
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
