package followed

import (
	"net/http"
	"testing"
	"time"
)

// Nobody deletes these messages, so SQS delivers them again and again, to any node.
func TestAnUnreadableMessageIsAGap(t *testing.T) {
	for name, body := range map[string]string{
		"text":                 "changed was overwritten",
		"another form":         `{"bucket":"data","key":"changed"}`,
		"text from SNS":        `{"Type":"Notification","Message":"changed was overwritten"}`,
		"a transformed event":  `{"detail-type":"Object Created","detail":{"key":"changed"}}`,
		"a record without key": `{"Records":[{"eventName":"ObjectCreated:Put","s3":{"bucket":{"name":"data"}}}]}`,
	} {
		t.Run(name, func(t *testing.T) {
			withSource(t, queue, "", func(w *world) {
				w.cache("changed")
				w.do(0, http.MethodGet, "missing").StatusIs(http.StatusNotFound)
				w.store.putUnseen("changed", "new")
				w.store.putUnseen("missing", "new")
				w.store.queue.Send(body)
				time.Sleep(100 * time.Millisecond)
				w.expect("changed", "new")
				w.expect("missing", "new")
				time.Sleep(maxAge)
				w.requireFollowed(false)
			})
		})
	}
}

func TestUnreadableMessagesEndTheLifetimesUntilTenMinutesAfterTheLast(t *testing.T) {
	withSource(t, queue, "rules: [{match: fixed, freshness: {immutable: true}}]", func(w *world) {
		time.Sleep(5*time.Minute + recovery) // the notifications settle
		w.store.queue.Send("the first")
		time.Sleep(maxAge)
		w.cache("o", "fixed", "unread")
		for range 5 {
			time.Sleep(time.Minute)
			w.store.putUnseen("unread", "new")
			w.store.queue.Send("a further one")
			time.Sleep(time.Second)
			w.expectCost("an immutable object during the fallback", 0, func() { w.expect("fixed", "old") })
		}
		time.Sleep(9 * time.Minute)
		w.requireFollowed(false)

		time.Sleep(time.Minute + recovery)
		w.requireFollowed(true)
		w.expect("unread", "new")
		w.expectCost("an unchanged object", 1, func() { w.expect("o", "old") })
	})
}

func TestARedeliveredMessageIsNoFurtherGap(t *testing.T) {
	withSource(t, queue, "", func(w *world) {
		w.store.queue.Send("hello")
		time.Sleep(10*time.Minute + recovery)
		w.cache("o")
		time.Sleep(5 * time.Minute)
		w.expectCost("a cached object", 0, func() { w.expect("o", "old") })
		if got := w.store.queue.Len(); got != 1 {
			w.t.Errorf("the queue has %d messages, want the unreadable one", got)
		}
	})
}

func TestAnUnreadableMessageKeepsTheLifetimesOfOtherProfiles(t *testing.T) {
	inWorld(t, queue, func(w *world) {
		w.start(settings{cache: "freshness: {default: 1h}"})
		w.cache("o")
		w.store.queue.Send("hello")
		time.Sleep(recovery)
		w.expectCost("a cached object", 0, func() { w.expect("o", "old") })
	})
}
