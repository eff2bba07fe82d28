package sqs

import (
	"testing"
	"time"

	"rookery/internal/testkit/sqstest"
)

func TestAFIFOQueueKeepsUnreadableMessagesUntilTheNodeHasNoticedThem(t *testing.T) {
	w := newWorld(t)
	w.Server = sqstest.StartFIFO(t)
	w.readers = w.newReaders(w.set) // with the new queue's clock
	w.noMarks.Store(true)
	w.Send("older")
	w.Advance(time.Second)
	w.Send("newer")
	want := w.Now().Truncate(time.Millisecond)
	w.start()
	w.awaitMetric(`sqs_messages_total{outcome="kept"} 2`)
	w.noMarks.Store(false)
	w.Advance(visibility)
	w.awaitEmpty()
	if got := locked(w, &w.noticed); !got.Equal(want) {
		t.Errorf("the node got the time %v, want that of the newer message, %v", got, want)
	}
}
