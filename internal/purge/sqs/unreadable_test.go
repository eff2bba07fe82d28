package sqs

import (
	"fmt"
	"testing"

	"rookery/internal/testkit/sqstest"
)

func TestAnUnreadableMessageIsCoveredOnce(t *testing.T) {
	w := newWorld(t)
	expectMarks := func(deliveries int, want int64) {
		t.Helper()
		w.awaitMetric(fmt.Sprintf(`sqs_messages_total{outcome="unreadable"} %d`, deliveries))
		w.Send(sqstest.Created("acme", "a", deliveries)) // its deletion shows that the round before has ended
		w.awaitMetric(fmt.Sprintf(`sqs_messages_total{outcome="deleted"} %d`, deliveries))
		if got := w.marks.Load(); got != want {
			t.Fatalf("got %d merged marks after %d deliveries, want %d", got, deliveries, want)
		}
	}
	w.noMarks.Store(true)
	w.Send("hello")
	w.start()
	expectMarks(1, 0)
	w.noMarks.Store(false)
	w.Advance(visibility)
	expectMarks(2, 1)
	w.Advance(visibility)
	expectMarks(3, 1)
	w.Send("hello")
	expectMarks(4, 2)
}

func TestAFIFOQueueKeepsAnUnreadableMessageUntilItIsCovered(t *testing.T) {
	w := newWorld(t)
	w.Server = sqstest.StartFIFO(t)
	w.noMarks.Store(true)
	w.Send("hello")
	w.start()
	w.awaitMetric(`sqs_messages_total{outcome="kept"} 1`)
	w.noMarks.Store(false)
	w.Advance(visibility)
	w.awaitEmpty()
	if got := w.marks.Load(); got != 1 {
		t.Errorf("got %d merged marks, want 1", got)
	}
}
