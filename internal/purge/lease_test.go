package purge

import (
	"testing"
	"time"
	"unsafe"
)

// wallMoved returns t with its wall clock moved and its monotonic reading unchanged, as if the
// time had been set. Package time has no function for that, so wallMoved changes the 33 bits of
// seconds in time.Time directly.
func wallMoved(test *testing.T, t time.Time, seconds int64) time.Time {
	test.Helper()
	moved := t
	*(*uint64)(unsafe.Pointer(&moved)) += uint64(seconds) << 30
	if moved.Sub(t) != 0 || moved.UnixNano()-t.UnixNano() != seconds*int64(time.Second) {
		test.Fatal("time.Time has another layout than this test expects")
	}
	return moved
}

func TestALeaseEndsByEitherClock(t *testing.T) {
	const length = 5 * time.Second
	sent := time.Now()
	for name, c := range map[string]struct {
		now  time.Time
		want bool
	}{
		"when granted":                          {sent, true},
		"shortly before its end":                {sent.Add(length - 1), true},
		"at its end":                            {sent.Add(length), false},
		"long after its end":                    {sent.Add(time.Hour), false},
		"the machine slept":                     {wallMoved(t, sent, 6), false}, // its monotonic clock stood still
		"the time was set forward":              {wallMoved(t, sent.Add(time.Second), 4), false},
		"the time was set forward a little":     {wallMoved(t, sent.Add(time.Second), 3), true},
		"the time was set back, at the end":     {wallMoved(t, sent.Add(length), -3600), false},
		"the time was set back, before the end": {wallMoved(t, sent.Add(length-1), -3600), true},
		"no monotonic reading":                  {sent.Round(0).Add(length - 1), true},
		"no monotonic reading, at the end":      {sent.Round(0).Add(length), false},
	} {
		s := joined()
		s.Grant(ours, sent, length)
		if got := s.Leased(c.now); got != c.want {
			t.Errorf("%s: leased %v", name, got)
		}
	}
}

// TestALeaseGrantedAfterTheTimeWasSet extends a lease after the wall clock was set back.
func TestALeaseGrantedAfterTheTimeWasSet(t *testing.T) {
	s, sent := joined(), time.Now()
	s.Grant(ours, sent, 5*time.Second)
	later := wallMoved(t, sent.Add(time.Second), -100)
	s.Grant(ours, later, 5*time.Second)
	if now := wallMoved(t, sent.Add(5500*time.Millisecond), -100); !s.Leased(now) {
		t.Error("the later grant did not extend the lease")
	}
	if s.Leased(wallMoved(t, sent.Add(6*time.Second), -100)) {
		t.Error("the lease runs longer than the later grant")
	}
}

func TestLeaseEndsWithItsCouncil(t *testing.T) {
	sent := time.Now()
	granted := func() *State {
		s := joined()
		s.Grant(ours, sent, 5*time.Second)
		if !s.Leased(sent) || !s.LeaseEnd().Equal(sent.Add(5*time.Second)) {
			t.Fatalf("no lease, or until %v", s.LeaseEnd())
		}
		return s
	}
	s := granted()
	s.Revoke()
	if s.Leased(sent) || !s.LeaseEnd().IsZero() {
		t.Error("leased after it was revoked")
	}
	s.Grant(ours, sent.Add(time.Second), 5*time.Second)
	if !s.Leased(sent.Add(5 * time.Second)) {
		t.Error("what was revoked is never granted again")
	}
	s = granted()
	s.Join(theirs)
	if s.Leased(sent) {
		t.Error("the lease of the old council is still valid")
	}
	s = granted()
	s.Join(ours)
	if !s.Leased(sent) {
		t.Error("joining the same council ended the lease")
	}
	s.Apply(7, order(false, Scope{Kind: All}))
	if !s.Leased(sent) {
		t.Error("a purge ended the lease")
	}
}

func TestIgnoredGrants(t *testing.T) {
	sent := time.Now()
	s := joined()
	s.Grant(theirs, sent, time.Hour)
	if s.Leased(sent) {
		t.Error("leased by another council")
	}
	s.Grant(ours, sent, 5*time.Second)
	s.Grant(ours, sent.Add(-time.Second), 5*time.Second) // a late response to an earlier request
	s.Grant(ours, sent, 0)
	if !s.Leased(sent.Add(5*time.Second - 1)) {
		t.Error("an older grant shortened the lease")
	}
	none := NewState()
	none.Grant([16]byte{}, sent, time.Hour)
	if none.Leased(sent) {
		t.Error("leased without a council")
	}
}
