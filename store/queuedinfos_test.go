package store

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// indexedTime returns the time of validation in the index entry of an object's info, and whether there is an entry.
func indexedTime(s *Store, o thing) (time.Time, bool) {
	e, err := s.reader.infoEntry(o.key().Hash())
	return e.validated, err == nil
}

// The index may lag behind the lookups only while it makes an info look older than it is.
func TestOnlyChangesThatMakeAnInfoNewerAreHeld(t *testing.T) {
	o := newThing("k", "v", 4<<10)
	first := o.info().Validated
	later, earlier := first.Add(time.Hour), first.Add(-time.Hour)
	renew := func(at time.Time) func(*Store) error {
		return func(s *Store) error { return s.Renew(o.key(), o.version(), at, o.purgeIndex()) }
	}
	suspect := func(s *Store) error { return s.Suspect(o.key(), o.version()) }
	drop := func(s *Store) error { return s.DropInfo(o.key(), object.Version{}) }
	type changes []func(*Store) error
	for name, c := range map[string]struct {
		changes
		indexed, seen time.Time
	}{
		"a renewal":                   {changes{renew(later)}, first, later},
		"a renewal with a high Age":   {changes{renew(earlier)}, earlier, earlier},
		"a suspicion":                 {changes{suspect}, time.Time{}, time.Time{}},
		"a suspicion after a renewal": {changes{renew(later), suspect}, time.Time{}, time.Time{}},
		"a drop after a renewal":      {changes{renew(later), drop}, time.Time{}, time.Time{}},
	} {
		onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
			expect := func(when string, indexed time.Time) {
				synctest.Wait()
				if got, _ := indexedTime(d.Store, o); !got.Equal(indexed) {
					t.Errorf("%s, %s: got the time %v in the index, want %v", name, when, got, indexed)
				}
				if got, _ := d.Info(o.key()); !got.Validated.Equal(c.seen) {
					t.Errorf("%s, %s: got an info of %v, want one of %v", name, when, got.Validated, c.seen)
				}
			}
			o.put(t, d.Store)
			d.Flush()
			for _, change := range c.changes {
				testkit.Must(t, change(d.Store))
			}
			expect("at once", c.indexed)
			time.Sleep(tickEvery)
			expect("after a tick", c.seen)
		})
	}
}

func TestHeldRenewalsTakeLittleMemoryAndOutlastARestart(t *testing.T) {
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		all, later := sized("stored", 5000, 1), time.Unix(1_800_000_000, 0)
		for _, o := range all {
			o.putInfo(t, d.Store)
		}
		d.Flush()
		for _, o := range all {
			testkit.Must(t, d.Renew(o.key(), o.version(), later, o.purgeIndex()))
		}
		synctest.Wait()
		if got, most := d.reader.queued.bytes, int64(queuedInfoBytes/2+changeBytes); got == 0 || got > most {
			t.Errorf("got %d bytes of held renewals, want 1 to %d", got, most)
		}
		d.restart()
		for _, o := range all {
			if got, _ := d.Info(o.key()); !got.Validated.Equal(later) {
				t.Fatalf("%s: got an info of %v, want one of %v", o.Key, got.Validated, later)
			}
		}
	})
}

// countingEngine counts the lookups and the commits of an index.
type countingEngine struct {
	engine
	gets, commits atomic.Int64
}

func (e *countingEngine) Get(key []byte) ([]byte, io.Closer, error) {
	e.gets.Add(1)
	return e.engine.Get(key)
}

func (e *countingEngine) newBatch() batch {
	e.commits.Add(1)
	return e.engine.newBatch()
}

func TestRepeatedRenewalsShareOneCommitAndNeedNoLookup(t *testing.T) {
	for _, size := range []int64{0, 4 << 10, HotMax + 1} {
		onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
			d.awaitFilter()
			o := newThing("k", "v", size)
			o.put(t, d.Store)
			d.Flush()
			validated := o.info().Validated
			confirm := func() {
				validated = validated.Add(time.Millisecond)
				o.mustHave(t, d.Store)
				testkit.Must(t, d.Renew(o.key(), o.version(), validated, o.purgeIndex()))
				if info, _ := d.Info(o.key()); !info.Validated.Equal(validated) || size > 0 && !d.Has(o.key(), o.version(), 0) {
					t.Fatalf("%d bytes: got an info of %v, want one of %v and its chunk", size, info.Validated, validated)
				}
			}
			confirm()
			d.Flush()
			synctest.Wait()
			ix := d.db.usable()
			counted := &countingEngine{engine: ix.db}
			ix.db = counted
			for range 2 {
				for range 100 {
					confirm()
				}
				d.Flush()
			}
			if gets, commits := counted.gets.Load(), counted.commits.Load(); gets != 0 || commits != 2 {
				t.Errorf("%d bytes: got %d lookups and %d commits, want 0 and 2", size, gets, commits)
			}
			if info, _ := d.Info(o.key()); !info.Validated.Equal(validated) {
				t.Errorf("%d bytes: got an info of %v after the commit, want one of %v", size, info.Validated, validated)
			}
		})
	}
}
