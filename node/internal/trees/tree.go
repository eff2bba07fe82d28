package trees

import (
	"cmp"
	"slices"
	"time"

	"rookery/internal/object"
)

// fanOut is the number of children that a node has for each byte. With more, each child would get a smaller share of
// its parent's bandwidth.
const fanOut = 2

// maxHolders limits the members that a tree keeps as holders after it has ended. A client may read one extent in eight
// ranges.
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
	// isPlain: the node gets the bytes directly from the owner, without a referral, and does not relay them.
	isPlain bool
	// isClosed: the node has failed, is slow or has dropped bytes, so neither the node nor its descendants get new
	// children.
	isClosed bool
	// isSlow: the node receives or sends so slowly that the members below it should leave.
	isSlow bool

	placed    time.Time
	last      progress // the progress in the member's last report
	delivered int64    // the highest offset that any of its children has reported
	// starved counts the member's consecutive reports in which it was waiting for its parent. outrun counts the
	// consecutive reports in which another node was also far faster.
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

// tree is the owner's view of the nodes that read an extent. The owner receives the progress of slow members and the
// failures of referrals, but is not told when a member finishes. A tree does no I/O, and is not safe for concurrent
// use.
type tree struct {
	ownerZone string
	// members lists the holders first, then the other members from the oldest on. Apart from plain members, there is at
	// most one for each node and byte.
	members []*member
	sending int        // the number of bodies that the owner has open
	sent    []progress // the progress of the bodies that the owner has closed last
	used    time.Time  // the time of the last request, or of the end of the last body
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

// end removes the members of a tree that is no longer in use. Members that have stored the bytes stay as holders, the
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

// place decides where a node reads its bytes. If isNew is true, m is a new member, and the node reads from m's parent.
// Otherwise m is the node's existing member.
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
	// A node that is slow by itself would also delay its new parent and its new children.
	m.isClosed = own != nil && own.isSlowByItself()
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

// rejoinAt returns the offset up to which a node that has lost its parent reads from the owner. Its siblings have
// stopped at slightly different offsets. If a sibling that is a little further has already rejoined, the node reads up
// to that sibling's first byte, and can join its branch there.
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

// leave removes the existing member of a node that asks again, and closes the parent that the node reports as failed.
// If the parent lacked the bytes, leave closes the whole branch: all members below one root advance together, so the
// others have dropped the bytes too.
func (t *tree) leave(own *member, a *applicant) {
	// A purge or an eviction has probably removed the bytes from all holders.
	if a.LeftLacked && own.parent != nil && own.parent.isHolder {
		t.members = slices.DeleteFunc(t.members, func(m *member) bool { return m.isHolder && m.has(a.from) })
	}
	if own.parent.isOpen() { // otherwise an earlier report already explains the failure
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

// parentFor returns the best member that has room for a child, or nil if the owner should be the parent. The owner is
// also the fallback if no member has room.
func (t *tree) parentFor(a *applicant) *member {
	children := make(map[*member]int) // the key nil stands for the owner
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

// compare orders two candidate parents for a node, the better one first. It prefers, in this order: a member in the
// same zone, because traffic between zones costs money; a member that is not loaded; a holder, which takes load off the
// owner; a member that began at the node's first byte, and so is the least likely to have dropped it; and the member
// that is closer to the owner.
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
