package validity_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/buckets"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

func TestWhichBucketAnotherNodeGets(t *testing.T) {
	// After a reload, the fixture's bucket is the old one.
	reloaded := func(name string, originID uint64) step {
		return func(f *fixture) {
			b := *f.bucket
			b.Name, b.OriginID = name, originID
			f.Buckets.Store(&buckets.Set{name: &b})
		}
	}
	removed := func(f *fixture) { f.bucket.IsRemoved = true }
	describe := func(f *fixture, b *buckets.Bucket) string {
		switch b {
		case nil:
			return "none"
		case f.bucket:
			return "old"
		}
		return "new"
	}

	rules[string]{
		"a peer gets the bucket in use":                   {given{reloaded("b", 0)}, "new"},
		"a peer gets the wildcard bucket for other names": {given{reloaded(object.Every, 0)}, "new"},
		"a peer gets no bucket for an unknown name":       {given{reloaded("other", 0)}, "none"},
		"a peer gets no bucket that is removed":           {given{removed}, "none"},
		"a peer gets no bucket with another origin ID":    {given{reloaded("b", 7)}, "none"},
	}.check(t, func(f *fixture) string { return describe(f, f.MatchingBucket(f.key)) })
}

func TestAnotherOriginIDIsLoggedOnce(t *testing.T) {
	f := newFixture(t)
	f.key.OriginID++
	for range 3 {
		f.MatchingBucket(f.key)
	}
	expect(t, "warnings", strings.Count(f.log.String(), "level=WARN"), 1)
}

func TestWhichLifetimeApplies(t *testing.T) {
	ruleFor := func(pattern string) step {
		return func(f *fixture) {
			f.bucket.Rules = object.FreshnessRules{{Match: pattern, Freshness: object.Freshness{Default: time.Second}}}
		}
	}
	reloaded := func(f *fixture) {
		f.Buckets.Store(&buckets.Set{"b": {Name: "b", Freshness: object.Freshness{Default: time.Minute}}})
	}
	rules[time.Duration]{
		"the bucket sets the default":                     {nil, lifetime},
		"a rule for the name overrides the bucket":        {given{ruleFor("k*")}, time.Second},
		"a rule for other names does not apply":           {given{ruleFor("other*")}, lifetime},
		"the object's max-age overrides the default":      {given{cacheControl("max-age=5")}, 5 * time.Second},
		"a reload applies to objects that are cached":     {given{reloaded}, time.Minute},
		"a removed bucket still applies to running reads": {given{func(f *fixture) { f.bucket.IsRemoved = true }}, lifetime},
	}.check(t, func(f *fixture) time.Duration { return f.life().Fresh })
}

func TestHowLongAnInfoStaysFresh(t *testing.T) {
	rules[time.Duration]{
		"the TTL counts from the last confirmation":          {given{after(time.Minute)}, lifetime - time.Minute},
		"a stale info has a negative TTL":                    {given{after(lifetime + time.Minute)}, -time.Minute},
		"a failure of the index expires earlier infos":       {given{indexFailed}, timing.Expired},
		"a failure of the index does not raise a TTL":        {given{after(2 * lifetime), indexFailed}, -lifetime},
		"a failure of the index does not affect later infos": {given{indexFailed, after(time.Second), confirmed}, lifetime},
	}.check(t, func(f *fixture) time.Duration { return f.TTL(f.Now(), f.info, f.life()) })
}

func TestWhenAnInfoIsFresh(t *testing.T) {
	rules[bool]{
		"an info is fresh within its lifetime":        {given{after(lifetime - 1)}, true},
		"an info is stale at the end of its lifetime": {given{after(lifetime)}, false},
		"purges do not count":                         {given{purged(byName)}, true},
	}.check(t, func(f *fixture) bool { return f.IsFresh(f.key, f.info) })
}

func TestHowLongAnInfoIsFreshForARequest(t *testing.T) {
	maxSize := func(n int64) step { return func(f *fixture) { f.req.MaxSize = n } }
	recheck := func(f *fixture) { f.req.Purpose = object.ToRecheck }
	otherGone := func(f *fixture) { f.req.Suspect = object.Version{1} }
	aged, left := after(time.Minute), lifetime-time.Minute
	rules[time.Duration]{
		"a fresh info has the rest of its lifetime":        {given{aged}, left},
		"an info has no time left when its lifetime ends":  {given{after(lifetime)}, 0},
		"a stale info has no time left":                    {given{after(lifetime + time.Second)}, 0},
		"max-stale does not make a stale info fresh":       {given{after(lifetime + time.Second), maxStale(time.Hour)}, 0},
		"a failure of the index leaves no time":            {given{indexFailed}, 0},
		"an info that is marked suspect has no time left":  {given{markedSuspect}, 0},
		"purges do not count":                              {given{purged(byName)}, lifetime},
		"an object that must not be stored is refused":     {given{cacheControl("private, max-age=60")}, 0},
		"an object above the request's size is refused":    {given{maxSize(size - 1)}, 0},
		"an object of the request's size is accepted":      {given{maxSize(size)}, lifetime},
		"a reader of checksums refuses a partial info":     {given{partialInfo}, 0},
		"other readers accept a partial info":              {given{partialInfo, acceptsPartial}, lifetime},
		"a recheck refuses every info":                     {given{recheck}, 0},
		"a version that is reported gone is refused":       {given{reportedGone}, 0},
		"a report about another version does not count":    {given{otherGone}, lifetime},
		"no-cache refuses every info":                      {given{noCache}, 0},
		"max-age refuses an older info":                    {given{aged, maxAge(time.Minute - 1)}, 0},
		"max-age accepts an info of that age":              {given{aged, maxAge(time.Minute)}, left},
		"min-fresh refuses an info that expires sooner":    {given{aged, minFresh(left + 1)}, 0},
		"min-fresh accepts an info that lasts long enough": {given{aged, minFresh(left)}, left},
		"a HEAD that S3 must confirm is refused":           {given{aged, clientsHead, onHead(object.ConfirmPartial), bytesMissing}, 0},
		"a HEAD that needs no confirmation is accepted":    {given{aged, clientsHead, onHead(object.ConfirmPartial)}, left},
	}.check(t, func(f *fixture) time.Duration {
		return f.FreshFor(f.req, f.info, f.Now(), func() bool { return f.isWhole })
	})
}

func TestWhichHeadsS3MustConfirm(t *testing.T) {
	always, partial, aged := onHead(object.ConfirmAlways), onHead(object.ConfirmPartial), after(timing.JustConfirmed)
	short := cacheControl("max-age=100")
	rules[bool]{
		"never confirms no HEAD":                           {given{onHead(object.ConfirmNever), aged, bytesMissing}, false},
		"always confirms a wholly cached object":           {given{always, aged}, true},
		"partial confirms an object with missing bytes":    {given{partial, aged, bytesMissing}, true},
		"partial does not confirm a wholly cached object":  {given{partial, aged}, false},
		"partial confirms in the last tenth of a lifetime": {given{partial, short, after(90 * time.Second)}, true},
		"partial does not confirm before the last tenth":   {given{partial, short, after(90*time.Second - 1)}, false},
		"partial confirms in the last minute of an hour":   {given{partial, after(lifetime - time.Minute)}, true},
		"partial does not confirm before the last minute":  {given{partial, after(lifetime - time.Minute - 1)}, false},
		"an info that was just confirmed is exempt":        {given{always, after(timing.JustConfirmed - 1)}, false},
		"an immutable object is exempt":                    {given{always, aged, cacheControl("max-age=100, immutable")}, false},
		"a version ID is exempt":                           {given{always, aged, versionID("v1")}, false},
		"the version ID null is not exempt":                {given{always, aged, versionID("null")}, true},
		"only-if-cached is exempt":                         {given{always, aged, onlyIfCached}, false},
		"a lookup that is not a client's HEAD is exempt":   {given{always, aged, func(f *fixture) { f.req.Purpose = object.ToRead }}, false},
	}.check(t, func(f *fixture) bool {
		return f.ConfirmsOpen(f.req, f.info, f.life(), f.Now().Sub(f.info.Validated), func() bool { return f.isWhole })
	}, clientsHead)
}

func TestBytesAreLookedUpOnlyIfTheyDecideAboutAHead(t *testing.T) {
	expiring := after(lifetime - time.Second)
	rules[int]{
		"never needs no lookup":                            {given{onHead(object.ConfirmNever), after(time.Minute)}, 0},
		"always needs no lookup":                           {given{onHead(object.ConfirmAlways), after(time.Minute)}, 0},
		"partial needs one lookup":                         {given{onHead(object.ConfirmPartial), after(time.Minute)}, 1},
		"partial needs none for an info that expires soon": {given{onHead(object.ConfirmPartial), expiring}, 0},
	}.check(t, func(f *fixture) (lookups int) {
		f.ConfirmsOpen(f.req, f.info, f.life(), f.Now().Sub(f.info.Validated), func() bool { lookups++; return true })
		return lookups
	}, clientsHead)
}

func TestWhichReadsNeedAConfirmedGap(t *testing.T) {
	rules[bool]{
		"a read of the whole object needs it":   {nil, true},
		"a closed range needs it":               {given{byteRange(10, 99)}, true},
		"the version ID null needs it":          {given{versionID("null")}, true},
		"an open range does not":                {given{byteRange(10, math.MaxInt64)}, false},
		"only-if-cached does not":               {given{onlyIfCached}, false},
		"a variant does not":                    {given{func(f *fixture) { f.req.Key.Variant = "image:w=1" }}, false},
		"an object with a weak ETag does not":   {given{func(f *fixture) { f.info.ETag = `W/"1"` }}, false},
		"an immutable object does not":          {given{cacheControl("max-age=100, immutable")}, false},
		"a read of a fixed version ID does not": {given{versionID("v1")}, false},
	}.check(t, func(f *fixture) bool { return f.NeedsConfirmedGap(f.req, f.info) })
}

func TestWhichReadsMayMixVersions(t *testing.T) {
	suffix := func(f *fixture) { f.req.Range = object.Range{Kind: object.Suffix, Last: 10} }
	rules[bool]{
		"a range may":                           {given{byteRange(0, size-2)}, true},
		"a suffix may":                          {given{suffix}, true},
		"a range beyond the cached size may":    {given{byteRange(size, 2*size)}, true},
		"a read of the whole object cannot":     {nil, false},
		"a range with all bytes cannot":         {given{byteRange(0, 5*size)}, false},
		"a range that names its version cannot": {given{byteRange(0, 9), pinned}, false},
		"a HEAD cannot, even if it has a range": {given{byteRange(0, 9), head}, false},
	}.check(t, func(f *fixture) bool { return validity.MayMixVersions(f.req, f.info.Size) })
}
