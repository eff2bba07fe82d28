package events

import (
	"maps"
	"testing"
	"testing/synctest"

	"rookery/internal/purge"
)

func sent(id string, d Details, names ...string) purge.Order {
	o := objects(names...)
	for o.ID = id; len(o.Details) < len(names); {
		o.Details = append(o.Details, d)
	}
	return o
}

func TestNameOfAnotherStoreBecomesAReset(t *testing.T) {
	const named = "changed secret"
	for why, c := range map[string]struct {
		id                 string
		details            Details
		clear, ifAmbiguous string
	}{
		"an operator's purge":      {"deploy", Details{}, named, named},
		"a checked notification":   {purge.WithholdingID, Details{Origin: 1}, named, named},
		"an uncertain one":         {purge.WithholdingID, Details{Cause: purge.Quiet, Resets: true}, reset, reset},
		"one without its details":  {purge.WithholdingID, Details{}, reset, reset},
		"one without an origin":    {purge.NotificationID, Details{Sequencer: "1"}, named, reset},
		"a write without origin":   {purge.WriteID, Details{Version: "v"}, named, named},
		"a write without details":  {purge.WriteID, Details{}, named, reset},
		"a write to other objects": {purge.WriteID, Details{Origin: 2}, reset, reset},
	} {
		t.Run(why, func(t *testing.T) {
			bubble(t, func(_ *testing.T, w *world) {
				for isAmbiguous, want := range map[bool]string{false: c.clear, true: c.ifAmbiguous} {
					w.Show(Buckets{"b": {Origin: 1, IsAmbiguous: isAmbiguous}})
					r := w.open("")
					w.apply(sent(c.id, c.details, "secret"))
					w.expect(r, want)
				}
			})
		})
	}
}

func TestResetWithoutANameReachesEveryFilterOnce(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		filter := Filter{Bucket: "b", Prefix: "other/", Suffix: ".jpg"}
		r, elsewhere := w.openWith(filter, ""), w.openWith(Filter{Bucket: "c"}, "")
		start := r.Cursor()
		w.apply(sent("1", Details{Cause: purge.Quiet, Resets: true}, "x", "y"), objects("other/a.jpg"))
		w.expect(elsewhere)
		live := w.expect(r, reset, "changed other/a.jpg")
		w.restart()
		if again := w.expect(w.openWith(filter, start), reset, "changed other/a.jpg"); again[0] != live[0] {
			t.Errorf("%+v from the disk, %+v before", again[0], live[0])
		}
		w.expect(w.openWith(filter, live[0].ID), "changed other/a.jpg")
	})
}

// changes lead from one set of buckets to another, in which b begins anew and "same" does not.
var changes = map[string][2]Buckets{
	"events are turned on":      {{"b": {}}, {"b": {Origin: 1}}},
	"the bucket is new":         {{}, {"b": {Origin: 1}}},
	"it shows other objects":    {{"b": {Origin: 2}}, {"b": {Origin: 1}}},
	"it becomes public":         {{"b": {Origin: 1}}, {"b": {Origin: 1, IsPublic: true}}},
	"every bucket is opened":    {{"*": {Origin: 1}}, {"*": {Origin: 1, IsPublic: true}}},
	"it passes to every bucket": {{"b": {}, "*": {Origin: 1}}, {"*": {Origin: 1}}},
	"it leaves every bucket":    {{"*": {Origin: 2}}, {"b": {Origin: 1}, "*": {Origin: 2}}},
	"every bucket has moved":    {{"*": {Origin: 2}}, {"*": {Origin: 1}}},
}

func withSame(buckets Buckets) Buckets {
	all := Buckets{"same": {Origin: 9}}
	maps.Copy(all, buckets)
	return all
}

func inBoth(name string) purge.Order {
	o := objects(name, name)
	o.Scopes[1].Bucket = "same"
	return o
}

// boot stops the process, and starts one that has neither applied the log nor a lease.
func (w *world) boot(buckets Buckets) {
	applied := w.state.PurgeIndex().Applied
	w.Stop(w.t.Context())
	w.shown, w.isLate = buckets, true
	w.start()
	w.state.Pass(applied)
}

// lease applies the tick that precedes a lease.
func (w *world) lease() {
	w.apply()
	w.state.Grant([16]byte{1}, w.o.Now(), w.limits.Keep)
}

func TestBucketBeginsAnewAtAReload(t *testing.T) {
	for why, c := range changes {
		t.Run(why, func(t *testing.T) {
			bubble(t, func(_ *testing.T, w *world) {
				w.Show(withSame(c[0]))
				slow, same := w.open(""), w.openWith(Filter{Bucket: "same"}, "")
				early := same.Cursor()
				w.apply(inBoth("private"))
				idle := w.open("")
				w.expect(idle)
				last := idle.Cursor()
				w.Show(withSame(c[1]))
				for _, r := range []*Reader{slow, w.open(early), w.open(last)} {
					w.expect(r, reset)
				}
				start, fresh := w.expect(idle, reset)[0].ID, w.open("").Cursor()
				w.Show(withSame(c[1]))
				w.apply(inBoth("public"))
				w.expect(idle, "changed public")
				w.expect(same, "changed private", "changed public")
				w.boot(withSame(c[1]))
				w.lease()
				w.expect(w.open(early), reset)
				w.expect(w.open(start), "changed public")
				w.expect(w.open(fresh), "changed public")
			})
		})
	}
}

func TestBucketBeginsAnewAfterTheNodeHasCaughtUp(t *testing.T) {
	for why, c := range changes {
		t.Run(why, func(t *testing.T) {
			bubble(t, func(_ *testing.T, w *world) {
				w.Show(withSame(c[0]))
				w.apply()
				last := w.open("").Cursor()
				w.boot(withSame(c[1]))
				w.apply(inBoth("while it was down"))
				w.boot(withSame(c[1]))
				w.apply(inBoth("private"))
				w.lease()
				ofAnotherNode := w.journal.Load().seal.cursor(endOf(w.state.PurgeIndex().Applied))
				w.apply(inBoth("public"))
				w.expect(w.open(last), reset)
				w.expect(w.open(ofAnotherNode), "changed public")
				w.expect(w.openWith(Filter{Bucket: "same"}, last), "changed while it was down", "changed private", "changed public")
			})
		})
	}
}

func TestTwoChangesWithoutAnEntryBetween(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		w.Show(Buckets{"b": {Origin: 1}})
		r := w.open("")
		between := r.Cursor()
		w.Show(Buckets{"b": {Origin: 2}})
		w.apply()
		w.expect(r, reset)
		w.expect(w.open(between), reset)
		w.apply(objects("a"))
		w.expect(r, "changed a")
	})
}

func TestBeginningSurvivesACrash(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		buckets := Buckets{"b": {Origin: 1}}
		w.boot(buckets)
		w.lease()
		start := w.open("").Cursor()
		synctest.Wait()
		w.disk.broken.Store(true)
		w.boot(buckets)
		w.apply(objects("a"))
		w.lease()
		w.expect(w.open(start), "changed a")
	})
}

func TestJournalWithoutKnownBeginningsGivesAReset(t *testing.T) {
	for why, between := range map[string]func(w *world) [][2][]byte{
		"they are damaged": func(*world) [][2][]byte { return [][2][]byte{{[]byte(beginningsKey), {format, 9}}} },
		"a process had no events": func(w *world) [][2][]byte {
			New(w.o).EraseFormer(w.t.Context())
			return nil
		},
	} {
		t.Run(why, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				buckets := Buckets{"b": {Origin: 1}}
				w.Show(buckets)
				start := w.open("").Cursor()
				w.apply(objects("private"))
				w.Stop(t.Context())
				if err := w.disk.Write(nil, between(w)); err != nil {
					t.Fatal(err)
				}
				w.shown, w.isLate = buckets, true
				w.start()
				w.apply()
				w.apply(objects("private"))
				w.lease()
				w.expect(w.open(start), reset)
			})
		})
	}
}

func TestJournalOf030BelongsToTheBucketsOfTheFirstStart(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.shown = Buckets{"b": {Origin: 1}}
		w.Show(w.shown)
		start := w.open("").Cursor()
		w.apply(objects("a"))
		w.Stop(t.Context())
		if err := w.disk.Write([][2][]byte{{[]byte(beginningsKey), []byte(beginningsKey + "\x00")}}, nil); err != nil {
			t.Fatal(err)
		}
		w.restart()
		w.expect(w.open(start), "changed a")
		w.shown, w.isLate = Buckets{"b": {Origin: 2}}, true
		w.restart()
		w.lease()
		w.expect(w.open(start), reset)
	})
}

func TestClosingABucketKeepsItsHistory(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		w.Show(Buckets{"b": {Origin: 1, IsPublic: true}})
		r := w.open("")
		w.apply(objects("public"))
		w.Show(Buckets{"b": {Origin: 1}})
		w.expect(r, "changed public")
	})
}
