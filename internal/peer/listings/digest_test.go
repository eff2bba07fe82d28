package listings

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

// expectRequests announces a listing, and checks that a node has applied it once, after requests to these paths.
func expectRequests(t *testing.T, from *Client, l *object.Listing, to *testNode, paths ...string) {
	t.Helper()
	to.paths, to.applied = nil, nil
	l.Page = object.PageID{Request: l.Page.Request + 1, Content: 1 << 63}
	from.Announce(t.Context(), l)
	from.work.Wait()
	if !slices.Equal(to.paths, paths) || len(to.applied) != 1 {
		t.Fatalf("requests %q applied %d listings, want %q and one", to.paths, len(to.applied), paths)
	}
	got := to.applied[0]
	if !slices.Equal(got.Entries, l.Entries) || !got.Sent.Equal(l.Sent) ||
		got.Bucket != l.Bucket || got.OriginID != l.OriginID || got.Replica != l.Replica || got.Page != l.Page {
		t.Fatalf("applied %+v, want %+v", got, l)
	}
}

func expectDigests(t *testing.T, c *Client, matched, missed uint64) {
	t.Helper()
	if n := c.count; n.matched.Get() != matched || n.missed.Get() != missed || n.failed.Get() != 0 {
		t.Errorf("%d matched, %d missed, %d failed; want %d, %d, 0",
			n.matched.Get(), n.missed.Get(), n.failed.Get(), matched, missed)
	}
}

func TestOnlyAnUnchangedPageIsSentAsADigest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &testNode{}
		c, _ := connect(t, n)
		expectRequests(t, c, listingOf(3), n, entriesPath)
		time.Sleep(time.Hour) // the kept page is applied with the time of the new list
		expectRequests(t, c, listingOf(3), n, digestPath)
		changed := listingOf(3)
		changed.Entries[1].ETag = `"other"`
		expectRequests(t, c, changed, n, entriesPath)
		expectRequests(t, c, changed, n, digestPath)
		expectRequests(t, c, listingOf(3), n, digestPath)
		expectDigests(t, c, 3, 0)
	})
}

func TestNodeThatLacksThePageGetsTheEntries(t *testing.T) {
	for name, lose := range map[string]func(*testing.T, *network, *testNode){
		"restarted": func(t *testing.T, w *network, n *testNode) { t.Helper(); n.client = w.newClient(t, "0") },
		"evicted": func(_ *testing.T, _ *network, n *testNode) {
			for i := range maxRecentBytes / 100_000 * 2 {
				n.client.recent.keep(numberedPage(i, 100_000))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, other := &testNode{}, &testNode{}
				w := newNetwork(t, n, other)
				c := w.newClient(t, "")
				expectRequests(t, c, listingOf(3), n, entriesPath)
				lose(t, w, n)
				expectRequests(t, c, listingOf(3), n, digestPath, entriesPath)
				expectRequests(t, c, listingOf(3), n, digestPath)
				expectDigests(t, c, 3, 1)
				if got := c.count.delivered.Get(); got != 6 {
					t.Errorf("%d messages delivered, want 6", got)
				}
			})
		})
	}
}

func TestSecondRequestDoesNotExtendTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &testNode{delay: 200 * time.Millisecond}
		c, _ := connect(t, n)
		c.recent.keep(appendListing(nil, listingOf(3)))
		if waited := announce(t, c, 3); waited != maxWait {
			t.Errorf("waited %v, want %v", waited, maxWait)
		}
		c.work.Wait()
		if _, applied := n.counts(); applied != 1 || c.count.late.Get() != 1 {
			t.Errorf("%d applied, %d late; want one each", applied, c.count.late.Get())
		}
	})
}

func TestUnchangedListIsCheapAtEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := make([]*testNode, 48)
		for i := range nodes {
			nodes[i] = &testNode{}
		}
		w := newNetwork(t, nodes...)
		announce(t, nodes[0].client, 1000)
		for i, n := range nodes[:6] {
			w.bytes.Store(0)
			announce(t, n.client, 1000)
			expectDigests(t, n.client, 47, 0)
			if got := w.bytes.Load(); got > 20_000 {
				t.Errorf("the list at node %d took %d bytes, want at most 20,000", i, got)
			}
		}
	})
}

func TestMalformedMessagesAreNeitherAppliedNorKept(t *testing.T) {
	var c Client
	n, mux := &testNode{}, http.NewServeMux()
	c.Handle(mux, n)
	d, _ := c.recent.keep(appendListing(nil, listingOf(3)))
	whole, entries := append(encodeTime(now, now), d[:]...), encode(listingOf(4))
	bad := map[string][][]byte{
		digestPath:  {append(slices.Clone(whole), 0), append([]byte{1}, whole[1:]...)},
		entriesPath: {entries[:len(entries)-1]},
	}
	for length := range whole {
		bad[digestPath] = append(bad[digestPath], whole[:length])
	}
	for path, messages := range bad {
		for _, message := range messages {
			w := httptest.NewRecorder()
			mux.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, bytes.NewReader(message)))
			if w.Code != http.StatusBadRequest {
				t.Errorf("%s with %q: status %d, want 400", path, message, w.Code)
			}
		}
	}
	if len(n.applied) != 0 || c.recent.pages.Len() != 1 {
		t.Errorf("%d applied, %d kept; want 0 and 1", len(n.applied), c.recent.pages.Len())
	}
}
