package trees

import (
	"cmp"
	"slices"
	"time"

	"rookery/internal/object"
)

// fanOut is the maximum number of children to which a node sends the same byte. With more children, each would get a
// smaller share of the parent's bandwidth.
const fanOut = 2

// maxHolders limits how many holders a tree remembers after it has ended. A holder is a member that has stored the
// bytes. One node may count several times, because a client may read one extent in eight ranges.
const maxHolders = 32

// span is the bytes [from, to) of an extent.
type span struct{ from, to int64 }

func (s span) has(offset int64) bool { return s.from <= offset && offset < s.to }

// member is a node's entry in a distribution tree, for one range of the extent that the node reads. Like the
// range of the node's relay, it begins at the start of a block.
type member struct {
	span
	node, zone string
	parent     *member // nil if the node reads from the owner
	depth      int     // the number of members between this member and the owner
	isLoaded   bool
	keeps      bool // the node stores all that it reads
	// isHolder is true if the node has already read and stored the bytes, in an earlier tree for this extent. Such a
	// member has no parent.
	isHolder bool
	// isPlain is true if the node gets the bytes directly from the owner, without a referral, and does not relay them.
	isPlain bool
	// isClosed is true if the node has failed, is slow, or no longer has the bytes. Neither the node nor its
	// descendants then get new children.
	isClosed bool
	// isSlow is true if the node receives or sends so slowly that the members below it should find other parents.
	isSlow bool

	placed    time.Time
	last      progress // the progress in the member's last report
	delivered int64    // the highest offset that any of the member's children has reported
	// starved counts the consecutive progress reports in which the member has spent most of its time waiting for its
	// parent. outrun counts the consecutive reports in which the member was waiting in this way while another node was
	// far ahead and far faster.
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

// tree is the owner's record of which nodes read an extent, and from which parents. The owner receives progress reports
// from slow members, and learns when a node fails to read from its parent. It is not told when a member finishes. A
// tree does no I/O, and is not safe for concurrent use.
type tree struct {
	ownerZone string
	// members begins with the nodes that stored the bytes in an earlier tree (isHolder). The other members follow, the
	// oldest first. A node can have several members for one byte, if its later read began at an earlier byte.
	members []*member
	sending int        // the number of bodies that the owner is sending now
	sent    []progress // how far and how fast the owner sent its most recently closed bodies
	used    time.Time  // when the last request arrived, or the last body ended
}

// applicant is a node that asks the owner for a range of an extent, and needs a place in the extent's tree.
type applicant struct {
	span
	node string
	at   time.Time
	object.TreeRequest
	// staysPlain is true if the cluster is too small for a tree to help, so the node should read without a referral.
	staysPlain bool
}

// isOwn reports whether m is a member of the asking node that relays the first wanted byte.
func (a *applicant) isOwn(m *member) bool { return m.node == a.node && !m.isPlain && m.has(a.from) }

// end removes the members of a tree that is no longer in use. Members that have stored the bytes are kept, the newest
// first, so that they can be parents in a later tree (see member.isHolder).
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

// place decides from which parent the asking node reads its bytes. If isNew is true, m is a new member, and the node
// reads from m's parent. Otherwise the node is already in the tree for these bytes, and m is its existing member.
func (t *tree) place(a *applicant) (m *member, isNew bool) {
	usable := t.find(func(m *member) bool { return a.isOwn(m) && m.isOpen() && !m.isHolder })
	if usable != nil && a.Left == "" && a.Role != object.TreeInsist {
		return usable, false
	}
	wasSlow := t.leaveAll(a)
	m = &member{node: a.node, zone: a.Zone, isLoaded: a.IsLoaded, keeps: a.Keeps, isPlain: t.isAlone(a)}
	m.span = span{object.BlockStart(a.from), a.to}
	m.placed, m.last = a.at, progress{node: a.node, span: span{a.from, a.from}, at: a.at}
	// A node that is slow through no fault of its parent would also delay a new parent and new children. It therefore
	// reads from the owner, and gets no children.
	m.isClosed = wasSlow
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

// rejoinAt returns the offset up to which a node that has lost its parent reads from the owner. Normally that is the
// end of the wanted range. But the lost parent's children have stopped at slightly different offsets, and a sibling
// that is a little further ahead may already have rejoined the tree. The node then reads from the owner only up to that
// sibling's first byte, where it can join the sibling's branch.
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

// leaveAll removes all members that the asking node has for its first byte, and reports whether one of them was slow by
// itself. Children of a member that stayed would wait for the node's new relay, which could itself be below them.
func (t *tree) leaveAll(a *applicant) (wasSlow bool) {
	for own := t.find(a.isOwn); own != nil; own = t.find(a.isOwn) {
		t.leave(own, a)
		wasSlow = wasSlow || own.isSlowByItself()
	}
	return wasSlow
}

// leave removes own, an existing member of a node that asks the owner again. If the node reports that its parent has
// failed, that parent gets no new children. If the parent no longer had the bytes, the parent's whole branch gets no
// new children. The members of a branch advance together, so the other members have discarded the bytes too.
func (t *tree) leave(own *member, a *applicant) {
	// A holder is a node that stored the bytes in an earlier tree. If the parent was a holder and lacked the bytes,
	// remove all holders, because a purge or an eviction has probably removed the bytes from all of them.
	if a.LeftLacked && own.parent != nil && own.parent.isHolder {
		t.members = slices.DeleteFunc(t.members, func(m *member) bool { return m.isHolder && m.has(a.from) })
	}
	// Blame the parent or its branch only if the branch still accepts new children. Otherwise an earlier report has
	// already explained the failure.
	if own.parent.isOpen() {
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

// isAlone reports whether the asking node should get its bytes directly from the owner, without a referral. The usual
// reason is that no other node is reading these bytes.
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

// compare orders two candidate parents for the asking node, the better one first. It prefers, in this order:
//
//  1. a member in the same zone, because traffic between zones costs money;
//  2. a member that is not busy (isLoaded);
//  3. a member that stored the bytes in an earlier tree (isHolder), because it takes load off the owner;
//  4. a member that began in the node's first block, because it is the least likely to have dropped that block;
//  5. the member that is closer to the owner.
func (a *applicant) compare(x, y *member) int {
	first := object.BlockStart(a.from)
	rank := func(m *member) (rank int) {
		for _, isWorse := range [...]bool{m.zone != a.Zone, m.isLoaded, !m.isHolder, m.from < first} {
			if rank *= 2; isWorse {
				rank++
			}
		}
		return rank
	}
	return cmp.Or(cmp.Compare(rank(x), rank(y)), cmp.Compare(x.depth, y.depth))
}
