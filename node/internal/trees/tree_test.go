package trees

import (
	"fmt"
	"math/bits"
	"slices"
	"testing"

	"rookery/internal/object"
)

const mib = 1 << 20

var whole = span{0, object.ExtentBytes}

func ask(t *tree, node string, s span, r object.TreeRequest) *member {
	r.Role = max(r.Role, object.TreeAsk)
	m, _ := t.place(&applicant{span: s, node: node, TreeRequest: r})
	return m
}

func parentOf(m *member) string {
	switch {
	case m.isPlain:
		return "plain"
	case m.parent == nil:
		return "owner"
	}
	return m.parent.node
}

// wantParents lets nodes ask for the whole extent. It takes the name of each node, and that of the parent it should get.
func wantParents(t *testing.T, in *tree, r object.TreeRequest, pairs ...string) {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := parentOf(ask(in, pairs[i], whole, r)); got != pairs[i+1] {
			t.Errorf("%s got the parent %s, want %s", pairs[i], got, pairs[i+1])
		}
	}
}

func TestDepthGrowsWithTheLogarithmOfTheReaders(t *testing.T) {
	for _, readers := range []int{24, 100, 1000} {
		in, children, depth := new(tree), map[*member]int{}, 0
		for i := range readers {
			m := ask(in, fmt.Sprint(i), whole, object.TreeRequest{})
			children[m.parent]++
			if depth = max(depth, m.depth+1); children[m.parent] > fanOut {
				t.Fatalf("%s has %d children, want at most %d", parentOf(m), children[m.parent], fanOut)
			}
		}
		if want := bits.Len(uint(readers - 1)); depth != want {
			t.Errorf("%d readers are up to %d hops from the owner, want %d", readers, depth, want)
		}
	}
}

func TestReadersOfDifferentBytesFormNoTree(t *testing.T) {
	in := new(tree)
	for i := range int64(8) {
		if m := ask(in, fmt.Sprint(i), span{i * 8 * mib, (i + 1) * 8 * mib}, object.TreeRequest{}); !m.isPlain {
			t.Errorf("range %d got the parent %s, want a plain body", i, parentOf(m))
		}
	}
	ask(in, "a", span{0, 8 * mib}, object.TreeRequest{})
	if m := ask(in, "b", whole, object.TreeRequest{}); parentOf(m) != "a" || m.to != 8*mib {
		t.Errorf("a whole read got the parent %s up to byte %d, want a, up to the end of its range", parentOf(m), m.to)
	}
}

func TestBytesEnterAZoneOnce(t *testing.T) {
	in, crossings := &tree{ownerZone: "0"}, 0
	for i := range 60 {
		m, from := ask(in, fmt.Sprint(i), whole, object.TreeRequest{Zone: fmt.Sprint((i + 1) % 3), Keeps: true}), in.ownerZone
		if m.parent != nil {
			from = m.parent.zone
		}
		if from != m.zone {
			crossings++
		}
	}
	if crossings > 3 { // the first two have taken the owner's places
		t.Errorf("the bytes have crossed zones %d times, want at most once for each zone", crossings)
	}
}

func TestALoadedNodeIsTheLastParent(t *testing.T) {
	in := new(tree)
	wantParents(t, in, object.TreeRequest{Keeps: true, IsLoaded: true}, "loaded", "owner")
	wantParents(t, in, object.TreeRequest{Keeps: true}, "a", "owner", "b", "a", "c", "a", "d", "b")
}

func TestASecondClientOfANodeReadsThere(t *testing.T) {
	in := new(tree)
	first := ask(in, "a", whole, object.TreeRequest{Keeps: true})
	if second := ask(in, "a", span{mib, 9 * mib}, object.TreeRequest{Keeps: true}); second != first {
		t.Errorf("got the new member %+v, want the node's first one", second)
	}
}

// The two nodes still have members from earlier reads, whose relays have ended. If each became a child of the other's
// old member, their new relays would wait for each other.
func TestANodeThatAsksAgainKeepsNoOldMemberForItsFirstBlock(t *testing.T) {
	const block = object.BlockBytes
	for name, c := range map[string]struct{ earlier, again []int64 }{
		"the earlier reads began later in the block": {earlier: []int64{block + 9}, again: []int64{block + 1, block + 20}},
		"each node has two old members":              {earlier: []int64{block, 0}, again: []int64{block, block}},
	} {
		in := new(tree)
		for _, from := range c.earlier {
			ask(in, "a", span{from, whole.to}, object.TreeRequest{Keeps: true})
			ask(in, "b", span{from, whole.to}, object.TreeRequest{Keeps: true})
		}
		old := slices.Clone(in.members)
		for i, node := range []string{"a", "b"} {
			m := ask(in, node, span{c.again[i], whole.to}, object.TreeRequest{Keeps: true, Left: node})
			for _, other := range old {
				if other.node == node && other.isOpen() {
					t.Errorf("%s: %s keeps the member %v beside %v, want it closed", name, node, other.span, m.span)
				}
			}
		}
	}
}

func TestTheUnalignedRangesOfAClientKeepTheirMembers(t *testing.T) {
	const size = 5_000_000
	for _, order := range [][]int64{{0, 1, 2}, {2, 1, 0}, {1, 0, 2}} {
		in := new(tree)
		for _, i := range order {
			ask(in, "a", span{i * size, (i + 1) * size}, object.TreeRequest{Keeps: true, Zone: "z"})
		}
		for _, i := range order {
			m := ask(in, "b", span{i * size, (i + 1) * size}, object.TreeRequest{Keeps: true, Zone: "z"})
			if parentOf(m) != "a" || m.to != (i+1)*size {
				t.Errorf("order %v: range %d got the parent %s up to byte %d, want a for all", order, i, parentOf(m), m.to)
			}
		}
	}
}

func TestTheOwnerSendsAnUnalignedRangeToTwoNodes(t *testing.T) {
	in := new(tree)
	for _, node := range []string{"a", "b"} {
		if m := ask(in, node, span{5_000_000, 10_000_000}, object.TreeRequest{Keeps: true}); parentOf(m) != "owner" {
			t.Errorf("%s got the parent %s, want the owner", node, parentOf(m))
		}
	}
}

func TestReportsCloseParents(t *testing.T) {
	grown := func() *tree {
		in := new(tree)
		wantParents(t, in, object.TreeRequest{Keeps: true},
			"a", "owner", "b", "owner", "a1", "a", "a2", "a", "b1", "b", "b2", "b", "a11", "a1")
		return in
	}
	// Neither a failed parent nor the members below it get children.
	wantParents(t, grown(), object.TreeRequest{Left: "a"}, "a1", "b1")
	wantParents(t, grown(), object.TreeRequest{Left: "a1"}, "a11", "a2")
	// A report counts even if a child of its sender has reported first.
	in := grown()
	wantParents(t, in, object.TreeRequest{Left: "a1"}, "a11", "a2")
	wantParents(t, in, object.TreeRequest{Left: "a"}, "a1", "b1")
	// The nodes below one root have dropped the same bytes.
	in = grown()
	wantParents(t, in, object.TreeRequest{Left: "a1", LeftLacked: true}, "a11", "b1")
	wantParents(t, in, object.TreeRequest{Left: "b1", LeftLacked: true}, "a11", "owner")
	wantParents(t, in, object.TreeRequest{}, "late", "a11")
	wantParents(t, grown(), object.TreeRequest{Role: object.TreeInsist, Left: "a1"}, "a11", "owner")
}

func TestOrphansFormOneTreeInAnyOrder(t *testing.T) {
	for ahead, want := range map[int64]int64{object.BlockBytes: mib + object.BlockBytes, mib / 2: mib + mib/2, 8 * mib: whole.to} {
		in, orphan := new(tree), object.TreeRequest{Left: "failed"}
		ask(in, "further", span{mib + ahead, whole.to}, orphan)
		if m := ask(in, "behind", span{mib, whole.to}, orphan); parentOf(m) != "owner" || m.to != want {
			t.Errorf("%d bytes behind: got the parent %s up to byte %d, want the owner up to %d", ahead, parentOf(m), m.to, want)
		}
	}
}
