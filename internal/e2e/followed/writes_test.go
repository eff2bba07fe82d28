package followed

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/web"
)

// watch returns what a client of the bucket's events gets during a story.
func (w *world) watch(story func()) string {
	w.t.Helper()
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	res, err := web.Open(ctx, w.client.Via, http.MethodGet, "http://10.0.0.2:8080/"+bucket+"?events",
		web.Header("Accept", "text/event-stream"), signer.Sign)
	testkit.Must(w.t, err)
	defer res.Body.Close()
	story()
	time.AfterFunc(time.Second, cancel)
	text, _ := io.ReadAll(res.Body) // ends with the context's error
	return string(text)
}

func TestTheEventOfAnOwnWriteCostsNothing(t *testing.T) {
	withEachSource(t, "on_write: true", func(w *world) {
		if w.store.queue != nil {
			w.store.delayUploadEvents(3 * time.Second)
		}
		for node := range w.nodes {
			events := w.watch(func() {
				w.do(node, http.MethodPut, "o", web.Body(nodeIPs[node])).RequireStatus(http.StatusOK)
				w.expectCost("the reads of an upload", 0, func() {
					w.expect("o", nodeIPs[node])
					time.Sleep(5 * time.Second)
					w.expect("o", nodeIPs[node])
				})
			})
			if got := strings.Count(events, `"key":"o"`); got != 1 {
				w.t.Errorf("a client got %d events for one write, want 1:\n%s", got, events)
			}
		}
	})
}

func TestADirectWriteBesideAnOwnWriteIsPurged(t *testing.T) {
	withEachSource(t, "on_write: true", func(w *world) {
		w.store.delayUploadEvents(3 * time.Second)
		w.do(0, http.MethodPut, "o", web.Body("own")).RequireStatus(http.StatusOK)
		w.expect("o", "own")
		w.store.put("o", "direct")
		time.Sleep(time.Second)
		w.expect("o", "direct")
		w.store.put("o", "own") // with the ETag of the own write
		time.Sleep(time.Second)
		w.expect("o", "own")
	})
}

func TestADirectWritersEventWaitsForNothing(t *testing.T) {
	withSource(t, stream, "", func(w *world) {
		w.do(0, http.MethodPut, "own", web.Body("own")).RequireStatus(http.StatusOK)
		time.Sleep(time.Second)
		w.cache("o")
		w.store.put("o", "new")
		time.Sleep(25 * time.Millisecond)
		w.do(w.leader(), http.MethodGet, "o").BodyIs("new")
	})
}
