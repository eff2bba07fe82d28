package followed

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// readFor calls read 20 times a second.
func readFor(d time.Duration, read func(n int)) {
	for n := range int(d / (50 * time.Millisecond)) {
		read(n)
		time.Sleep(50 * time.Millisecond)
	}
}

func TestTheSampleFindsEachKindOfLostEvent(t *testing.T) {
	get := func(w *world) string { return w.do(0, http.MethodGet, "o").Text() }
	head := func(w *world) string { return w.do(1, http.MethodHead, "o").Field("ETag") }
	list := func(w *world) string { return w.list().Text() }
	overwrite, remove := func(w *world) { w.store.putUnseen("o", "new") }, func(w *world) { w.store.Delete(bucket, "o") }
	for name, c := range map[string]struct {
		exists bool
		read   func(*world) string
		change func(*world)
	}{
		"an overwrite":        {true, get, overwrite},
		"an overwrite, HEADs": {true, head, overwrite},
		"a deletion":          {true, get, remove},
		"a creation":          {false, head, overwrite},
		"a listed overwrite":  {true, list, overwrite},
		"a listed deletion":   {true, list, remove},
		"a listed creation":   {false, list, overwrite},
	} {
		t.Run(name, func(t *testing.T) {
			withSource(t, stream, "lists: 1h", func(w *world) {
				w.cache("unread")
				if c.exists {
					w.store.putUnseen("o", "old")
				}
				old := c.read(w)
				c.change(w)
				w.store.putUnseen("unread", "new")
				if got := c.read(w); got != old {
					t.Fatalf("got %q, want the cached %q", got, old)
				}
				readFor(30*time.Second, func(int) { c.read(w) })
				if c.read(w) == old {
					t.Errorf("after 30 s of reading, still got %q", old)
				}
				w.requireFollowed(false)
				w.expect("unread", "new")
			})
		})
	}
}

func TestTheSampleIsBoundedAndCounted(t *testing.T) {
	for _, c := range []struct{ burst, least, most int }{{1, 9, 12}, {20, 24, 31}} {
		withSource(t, stream, "", func(w *world) {
			w.cache("o")
			const checks = `rookery_origin_cause_requests_total{bucket="data",cause="check"} `
			counted := func() (n int) {
				_, rest, _ := strings.Cut(w.client.Get("http://10.0.0.1:9090/metrics").Text(), checks)
				_, _ = fmt.Sscan(rest, &n) // without the line, there was none
				return n
			}
			before := counted()
			got, _ := w.cost(func() {
				readFor(30*time.Second, func(int) {
					for range c.burst {
						w.do(0, http.MethodHead, "o")
					}
				})
			})
			if got < c.least || got > c.most || counted()-before != got {
				t.Errorf("%d hits in 30 s cost %d requests, and %d are counted; want %d to %d, all counted",
					600*c.burst, got, counted()-before, c.least, c.most)
			}
		})
	}
}

// The events of the direct writer are two seconds late, and a lifecycle rule deletes an object without any.
func TestTheSampleRaisesNoAlarmWithoutALoss(t *testing.T) {
	withEachSource(t, "lists: 1h", func(w *world) {
		expiry := time.Now().Add(20 * time.Second).UTC()
		w.store.PutText(bucket+"/expiring", "old", s3test.Meta{Header: http.Header{
			"X-Amz-Expiration": {`expiry-date="` + expiry.Format(http.TimeFormat) + `", rule-id="r"`},
		}})
		time.AfterFunc(time.Until(expiry), func() { w.store.Delete(bucket, "expiring") })
		readFor(time.Minute, func(n int) {
			if name := fmt.Sprint("busy/", n%7); n%10 == 0 {
				w.store.putUnseen(name, fmt.Sprint(n))
				time.AfterFunc(2*time.Second, func() { w.store.send(name, w.store.newRequest()) })
			}
			w.do(n%3, http.MethodGet, fmt.Sprint("busy/", n%8))
			w.do(n%3, http.MethodGet, "expiring")
			w.client.Get("http://10.0.0.1:8080/"+bucket+"?list-type=2&prefix=busy/", signer.Sign)
		})
		time.Sleep(noticeTime)
		w.requireFollowed(true)
	})
}

func TestAFallbackSurvivesARestartOfAllNodes(t *testing.T) {
	withSource(t, stream, "", func(w *world) {
		w.cache("o")
		w.store.putUnseen("o", "new")
		readFor(30*time.Second, func(int) { w.do(0, http.MethodGet, "o") })
		for _, n := range w.nodes {
			testkit.Must(w.t, n.Close(w.t.Context()))
		}
		w.nodes = nil
		w.start(*w.settings.Load())
		time.Sleep(time.Minute)
		w.requireFollowed(false)
		time.Sleep(10 * time.Minute)
		w.requireFollowed(true)
	})
}

func TestListsAreCachedOnlyWhileTheBucketIsFollowed(t *testing.T) {
	withEachSource(t, "lists: 1h", func(w *world) {
		w.list()
		w.expectCost("a repeated list", 0, func() { w.list().HeaderIs("X-Cache", "HIT") })
		w.store.put("announced", "new")
		time.Sleep(time.Second)
		w.list().BodyContains("<Key>announced</Key>")

		mend := w.failEvents()
		time.Sleep(maxAge)
		w.list()
		w.store.putUnseen("first", "new")
		w.list().BodyContains("<Key>first</Key>")
		w.store.putUnseen("second", "new")
		mend()
		time.Sleep(2 * recovery)
		w.list().BodyContains("<Key>second</Key>")
		w.list().HeaderIs("X-Cache", "HIT")
	})
}

func TestAMishandledHeadIsNoChange(t *testing.T) {
	withSource(t, stream, "", func(w *world) {
		w.cache("o")
		w.store.hidesFromHeads.Store(true)
		readFor(30*time.Second, func(int) { w.do(0, http.MethodGet, "o").HeaderIs("X-Cache", "HIT") })
		w.store.hidesFromHeads.Store(false)
		w.requireFollowed(true)
	})
}
