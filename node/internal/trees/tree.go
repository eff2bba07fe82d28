package trees

import (
	"cmp"
	"slices"
	"time"

	"rookery/internal/object"
)

// fanOut is how many nodes read a byte from one node. With more, each would get a smaller part of its parent's link.
const fanOut = 2

// maxHolders limits the members that a tree remembers after its end. A client may read an extent in eight ranges.
const maxHolders = 32

// span is the bytes [from, to) of an extent.
type span struct{ from, to int64 }

func (s span) has(offset int64) bool { return s.from <= offset && offset < s.to }

// member is a node that reads some bytes of an extent.
type member struct {
	span
	node, zone string
	parent     *member // nil if the node reads from the owner
	depth      int     // the number of members above it
	isLoaded   bool
	keeps      bool // the node stores all that it reads
	// isHolder: the node has read and stored the bytes in an earlier tree. It has no parent.
	isHolder bool
	// isPlain: the node has got the bytes without a referral, and keeps none for others.
	isPlain bool
	// isClosed: the node has failed, is slow or has dropped bytes, so neither it nor the members below it get new
	// children.
	isClosed bool
	// isSlow: the node receives or sends so slowly that the members below it should leave.
	isSlow bool

	placed    time.Time
	last      progress // of its last report
	delivered int64    // the furthest byte that a child has reported to have received from it
	// starved counts its last reports in a row in which it has waited for its parent, and outrun those in which
	// another node was also far faster.
	starved, outrun int
}

func (m *member) isOpen() bool {
	for ; m != nil; m = m.parent {
		if m.isClosed || m.isPlain {
			return false
		}
	}
	return true
}

func (m *member) root() *member {
	for m.parent != nil {
		m = m.parent
	}
	return m
}

// tree has the nodes that read an extent, as its owner knows them. The owner learns how far a slow member has come
// and that a referral has failed, but not when a member ends. It does no I/O, and is not safe for concurrent use.
type tree struct {
	ownerZone string
	members   []*member  // holders, then the oldest first; at most one for each node and byte, other than plain ones
	sending   int        // the bodies that the owner has open
	sent      []progress // the last of those that it has closed
	used      time.Time  // of the last request, or the end of the last body
}

// applicant is a node that asks for some bytes.
type applicant struct {
	span
	node string
	at   time.Time
	object.TreeRequest
	// staysPlain: the cluster is too small for a tree to help this node.
	staysPlain bool
}

// end removes the members of a tree that nobody reads any more. Those that have stored the bytes stay as holders, the
// newest first.
func (t *tree) end() {
	var holders []*member
	for _, m := range t.members {
		if !m.keeps || !m.isOpen() {
			continue
		}
		if m.isHolder {
			holders = append(holders, m)
		} else {
			holder := &member{span: m.span, node: m.node, zone: m.zone, keeps: true, isHolder: true}
			holders = slices.Insert(holders, 0, holder)
		}
	}
	t.members, t.sent = slices.Clone(holders[:min(len(holders), maxHolders)]), nil
}

// place decides where a node reads its bytes. If it returns a new member, the node reads from that one's parent.
// Otherwise the node is that member already.
func (t *tree) place(a *applicant) (m *member, isNew bool) {
	own := t.find(func(m *member) bool { return m.node == a.node && !m.isPlain && m.has(a.from) })
	if own != nil {
		if a.Left == "" && a.Role != object.TreeInsist && own.isOpen() && !own.isHolder {
			return own, false
		}
		t.leave(own, a)
	}
	m = &member{span: a.span, node: a.node, zone: a.Zone, isLoaded: a.IsLoaded, keeps: a.Keeps, isPlain: t.isAlone(a)}
	m.placed, m.last = a.at, progress{node: a.node, span: span{a.from, a.from}, at: a.at}
	m.isClosed = own != nil && own.isSlowByItself() // it would hold back its new parent and its new children too
	if !m.isPlain && !m.isClosed && a.Role != object.TreeInsist {
		m.parent = t.parentFor(a)
	}
	if m.parent != nil {
		m.to, m.depth = min(m.to, m.parent.to), m.parent.depth+1
	} else if a.Left != "" && !m.isPlain {
		m.to = t.rejoinAt(a.span)
	}
	t.members = append(t.members, m)
	return m, true
}

// rejoinAt returns up to which byte a node that has lost its parent reads from the owner. Its siblings have stopped at
// slightly different bytes. If one that was further has asked first, the node joins that one's tree there.
func (t *tree) rejoinAt(wanted span) int64 {
	near := span{wanted.from + 1, min(wanted.from+object.ChunkBytes, wanted.to)}
	if next := t.find(func(m *member) bool { return near.has(m.from) && m.isOpen() }); next != nil {
		return next.from
	}
	return wanted.to
}

func (t *tree) find(matches func(*member) bool) *member {
	if i := slices.IndexFunc(t.members, matches); i >= 0 {
		return t.members[i]
	}
	return nil
}

func (t *tree) remove(m *member) {
	t.members = slices.DeleteFunc(t.members, func(other *member) bool { return other == m })
}

// leave removes the member of a node that asks again, and closes the parent that the node reports. All members below
// one root move together, so if one has dropped the bytes, the others have too.
func (t *tree) leave(own *member, a *applicant) {
	if a.LeftLacked && own.parent != nil && own.parent.isHolder { // a purge or an eviction has probably hit all
		t.members = slices.DeleteFunc(t.members, func(m *member) bool { return m.isHolder && m.has(a.from) })
	}
	if own.parent.isOpen() { // otherwise another report has explained it
		switch {
		case a.LeftLacked:
			own.root().isClosed = true
		case own.parent != nil && own.parent.node == a.Left:
			own.parent.isClosed = true
		}
	}
	own.isClosed = true
	t.remove(own)
}

// isAlone reports whether a node gets its bytes without a referral, because no other node is reading them.
func (t *tree) isAlone(a *applicant) bool {
	if a.Keeps || a.staysPlain {
		return !a.Keeps
	}
	isOfHerd := a.Left != "" && a.Left != a.node
	isReading := func(m *member) bool { return m.has(a.from) && !m.isHolder && (m.isPlain || m.isOpen()) }
	return !isOfHerd && t.find(isReading) == nil
}

// parentFor returns the best member that has room for a child, or nil for the owner. The owner also takes the nodes for
// which nobody has room.
func (t *tree) parentFor(a *applicant) *member {
	children := make(map[*member]int) // nil is the owner
	for _, m := range t.members {
		if m.has(a.from) && !m.isHolder {
			children[m.parent]++
		}
	}
	owner := &member{span: a.span, zone: t.ownerZone, depth: -1}
	var best *member
	if children[nil] < fanOut {
		best = owner
	}
	for _, m := range t.members {
		if m.has(a.from) && children[m] < fanOut && (best == nil || a.compare(m, best) < 0) && m.isOpen() {
			best = m
		}
	}
	if best == owner {
		return nil
	}
	return best
}

// compare orders two parents for a node, the better one first. Traffic between zones costs money. A holder spares the
// owner. A member that began at the node's first byte is the least likely to have dropped it.
func (a *applicant) compare(x, y *member) int {
	rank := func(m *member) (rank int) {
		for _, isWorse := range [...]bool{m.zone != a.Zone, m.isLoaded, !m.isHolder, m.from != a.from} {
			if rank *= 2; isWorse {
				rank++
			}
		}
		return rank
	}
	return cmp.Or(cmp.Compare(rank(x), rank(y)), cmp.Compare(x.depth, y.depth))
}
