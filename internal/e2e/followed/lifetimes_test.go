package followed

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rookery/internal/testkit/web"
)

// readInEachWay sends a GET, a HEAD and a range for "o", and a GET for "missing", to each node.
func (w *world) readInEachWay() (reads int) {
	w.t.Helper()
	for node := range w.nodes {
		w.do(node, http.MethodGet, "o").BodyIs("old")
		w.do(node, http.MethodHead, "o").StatusIs(http.StatusOK)
		w.do(node, http.MethodGet, "o", web.Header("Range", "bytes=1-2")).BodyIs("ld")
		w.do(node, http.MethodGet, "missing").StatusIs(http.StatusNotFound)
	}
	return 4 * len(w.nodes)
}

func TestLifetimesHoldOnlyWhileEventsArrive(t *testing.T) {
	withEachSource(t, "", func(w *world) {
		w.cache("o")
		reads, again := w.readInEachWay(), func() { w.readInEachWay() }
		time.Sleep(time.Minute)
		w.expectCost("followed", 0, again)

		mend := w.failEvents()
		time.Sleep(maxAge)
		w.expectCost("without events", reads, again)

		mend()
		time.Sleep(recovery)
		w.expectCost("after the gap, for the object and the 404", 2, again)
		w.expectCost("followed again", 0, again)
	})
}

func TestAnEventPurgesOnlyItsNameOnAllNodes(t *testing.T) {
	withEachSource(t, "", func(w *world) {
		names := []string{"plain", "a b", "c+d", "100%", "e%20f"}
		w.cache(append(names, "o")...)
		w.readInEachWay()
		for _, name := range append(names, "missing") {
			w.store.put(name, "new")
			time.Sleep(250 * time.Millisecond)
			w.expect(name, "new")
		}
		w.expectCost("another object", 0, func() { w.expect("o", "old") })
	})
}

func TestListsGoToS3(t *testing.T) {
	withSource(t, stream, "", func(w *world) {
		w.list()
		w.store.putUnseen("unseen", "new")
		w.list().BodyContains("<Key>unseen</Key>")
	})
}

func (w *world) list() web.Response {
	w.t.Helper()
	return w.client.Get("http://10.0.0.1:8080/"+bucket+"?list-type=2", signer.Sign).RequireStatus(http.StatusOK)
}

func TestPrefetchingWorksOnlyWhileEventsArrive(t *testing.T) {
	withSource(t, stream, "prefetch: true", func(w *world) {
		isNextFetched := func(folder string) bool {
			name := func(i int) string { return fmt.Sprintf("%s/%03d", folder, i) }
			for i := range 100 {
				w.store.putUnseen(name(i), "old")
			}
			w.list()
			for i := range 20 {
				w.do(0, http.MethodGet, name(i)).BodyIs("old")
				time.Sleep(100 * time.Millisecond)
			}
			return w.store.Count("", bucket, name(20)) > 0
		}
		if !isNextFetched("a") {
			w.t.Error("a followed bucket got no prefetch, want one")
		}
		w.failEvents()
		time.Sleep(maxAge)
		if isNextFetched("b") {
			w.t.Error("got a prefetch without events, want none")
		}
	})
}

func TestAStoreWithoutEventsActsAsStrict(t *testing.T) {
	for name, state := range map[string]streamState{"no right": refused, "no streams": unknown, "silent": silent} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, stream, func(w *world) {
				w.store.setStreams(state)
				w.start(settings{cache: "profile: followed"})
				w.cache("o")
				w.readInEachWay()
				for _, name := range []string{"o", "missing"} {
					w.store.putUnseen(name, "new")
					w.expect(name, "new")
				}
				for _, ip := range nodeIPs {
					w.client.Get("http://" + ip + ":9090/ready").StatusIs(http.StatusOK)
				}
			})
		})
	}
}
