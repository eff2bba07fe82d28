package validity_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
	"rookery/store"
)

func TestWhenANodeMayServeHits(t *testing.T) {
	granted := func(f *fixture) { f.Purges.Grant(council, f.Now(), 5*time.Second) }
	waived := func(f *fixture) { f.bucket.StaleWithoutLease = true }
	rules[bool]{
		"it may not without a lease":            {nil, false},
		"it may until its lease ends":           {given{granted, after(5*time.Second - 1)}, true},
		"it may not once its lease has ended":   {given{granted, after(5 * time.Second)}, false},
		"it may again under the next lease":     {given{granted, after(time.Minute), granted}, true},
		"it may if the bucket waives the lease": {given{waived}, true},
	}.check(t, func(f *fixture) bool { return f.IsLeased(f.key) }, noLease)
}

func TestWhichPurgesCoverAnInfo(t *testing.T) {
	noTagHeaders := func(f *fixture) { f.bucket.TagHeaders = nil }
	otherTag := purge.Scope{Kind: purge.Tag, Bucket: "b", Name: "u"}
	rules[purge.Validity]{
		"an info is alive without a purge":             {nil, purge.Alive},
		"a purge of its name makes it dead":            {given{purged(byName)}, purge.Dead},
		"a purge of its tag makes it dead":             {given{purged(byTag)}, purge.Dead},
		"each of its tags counts":                      {given{header(tagHeader, "s, u"), purged(otherTag)}, purge.Dead},
		"a soft purge makes it stale":                  {given{softPurged(byName)}, purge.Stale},
		"a merged mark makes it suspect":               {given{marksMerged}, purge.Suspect},
		"an info from another council is suspect":      {given{fromOtherCouncil}, purge.Suspect},
		"a purge of another name does not cover it":    {given{purged(another)}, purge.Alive},
		"a purge of another tag does not cover it":     {given{purged(otherTag)}, purge.Alive},
		"only the bucket's tag headers have tags":      {given{noTagHeaders, purged(byTag)}, purge.Alive},
		"a purge before its request does not cover it": {given{purged(byName), confirmed}, purge.Alive},
	}.check(t, func(f *fixture) purge.Validity { return f.CheckPurges(f.key, f.info) })
}

func TestAnInfoWithoutTagsIsCheckedWithoutAllocating(t *testing.T) {
	f := newFixture(t, purged(byTag))
	f.info.Header = nil
	expect(t, "allocations", testing.AllocsPerRun(100, func() { f.CheckPurges(f.key, f.info) }), 0)
}

func TestAGivenPurgeIndexReplacesThatOfTheInfo(t *testing.T) {
	f := newFixture(t, purged(byTag))
	expect(t, "an old info with a new index", f.CheckPurgesFrom(f.key, f.info, index(101)), purge.Alive)
	f.do(confirmed)
	expect(t, "a new info with an old index", f.CheckPurgesFrom(f.key, f.info, index(100)), purge.Dead)
}

func TestWhichPurgesCoverACached404(t *testing.T) {
	rules[purge.Validity]{
		"a purge of its name does":         {given{purged(byName)}, purge.Dead},
		"a purge of another name does not": {given{purged(another)}, purge.Alive},
		"a purge of a tag does not":        {given{purged(byTag)}, purge.Alive},
	}.check(t, func(f *fixture) purge.Validity { return f.CheckKey(f.key, index(100)) })
}

func TestAReaderIgnoresPurgesAfterItsArrival(t *testing.T) {
	// The reader arrives after the steps of each rule. Then the object is purged.
	rules[purge.Validity]{
		"an info with the index of the arrival is alive": {nil, purge.Alive},
		"an info with a later index is alive":            {given{func(f *fixture) { f.info.PurgeIndex.Applied++ }}, purge.Alive},
		"an info from before the arrival is checked":     {given{purged(another)}, purge.Dead},
		"an info from another council is checked":        {given{fromOtherCouncil}, purge.Suspect},
	}.check(t, func(f *fixture) purge.Validity {
		arrival := f.PurgeIndex()
		f.do(purged(byName), purged(byName))
		return f.CheckPurgesSince(f.key, f.info, arrival)
	})
}

func TestAHotObjectIsCheckedAgainAfterEachPurge(t *testing.T) {
	// The object is checked once before the steps of each rule.
	all := rules[bool]{
		"it stays alive without a purge":      {nil, true},
		"it outlives a purge of another name": {given{purged(another)}, true},
		"a purge of its name ends it":         {given{purged(byName)}, false},
		"a purge of its tag ends it":          {given{purged(byTag)}, false},
		"a soft purge ends it":                {given{softPurged(byName)}, false},
		"a change of the council ends it":     {given{func(f *fixture) { f.Purges.Join(otherCouncil) }}, false},
	}
	for name, rule := range all {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			hot := &store.HotObject{Info: *f.info}
			expect(t, "alive at first", f.IsAlive(f.key, hot), true)
			f.do(rule.given...)
			expect(t, "alive", f.IsAlive(f.key, hot), rule.want)
			expect(t, "alive at the next check", f.IsAlive(f.key, hot), rule.want)
			expect(t, "the result is cached", hot.Alive.Load() == f.Purges.Known(), rule.want)
		})
	}
}

func TestWhichDiskHitsAreUnpurged(t *testing.T) {
	// The bytes were stored at purge index 100.
	rules[bool]{
		"a hit outlives a purge of another name":           {given{purged(another)}, true},
		"a hard purge covers a hit":                        {given{purged(byName)}, false},
		"a soft purge covers a hit":                        {given{softPurged(byName)}, false},
		"an info from another council is not unpurged":     {given{fromOtherCouncil}, false},
		"a new info does not revive bytes purged by name":  {given{purged(byName), confirmed}, false},
		"a new info does not revive bytes purged by tag":   {given{purged(byTag), confirmed}, false},
		"a new info makes bytes usable after a soft purge": {given{softPurged(byName), confirmed}, true},
	}.check(t, func(f *fixture) bool { return f.IsUnpurged(f.key, &store.Hit{Info: *f.info, PurgeIndex: index(100)}) })
}

func TestWhichPurgeSetsTheMarkOfAnObject(t *testing.T) {
	noInfo := func(f *fixture) { f.info = nil }
	rules[object.PurgeIndex]{
		"the mark is 0 without a purge":             {nil, index(0)},
		"the newest purge that covers it sets it":   {given{purged(byName), purged(byTag), purged(another)}, index(102)},
		"a soft purge sets no mark":                 {given{softPurged(byName)}, index(0)},
		"purges by tag are ignored without an info": {given{purged(byName), purged(byTag), noInfo}, index(101)},
	}.check(t, func(f *fixture) object.PurgeIndex { return f.PurgeMark(f.key, f.info) })
}

func TestWhichMarkAReaderAppliesToBytes(t *testing.T) {
	rules[object.PurgeIndex]{
		"a purge before the info sets the mark":           {given{purged(byTag), purged(another), confirmed}, index(101)},
		"the mark does not exceed the info's purge index": {given{purged(byName)}, index(100)},
		"an info from another council does not limit it":  {given{purged(byName), fromOtherCouncil}, index(101)},
	}.check(t, func(f *fixture) object.PurgeIndex { return f.ReaderMark(f.key, f.info) })
}

func TestWhichRecordsAreTrusted(t *testing.T) {
	rules[bool]{
		"a record of this council is":            {nil, true},
		"an expired record is":                   {given{after(2 * lifetime)}, true},
		"a record under a soft purge is":         {given{softPurged(byName)}, true},
		"a record under a hard purge is not":     {given{purged(byName)}, false},
		"a record under a merged mark is not":    {given{marksMerged}, false},
		"a record of another council is not":     {given{fromOtherCouncil}, false},
		"a record that is marked suspect is not": {given{markedSuspect}, false},
	}.check(t, func(f *fixture) bool { return f.IsTrusted(f.key, f.info) })
}

func TestWhichPurgeIndexIsLater(t *testing.T) {
	f := newFixture(t)
	former, third := object.PurgeIndex{Council: otherCouncil, Applied: 500}, object.PurgeIndex{Council: [16]byte{3}}
	for name, rule := range map[string]struct {
		index, other object.PurgeIndex
		want         bool
	}{
		"a higher number is later":          {index(2), index(1), true},
		"an equal number is not later":      {index(2), index(2), false},
		"a lower number is not later":       {index(1), index(2), false},
		"the current council is later":      {index(1), former, true},
		"a former council is not later":     {former, index(1), false},
		"two former councils have no order": {former, third, false},
	} {
		t.Run(name, func(t *testing.T) { expect(t, "later", f.IsLater(rule.index, rule.other), rule.want) })
	}
}

func TestHowLongAReadWaitsForThePurgeThatItNames(t *testing.T) {
	const appliedAfter, never = timing.PurgeWait / 2, time.Hour // purge 101 is applied after appliedAfter
	for name, rule := range map[string]struct {
		mark            object.PurgeIndex
		patience, waits time.Duration
		want            error
	}{
		"it does not wait if it names no purge":       {object.PurgeIndex{}, never, 0, nil},
		"it does not wait for an applied purge":       {index(100), never, 0, nil},
		"it waits until the purge is applied":         {index(101), never, appliedAfter, nil},
		"it fails if the purge does not come in time": {index(102), never, timing.PurgeWait, context.DeadlineExceeded},
		"it fails when its context ends":              {index(101), time.Millisecond, time.Millisecond, context.DeadlineExceeded},
		"it fails at once for another council":        {object.PurgeIndex{Council: otherCouncil, Applied: 1}, never, 0, purge.ErrOtherCouncil},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			synctest.Test(t, func(t *testing.T) {
				f.Purges = purge.NewState() // its channel must belong to the bubble
				f.Purges.Join(council)
				f.Purges.Pass(100)
				defer time.AfterFunc(appliedAfter, func() { f.do(purged(another)) }).Stop()
				ctx, cancel := context.WithTimeout(t.Context(), rule.patience)
				defer cancel()

				began := time.Now()
				err := f.AwaitPurge(ctx, rule.mark)
				expect(t, "wait", time.Since(began), rule.waits)
				if !errors.Is(err, rule.want) {
					t.Errorf("got %v, want %v", err, rule.want)
				}
				expect(t, "the sender may try another node", errors.Is(err, object.ErrUnreachable), rule.want != nil)
			})
		})
	}
}
