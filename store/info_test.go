package store

import (
	"testing"
	"time"
)

func TestExtendKeepsASuspectInfo(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	for _, size := range []int64{10, HotMax + 1} {
		o := newThing("k", "1", size)
		o.put(t, s)
		first := o.info().Validated
		expect := func(err error, want time.Time) {
			t.Helper()
			if got, ok := s.Info(o.key()); err != nil || !ok || !got.Validated.Equal(want) || got.PurgeIndex != o.purgeIndex() {
				t.Errorf("got %+v and %v, want the time %v", got, err, want)
			}
		}
		expect(s.Extend(o.key(), o.version(), first.Add(-time.Hour)), first)
		expect(s.Extend(o.key(), o.version(), first.Add(time.Hour)), first.Add(time.Hour))
		expect(s.Suspect(o.key(), o.version()), time.Time{})
		expect(s.Extend(o.key(), o.version(), first.Add(2*time.Hour)), time.Time{})
		expect(s.Renew(o.key(), o.version(), first, o.purgeIndex()), first)
	}
}
