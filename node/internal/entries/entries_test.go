package entries

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/validity"
)

var (
	anyVersion   = object.Version{}
	firstVersion = object.VersionOf(`"1"`, small)
	otherVersion = object.Version{9}
)

// These steps call the cache.

func put(f *fixture)                  { f.PutInfo(f.key, f.info) }
func dropped(v object.Version) step   { return func(f *fixture) { f.DropInfo(f.key, v) } }
func suspected(v object.Version) step { return func(f *fixture) { f.MarkSuspect(f.key, v) } }

// hugeHeaders makes the info too large for the store.
func hugeHeaders(f *fixture) {
	f.info.Header = []object.Field{{Name: "X-Amz-Meta-Huge", Value: strings.Repeat("x", object.MaxInfoBytes)}}
}

// numbered returns one of many distinct keys.
func numbered(n int) object.Key { return object.Key{Bucket: "b", Name: strconv.Itoa(n)} }

func TestWhichInfosAreStored(t *testing.T) {
	rules[bool]{
		"a cacheable info is stored":             {nil, true},
		"an info that the bucket forbids is not": {given{storingForbidden}, false},
		"an info that is too large is not":       {given{hugeHeaders}, false},
		"no info is stored on a full disk":       {given{diskFull}, false},
	}.check(t, func(f *fixture) bool {
		isStored := f.PutInfo(f.key, f.info)
		expect(f.t, "the store has the info", f.storedETag() != "", isStored)
		return isStored
	})
}

func TestWhatReplacesOrDropsAStoredInfo(t *testing.T) {
	rules[string]{
		"a new version replaces it":                      {given{newVersion, put}, `"2"`},
		"a new version that must not be stored drops it": {given{newVersion, storingForbidden, put}, ""},
		"a new version that cannot be stored drops it":   {given{newVersion, hugeHeaders, put}, ""},
		"new headers that cannot be stored leave it":     {given{hugeHeaders, put}, `"1"`},
		"a drop of its version drops it":                 {given{dropped(firstVersion)}, ""},
		"a drop of the zero version drops it":            {given{dropped(anyVersion)}, ""},
		"a drop of another version leaves it":            {given{dropped(otherVersion)}, `"1"`},
		"marking it suspect leaves it":                   {given{suspected(firstVersion)}, `"1"`},
		"marking another version suspect leaves it":      {given{suspected(otherVersion)}, `"1"`},
	}.check(t, (*fixture).storedETag, infoStored)
}

func TestWhenARevalidationWritesANewRecord(t *testing.T) {
	rules[bool]{
		"an unchanged object needs none": {given{infoStored}, false},
		"new headers need one":           {given{infoStored, newHeaders}, true},
		"an equal weak ETag needs one":   {given{weakETag, infoStored}, true},
	}.check(t, func(f *fixture) bool {
		before := f.Store.Stats().WrittenBytes
		f.do(after(time.Minute), purged(another), confirmed, put)
		got, _ := f.Store.Info(f.key)
		expect(f.t, "time of validation", got.Validated.Sub(start), time.Minute)
		expect(f.t, "purge index", got.PurgeIndex, index(101))
		expect(f.t, "tag", got.Get(tagHeader), f.info.Get(tagHeader))
		return f.Store.Stats().WrittenBytes > before
	})
}

func TestWhenAnObjectStaysInTheHotSet(t *testing.T) {
	newTime := func(f *fixture) { f.info.LastModified = start }
	fromReplica := func(f *fixture) { f.info.Replica = true }
	rules[bool]{
		"it stays if S3 confirms it":                    {given{after(time.Minute), purged(another), confirmed, put}, true},
		"it stays if another version is dropped":        {given{dropped(otherVersion)}, true},
		"it stays if another version is marked suspect": {given{suspected(otherVersion)}, true},
		"a new version drops it":                        {given{newVersion, put}, false},
		"new headers drop it":                           {given{newHeaders, put}, false},
		"new headers that cannot be stored drop it":     {given{hugeHeaders, put}, false},
		"a new Last-Modified drops it":                  {given{newTime, put}, false},
		"an info from a replica drops it":               {given{fromReplica, put}, false},
		"a partial info drops it":                       {given{partialInfo, put}, false},
		"an info that must not be stored drops it":      {given{storingForbidden, put}, false},
		"a drop of its version drops it":                {given{dropped(firstVersion)}, false},
		"a drop of the zero version drops it":           {given{dropped(anyVersion)}, false},
		"marking it suspect drops it":                   {given{suspected(firstVersion)}, false},
	}.check(t, (*fixture).isHot, infoStored, inHotSet)
}

func TestAnInfoIsSuspectUntilS3ConfirmsIt(t *testing.T) {
	rules[bool]{
		"the mark applies to the named version": {given{suspected(firstVersion)}, true},
		"the mark spares another version":       {given{suspected(otherVersion)}, false},
		"a confirmation removes the mark":       {given{suspected(firstVersion), confirmed, put}, false},
	}.check(t, func(f *fixture) bool {
		info, ok := f.Store.Info(f.key)
		expect(f.t, "stored", ok, true)
		return validity.IsSuspect(&info)
	}, infoStored)
}

func TestWhatRaisesTheChangeCount(t *testing.T) {
	for name, change := range map[string]step{
		"storing an info": put, "dropping an info": dropped(anyVersion), "marking an info suspect": suspected(firstVersion),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, infoStored)
			before := f.Changes(f.key)
			f.do(change)
			if got := f.Changes(f.key); before == 0 || got <= before {
				t.Errorf("got the counts %d and then %d, want rising ones above 0", before, got)
			}
		})
	}
}

func TestWhenAWriterLearnsTheChangeCount(t *testing.T) {
	rules[bool]{
		"it does for a stored info":      {nil, true},
		"it does for a renewed info":     {given{infoStored}, true},
		"it does not if the write fails": {given{hugeHeaders}, false},
		"it does not for a suspect info": {given{func(f *fixture) { f.info.Validated = time.Time{} }}, false},
	}.check(t, func(f *fixture) bool {
		known, _ := f.ReplaceInfo(f.key, f.info, new(f.LookUp(f.key, false)))
		if known != 0 {
			expect(f.t, "change count", known, f.Changes(f.key))
		}
		return known != 0
	})
}

func TestAnEntryIsOutdatedOnlyAfterAChange(t *testing.T) {
	f := newFixture(t)
	entry := f.LookUp(f.key, false)
	expect(t, "outdated at once", f.IsOutdated(f.key, &entry), false)
	f.do(put)
	expect(t, "outdated after a change", f.IsOutdated(f.key, &entry), true)
}

func TestTheTimeOfTheLastResponseOfS3IsRecorded(t *testing.T) {
	responded, minute := func(f *fixture) { f.NoteAbsence(f.key, false) }, after(time.Minute)
	others := func(n int) step {
		return func(f *fixture) {
			for i := range n {
				f.NoteAbsence(numbered(i), false)
			}
		}
	}
	rules[time.Time]{
		"a key without a response has the zero time": {given{others(1)}, time.Time{}},
		"the latest response counts":                 {given{responded, minute, responded, minute}, start.Add(time.Minute)},
		"a drop counts as a response":                {given{dropped(anyVersion), minute}, start},
		"the table has a limit":                      {given{responded, others(maxRecent)}, time.Time{}},
	}.check(t, func(f *fixture) time.Time { return f.NewerSince(f.key) })
}

// notFoundFor caches a 404 of S3 at purge index 100.
func notFoundFor(ttl time.Duration) step {
	return func(f *fixture) { f.Negative.Put(f.key, &object.OriginError{Status: 404}, index(100), ttl) }
}

func TestHowLongAnErrorStaysInTheNegativeCache(t *testing.T) {
	const ttl = 10 * time.Second
	copied := func(f *fixture) {
		f.Negative.Put(f.key, &object.OriginError{Status: 404, PurgeIndex: new(index(100))}, index(100), ttl)
	}
	removeCopy := func(f *fixture) { f.Negative.MarkListed(f.key) }
	overflow := func(f *fixture) {
		for i := range maxNegative {
			f.Negative.Put(numbered(i), &object.OriginError{Status: 404}, index(100), ttl)
		}
	}
	rules[bool]{
		"it stays for its TTL":                       {given{after(ttl - 1)}, true},
		"it ends with its TTL":                       {given{after(ttl)}, false},
		"a later error replaces its TTL":             {given{notFoundFor(time.Second), after(time.Second)}, false},
		"an error without a TTL does not replace it": {given{notFoundFor(0)}, true},
		"it does not apply to another key":           {given{func(f *fixture) { f.key.Version = "v1" }}, false},
		"an info ends it":                            {given{put}, false},
		"an info that must not be stored ends it":    {given{storingForbidden, put}, false},
		"Remove ends it":                             {given{func(f *fixture) { f.Negative.Remove(f.key) }}, false},
		"Clear ends it":                              {given{func(f *fixture) { f.Negative.Clear() }}, false},
		"RemoveCopy ends another node's error":       {given{copied, removeCopy}, false},
		"RemoveCopy leaves the node's own error":     {given{removeCopy}, true},
		"newer errors evict it from a full cache":    {given{overflow}, false},
	}.check(t, func(f *fixture) bool {
		cached, _ := f.Negative.Get(f.key)
		return cached != nil
	}, notFoundFor(ttl))
}

func TestACachedErrorIsACopyWithItsTTLAndPurgeIndex(t *testing.T) {
	f, original := newFixture(t), &object.OriginError{Status: 403, Code: "AccessDenied"}
	f.Negative.Put(f.key, original, index(7), 10*time.Second)
	f.do(after(4 * time.Second))
	got, purgeIndex := f.Negative.Get(f.key)
	if got == nil || got.PurgeIndex == nil {
		t.Fatalf("got %+v, want an error with a purge index", got)
	}
	expect(t, "error", *got, object.OriginError{Status: 403, Code: "AccessDenied", Remembered: 6 * time.Second, PurgeIndex: got.PurgeIndex})
	expect(t, "purge index in the error", *got.PurgeIndex, index(7))
	expect(t, "purge index", purgeIndex, index(7))
	expect(t, "the original", *original, object.OriginError{Status: 403, Code: "AccessDenied"})
}
