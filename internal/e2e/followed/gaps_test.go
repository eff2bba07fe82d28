package followed

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/sqstest"
	"rookery/internal/testkit/web"
)

// The changes during a gap have no events. Nobody reads them before the bucket is followed again.
func TestNoGapIsForgotten(t *testing.T) {
	for name, gap := range map[string]func(w *world, change func()){
		"silence": func(w *world, change func()) {
			defer w.failEvents()()
			change()
			time.Sleep(maxAge)
		},
		"a short cut": func(w *world, change func()) {
			w.store.CutConnections()
			change()
		},
		"a restart of the store": func(w *world, change func()) {
			w.store.setStreams(down)
			defer w.store.setStreams(live)
			change()
			time.Sleep(3 * time.Second)
		},
		"a new leader": func(w *world, change func()) {
			leader := w.leader()
			w.network.Links.Split(nodeIPs[leader:leader+1], slices.Delete(slices.Clone(nodeIPs), leader, leader+1))
			defer w.network.Links.Heal()
			change()
			time.Sleep(maxAge)
		},
		"a reload of the bucket's S3": func(w *world, change func()) {
			w.reload(settings{cache: "profile: followed", s3: "timeout: 17s"})
			change()
		},
		"another profile": func(w *world, change func()) {
			w.reload(settings{cache: "freshness: {default: 1h}"})
			change()
			w.reload(settings{cache: "profile: followed"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSource(t, stream, "", func(w *world) {
				w.cache("o", "changed")
				w.readInEachWay()
				gap(w, func() {
					w.store.putUnseen("changed", "new")
					w.store.putUnseen("missing", "new")
				})
				time.Sleep(2 * recovery)
				w.requireFollowed(true)
				w.expectCost("an unchanged object", 1, func() { w.expect("o", "old") })
				w.expect("changed", "new")
				w.expect("missing", "new")
			})
		})
	}
}

func TestAReloadOfOtherSettingsIsNoGap(t *testing.T) {
	withEachSource(t, "", func(w *world) {
		w.cache("o")
		w.reload(settings{cache: "profile: followed, prefetch: true"})
		w.expectCost("at once", 0, func() { w.expect("o", "old") })
		time.Sleep(recovery)
		w.expectCost("later", 0, func() { w.expect("o", "old") })
	})
}

func TestANodeThatIsCutOffFallsBack(t *testing.T) {
	withSource(t, stream, "", func(w *world) {
		var names []string // each node owns some of them
		for i := range 20 {
			names = append(names, fmt.Sprint("o", i))
		}
		w.cache(names...)
		node := (w.leader() + 1) % len(nodeIPs)
		w.network.Links.Split(nodeIPs[node:node+1], slices.Delete(slices.Clone(nodeIPs), node, node+1))
		defer w.network.Links.Heal()
		for _, name := range names {
			w.store.put(name, "new")
		}
		time.Sleep(maxAge)
		for _, name := range names {
			w.expect(name, "new")
		}
	})
}

func TestAQueueWithABacklogActsAsStrict(t *testing.T) {
	withSource(t, queue, "", func(w *world) {
		w.cache("changed")
		w.store.queue.Delay(500 * time.Millisecond) // the nodes then take 250 messages a second
		for i := range 4000 {
			w.store.put(fmt.Sprint("other", i), "new")
		}
		w.store.put("changed", "new")
		time.Sleep(maxAge)
		w.expect("changed", "new")
		w.requireFollowed(false)

		w.store.queue.Delay(0)
		testkit.Wait{Every: time.Second}.Until(w.t, "an empty queue", func() bool { return w.store.queue.Len() == 0 })
		time.Sleep(recovery)
		w.requireFollowed(true)
	})
}

// No poll shows a message that SQS has hidden, so only its redelivery ends the old version.
func TestALostMessageCountsAtItsRedelivery(t *testing.T) {
	const redelivery = 30 * time.Second
	withSource(t, queue, "", func(w *world) {
		w.cache("changed")
		w.store.queue.Fail("ReceiveMessage", slices.Repeat([]sqstest.Fault{sqstest.Damage}, 100)...)
		time.Sleep(25 * time.Second) // until each waiting poll has the fault
		w.store.put("changed", "new")
		time.Sleep(time.Second)
		w.store.queue.Fail("ReceiveMessage")
		if got := w.store.queue.Len(); got != 1 {
			w.t.Fatalf("the queue has %d messages, want the hidden one", got)
		}
		time.Sleep(redelivery)
		w.expect("changed", "new")
	})
}

// noticeTime is ample time for the nodes to conclude that no event follows a change.
const noticeTime = time.Minute

func TestAChangeWithoutAnEventEndsTheLifetimesForTenMinutes(t *testing.T) {
	withSource(t, stream, "", func(w *world) {
		w.cache("listed", "unread")
		time.Sleep(time.Second) // a list counts only if it is newer than the copy
		w.store.putUnseen("listed", "new")
		w.list()
		time.Sleep(noticeTime)
		w.requireFollowed(false)

		w.store.putUnseen("unread", "new")
		time.Sleep(9*time.Minute - noticeTime)
		w.requireFollowed(false)
		time.Sleep(time.Minute + noticeTime)
		w.requireFollowed(true)
		w.expect("unread", "new")
	})
}

func TestOnlyUnexplainedChangesEndTheLifetimes(t *testing.T) {
	revalidate := func(w *world) web.Response {
		time.Sleep(3 * time.Second)
		return w.do(0, http.MethodGet, "o")
	}
	for name, c := range map[string]struct {
		change     func(w *world)
		isFollowed bool
	}{
		"an overwrite": {func(w *world) {
			w.store.putUnseen("o", "new")
			revalidate(w).BodyIs("new")
		}, false},
		"an overwrite with a late event": {func(w *world) {
			w.store.putUnseen("o", "new")
			revalidate(w).BodyIs("new")
			time.Sleep(5 * time.Second)
			w.store.send("o", w.store.newRequest())
		}, true},
		"a deletion": {func(w *world) {
			w.store.Delete(bucket, "o")
			revalidate(w).StatusIs(http.StatusNotFound)
		}, false},
		"a copy from before the subscription": {func(w *world) {
			w.store.CutConnections()
			w.store.putUnseen("o", "new")
			time.Sleep(recovery)
			revalidate(w).BodyIs("new")
		}, true},
		"a listed copy from before the subscription": {func(w *world) {
			w.store.CutConnections()
			w.store.putUnseen("o", "new")
			time.Sleep(recovery)
			w.list()
		}, true},
		"a new name": {func(w *world) {
			w.list()
			time.Sleep(time.Second)
			w.store.putUnseen("added", "new")
			w.list()
		}, false},
		"a new name since a list from before the subscription": {func(w *world) {
			w.list()
			w.store.CutConnections()
			w.store.putUnseen("added", "new")
			time.Sleep(recovery)
			w.list()
		}, true},
		"a 404 from before the subscription": {func(w *world) {
			w.do(0, http.MethodGet, "added").StatusIs(http.StatusNotFound)
			w.store.CutConnections()
			w.store.putUnseen("added", "new")
			time.Sleep(recovery)
			w.list()
			w.expect("added", "new")
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			withSource(t, stream, "rules: [{match: o, freshness: {default: 2s}}]", func(w *world) {
				w.cache("o")
				c.change(w)
				time.Sleep(noticeTime)
				w.requireFollowed(c.isFollowed)
			})
		})
	}
}
