package listings

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"

	"rookery/internal/object"
)

// All lists but the first have the same body, so the requester must travel with a digest too.
func TestRequesterArrivesWithEntriesAndDigests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(testNode)
		c, _ := connect(t, n)
		for i, want := range []struct{ isOwn, isReplica bool }{{false, false}, {true, false}, {false, true}, {true, true}, {true, false}} {
			l := listingOf(2)
			l.IsOwn, l.Replica = want.isOwn, want.isReplica
			c.Announce(t.Context(), l)
			synctest.Wait()
			if got := n.applied[i]; got.IsOwn != want.isOwn || got.Replica != want.isReplica {
				t.Errorf("got IsOwn %v and Replica %v, want %+v", got.IsOwn, got.Replica, want)
			}
		}
		if want := []string{entriesPath, entriesPath, digestPath, digestPath, digestPath}; !slices.Equal(n.paths, want) {
			t.Errorf("got the requests %q, want %q", n.paths, want)
		}
	})
}

func TestAListWithoutAKnownRequesterIsANodesOwn(t *testing.T) {
	for _, header := range []http.Header{{}, {requesterHeader: {"another"}}} {
		for _, isReplica := range []bool{false, true} {
			l := &object.Listing{Replica: isReplica}
			decodeRequester(header, l)
			if !l.IsOwn || l.Replica != isReplica {
				t.Errorf("%v: got %+v, want IsOwn, and Replica %v", header, l, isReplica)
			}
		}
	}
}
