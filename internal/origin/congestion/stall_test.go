package congestion

import (
	"testing"
	"time"
)

var spare = Request{Class: Get, IsOptional: true, IsSpare: true}

// stall sends a read that gets no response, and returns the time at which that shows.
func stall(t *testing.T, c *Controller, now time.Time) time.Time {
	t.Helper()
	ticket := c.Begin(reads, now)
	now = now.Add(c.StallsAfter(ticket))
	if !c.Stall(ticket, now) {
		t.Fatal("a read without any response has not stalled")
	}
	c.End(ticket, Unknown, 0, now)
	return now
}

func TestSparesPauseLongerWhileStallsReturn(t *testing.T) {
	c, now := New(initialSize, ceiling), time.Unix(1e9, 0)
	for _, step := range []struct{ calm, want time.Duration }{
		{0, time.Second}, {0, 4 * time.Second}, {0, 16 * time.Second}, {0, 30 * time.Second}, {time.Minute, time.Second},
	} {
		now = stall(t, c, now.Add(step.calm)).Add(step.want)
		isEarly, _ := c.Allows(spare, now.Add(-ms))
		isDue, _ := c.Allows(spare, now)
		if isEarly || !isDue {
			t.Fatalf("a spare request is allowed just before %v: %v, and then: %v; want false and true", step.want, isEarly, isDue)
		}
	}
}

func TestASlowResponseBesideOthersIsNoStall(t *testing.T) {
	c, now := New(initialSize, ceiling), time.Unix(1e9, 0)
	hung, other := c.Begin(reads, now), c.Begin(reads, now.Add(370*ms))
	due := now.Add(c.StallsAfter(hung))
	c.End(other, Accepted, 30*ms, now.Add(400*ms))
	if c.Stall(hung, due) {
		t.Error("a read has stalled, although the store has just responded to another")
	}
}

func TestASlowStoreStallsLater(t *testing.T) {
	c, now := New(initialSize, ceiling), time.Unix(1e9, 0)
	c.End(c.Begin(reads, now), Accepted, time.Second, now.Add(time.Second))
	if got := c.StallsAfter(c.Begin(spare, now.Add(time.Second))); got != 4*time.Second {
		t.Errorf("got a stall after %v, want 4s", got)
	}
}
