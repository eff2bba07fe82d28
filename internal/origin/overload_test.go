package origin

import (
	"testing"
	"time"
)

// load uses all slots of a limit for some seconds. takes returns the time to a header for a number of
// requests at once. It returns the requests that S3 answered, and the slots at the end.
func load(l *limit, clock *clock, seconds int, takes func(requests int) time.Duration) (answered float64, slots int) {
	for range seconds {
		slots, _, _ = l.load()
		l.mu.Lock()
		l.used = slots
		l.mu.Unlock()
		took := takes(slots)
		answered += float64(slots) / took.Seconds()
		clock.pass(time.Second)
		for range overloadSamples {
			l.observe(took)
		}
	}
	return answered, slots
}

func TestThePoolAdaptsToAnOverloadedS3(t *testing.T) {
	const base, perSecond, slots = 20 * time.Millisecond, 500, 100 // S3 needs 10 slots for all that it can do
	overloaded := func(requests int) time.Duration {
		return max(base, time.Duration(requests)*time.Second/perSecond)
	}
	clock := &clock{at: time.Unix(1e9, 0)}
	l := newLimit(slots, clock.now, newLimitCounters(testLabels()))
	l.observe(base)
	for range overloadSamples { // while there are few requests
		clock.pass(time.Second)
		l.observe(base)
	}
	answered, _ := load(l, clock, 60, overloaded)
	if answered < 60*perSecond*0.99 {
		t.Errorf("S3 answered %.0f requests in a minute, and can answer %d", answered, 60*perSecond)
	}
	low := slots
	for range 60 {
		_, now := load(l, clock, 1, overloaded)
		low = min(low, now)
	}
	if low > slots/3 || low < slots/4 {
		t.Errorf("the overloaded S3 gets at least %d requests at once", low)
	}
	if l.count.overloaded.Get() == 0 {
		t.Error("nothing was counted")
	}
	if _, now := load(l, clock, 60, func(int) time.Duration { return time.Second }); now != slots {
		t.Errorf("when S3 is slow for another reason it gets %d requests at once", now)
	}
}

// If S3's time does not depend on the number of requests, fewer of them would only cost throughput.
func TestASlowerS3KeepsItsSlots(t *testing.T) {
	clock := &clock{at: time.Unix(1e9, 0)}
	l := newLimit(100, clock.now, newLimitCounters(testLabels()))
	for _, took := range []time.Duration{20 * time.Millisecond, 100 * time.Millisecond, 30 * time.Millisecond, 300 * time.Millisecond} {
		answered, slots := load(l, clock, 60, func(int) time.Duration { return took })
		if most := 60 * 100 / took.Seconds(); slots != 100 || answered < 0.98*most {
			t.Errorf("%v: %d slots, %.0f of %.0f requests", took, slots, answered, most)
		}
	}
}
