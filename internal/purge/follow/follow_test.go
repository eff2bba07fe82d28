package follow_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

func inBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func TestAnEventEndsOnlyItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, conditions{})
		cached := w.settle()
		w.send(created("a+b %41"))
		w.elapse(time.Millisecond)
		if got := w.serves("a+b %41", cached); got != "" {
			t.Errorf("the nodes %q serve the changed object, want none", got)
		}
		w.use(origin) // a reload that changes nothing
		for range 1000 {
			if w.elapse(700 * time.Millisecond); w.serves("other", cached) != "abc" {
				t.Fatalf("the nodes %q serve another object, want all", w.serves("other", cached))
			}
		}
	})
}

// In each gap, "k" changes and no purge names it.
func TestNoGapIsForgotten(t *testing.T) {
	for name, gap := range map[string]func(*world){
		"silence":       func(w *world) { w.change(func(c *conditions) { c.isDeaf = true }) },
		"a slow link":   func(w *world) { w.change(func(c *conditions) { c.pingEvery = 3 * time.Second }) },
		"a restart":     func(w *world) { w.send("close") },
		"a new leader":  func(w *world) { w.change(func(c *conditions) { c.leader = "b" }) },
		"no leader":     func(w *world) { w.change(func(c *conditions) { c.leader = "" }) },
		"no quorum":     func(w *world) { w.change(func(c *conditions) { c.hasNoVotes = true }); w.send(created("k")) },
		"a cut line":    func(w *world) { w.send(`{"Records":[{"eventName"` + "\n") },
		"a bad record":  func(w *world) { w.send(eventFor("s3:ObjectCreated:Put", "")) },
		"a lost bucket": func(w *world) { w.send(eventFor("s3:BucketRemoved:*", "")) },
		"a reload":      func(w *world) { w.use(origin + 1); w.use(origin) },
		"a burst": func(w *world) {
			for i := range 1500 {
				w.send(created(fmt.Sprint(i)))
			}
		},
	} {
		inBubble(t, name, func(t *testing.T) {
			w := newWorld(t, conditions{})
			cached := w.settle()
			gap(w)
			w.elapse(10 * time.Second)
			for i := range 400 {
				if got := w.serves("k", cached); got != "" {
					t.Fatalf("%d ms after the gap has begun, the nodes %q serve the old object", 10_000+100*i, got)
				}
				if w.elapse(100 * time.Millisecond); i == 200 {
					w.change(func(c *conditions) { *c = conditions{leader: "c", pingEvery: time.Second} })
				}
			}
			w.settle()
		})
	}
}

func TestOnlyANodeThatIsCutOffFallsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, conditions{})
		cached := w.settle()
		for _, cut := range []struct{ node, want string }{{"b", "ac"}, {"", "abc"}} {
			w.change(func(c *conditions) { c.cutOff = cut.node })
			if w.elapse(10 * time.Second); w.serves("k", cached) != cut.want {
				t.Errorf("with %q cut off, the nodes %q serve the object, want %q", cut.node, w.serves("k", cached), cut.want)
			}
		}
	})
}

func TestAStoreWithoutEventsIsAskedSeldom(t *testing.T) {
	denied := &object.OriginError{Status: http.StatusForbidden, Code: "AccessDenied"}
	for reason, c := range map[string]conditions{
		"AccessDenied": {refusal: denied}, "no stream": {firstLine: "<?xml version=\"1.0\"?>\n"},
	} {
		inBubble(t, reason, func(t *testing.T) {
			w := newWorld(t, c)
			w.elapse(5 * time.Minute)
			w.expectReason(reason)
			if applied := w.state.PurgeIndex().Applied; w.listens > 11 || applied > 0 {
				t.Errorf("got %d attempts and %d marks in five minutes, want at most 11 and none", w.listens, applied)
			}
		})
	}
}

func TestAChangeWithoutAnEventEndsTheLifetimesForTenMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, conditions{})
		cached := w.settle()
		w.followers["b"].Changed(bucket, keyOf("k"), object.Version{1}, 0)
		w.elapse(25 * time.Second)
		w.expectReason("without an event")

		// The fallback outlasts its leader, and a further change prolongs it.
		w.change(func(c *conditions) { c.leader = "c" })
		w.elapse(5 * time.Minute)
		w.followers["a"].Changed(bucket, keyOf("k"), object.Version{2}, 0)
		w.elapse(10 * time.Minute)
		w.expectReason("without an event")
		during := w.state.PurgeIndex()
		w.elapse(15 * time.Second)
		w.settle()
		if got := w.serves("other", cached) + w.serves("other", during); got != "" {
			t.Errorf("the nodes %q serve an object from before the fallback's end, want none", got)
		}
	})
}

func TestAnExplainedChangeIsNoAlarm(t *testing.T) {
	for name, explain := range map[string]func(*world){
		"a late event": func(w *world) { w.elapse(15 * time.Second); w.send(created("k")) },
		"a short gap":  func(w *world) { w.send("close") },
		"a long gap": func(w *world) {
			w.change(func(c *conditions) { c.isDeaf = true })
			w.elapse(time.Minute)
			w.change(func(c *conditions) { c.isDeaf = false })
		},
	} {
		inBubble(t, name, func(t *testing.T) {
			w := newWorld(t, conditions{})
			w.settle()
			w.followers["b"].Changed(bucket, keyOf("k"), object.Version{1}, 0)
			explain(w)
			w.elapse(time.Minute)
			w.settle()
		})
	}
}

func TestABacklogOfUnreadableMessagesBeginsOneFallback(t *testing.T) {
	for _, age := range []time.Duration{-time.Minute, 0, 9 * time.Minute, time.Hour} {
		inBubble(t, age.String(), func(t *testing.T) {
			w := newWorld(t, conditions{})
			before := w.settle()
			for range 20 {
				if err := w.followers["b"].NoticeUnreadable(t.Context(), []string{bucket}, time.Now().Add(-age)); err != nil {
					t.Fatal(err)
				}
				w.elapse(200 * time.Millisecond)
			}
			if marks := w.state.PurgeIndex().Applied - before.Applied; marks != 1 {
				t.Errorf("got %d merged marks, want 1", marks)
			}
			w.elapse(9 * time.Minute)
			w.expectReason("an unreadable message")
			w.elapse(time.Minute)
			w.settle()
		})
	}
}

func TestTheSummaryHasNoTextOfTheStore(t *testing.T) {
	const secret = "10.1.2.3"
	for want, c := range map[string]conditions{
		"s3:ListenBucketNotification": {refusal: &object.OriginError{Status: 403, Code: "AccessDenied", Message: secret}},
		"does not send its events":    {refusal: &object.OriginError{Status: 400, Code: secret}},
		"the subscription has failed": {refusal: fmt.Errorf("dial %s: %w", secret, errDown)},
	} {
		inBubble(t, want, func(t *testing.T) {
			w := newWorld(t, c)
			w.elapse(5 * time.Second)
			w.expectReason(secret)
			for name, f := range w.followers {
				if got := f.Status()[bucket].Summary; !strings.Contains(got, want) || strings.Contains(got, secret) {
					t.Errorf("node %s has the summary %q, want %q without the address", name, got, want)
				}
			}
		})
	}
}

// A store whose buffer holds 300 events has lost some if that many arrive at once, but not if they are spread out.
func TestABurstIsMeasuredByTheStoresBuffer(t *testing.T) {
	for pause, wantListens := range map[time.Duration]int{0: 2, 4 * time.Millisecond: 1} {
		inBubble(t, pause.String(), func(t *testing.T) {
			w := newWorld(t, conditions{buffer: 300})
			w.settle()
			for i := range 300 {
				w.send(created(fmt.Sprint(i)))
				w.elapse(pause)
			}
			w.elapse(time.Second)
			w.change(func(*conditions) {
				if w.listens != wantListens {
					t.Errorf("got %d subscriptions, want %d", w.listens, wantListens)
				}
			})
		})
	}
}
