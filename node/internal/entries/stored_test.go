package entries

import (
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/node/internal/validity"
)

func (f *fixture) isDiskHit() bool { return f.isHit(f.ReadDiskHit(f.req)) }

// checkDiskHits checks rules for both kinds of hits that take one read from the disk. The object is stored after the
// steps of each rule.
func checkDiskHits(t *testing.T, r rules[bool]) {
	isHit := func(f *fixture) bool {
		f.do(onDisk)
		return f.isDiskHit()
	}
	t.Run("small object", func(t *testing.T) { r.check(t, isHit) })
	t.Run("short range", func(t *testing.T) { r.check(t, isHit, sized(large), byteRange(70_000, 75_000)) })
}

func TestWhichObjectsAreDiskHits(t *testing.T) { checkDiskHits(t, hitRules) }

func TestADiskHitNeedsUnpurgedBytes(t *testing.T) {
	checkDiskHits(t, rules[bool]{
		"a new info does not revive bytes purged by name":  {given{purged(byName), confirmed}, false},
		"a new info does not revive bytes purged by tag":   {given{purged(byTag), confirmed}, false},
		"a new info makes bytes usable after a soft purge": {given{softPurged(byName), confirmed}, true},
	})
}

func TestWhichRequestsAreDiskHits(t *testing.T) {
	rules[bool]{
		"a range of a small object is":          {given{onDisk, byteRange(5, 2*small)}, true},
		"a HEAD is not":                         {given{onDisk, head}, false},
		"a range beyond the object is not":      {given{onDisk, byteRange(small, small)}, false},
		"a GET of an unknown object is not":     {nil, false},
		"a GET of missing bytes is not":         {given{infoStored}, false},
		"a GET of a large object is not":        {given{sized(large), onDisk}, false},
		"a long range of a large object is not": {given{sized(large), onDisk, byteRange(0, 100_000)}, false},
	}.check(t, (*fixture).isDiskHit)
}

func TestADiskHitIsDescribedAndCounted(t *testing.T) {
	f := newFixture(t, onDisk, after(time.Minute))
	f.req.Lent = &object.Result{Stored: true}
	res := f.ReadDiskHit(f.req)
	if res != f.req.Lent {
		t.Fatalf("got the result %p, want the lent one at %p", res, f.req.Lent)
	}
	expect(t, "source", res.Source, object.SourceDisk)
	expect(t, "TTL", res.TTL, lifetime-time.Minute)
	expect(t, "tag", res.Info.Get(tagHeader), "t")
	expect(t, "a field of the previous result", res.Stored, false)
	expect(t, "hits", f.bucket.Count.Disk.Get(), 1)
}

// The store reuses the buffer of a disk hit after Close.
func TestLaterDiskHitsDoNotChangeTheBytesOfEarlierOnes(t *testing.T) {
	f := newFixture(t, onDisk)
	other := &fixture{Cache: f.Cache, t: t, key: numbered(1), info: f.info, req: &object.ReadRequest{Key: numbered(1)}}
	other.do(onDisk)

	closedTwice := f.ReadDiskHit(f.req)
	f.expectBytes(closedTwice, 0, small)
	testkit.Must(t, closedTwice.Body.Close())
	expect(t, "the other object is a hit", other.isDiskHit(), true)
	expect(t, "the copy in the hot set is a hit", f.isHotHit(), true)

	open := f.ReadDiskHit(f.req)
	expect(t, "the other object is a hit", other.isDiskHit(), true)
	f.expectBytes(open, 0, small)
}

func noMemory(f *fixture) {
	f.Store.UseTiers(func(object.Key) object.Tiers { return object.Tiers{NoMemory: true} })
}

func TestWhichDiskHitsEnterTheHotSet(t *testing.T) {
	rules[bool]{
		"a small object does on its owner":                {nil, true},
		"a range brings the whole small object":           {given{byteRange(5, 99)}, true},
		"a small object does on a node that owns nothing": {given{notOwner, func(f *fixture) { f.Rings.OwnsNothing = true }}, true},
		"another node's object does not":                  {given{notOwner}, false},
		"an object of a bucket without memory does not":   {given{noMemory}, false},
		"a large object does not":                         {given{sized(large), byteRange(5, 99)}, false},
	}.check(t, func(f *fixture) bool {
		f.do(onDisk)
		expect(f.t, "disk hit", f.isDiskHit(), true)
		f.req.Range = object.Range{}
		return f.isHotHit()
	})
}

// setSmallBody calls SetSmallBody for the bytes [5, 100), and checks the result if it has got them.
func (f *fixture) setSmallBody() bool {
	res := &object.Result{Offset: 5, Length: 95, Source: object.SourceOrigin, Stored: true}
	if !f.SetSmallBody(f.key, &validity.Found{Info: f.info}, res) {
		expect(f.t, "body", res.Body, nil)
		return false
	}
	expect(f.t, "source", res.Source, object.SourceDisk)
	expect(f.t, "reported as newly stored", res.Stored, false)
	f.expectBytes(res, 5, 100)
	return true
}

func TestWhichSmallBodiesAreReadForAnInfo(t *testing.T) {
	rules[bool]{
		"stored bytes are":                      {given{onDisk}, true},
		"bytes under a soft purge are":          {given{onDisk, softPurged(byName)}, true},
		"missing bytes are not":                 {given{infoStored}, false},
		"the bytes of another version are not":  {given{onDisk, newVersion}, false},
		"bytes that are purged by name are not": {given{onDisk, purged(byName), confirmed}, false},
		"bytes that are purged by tag are not":  {given{onDisk, purged(byTag), confirmed}, false},
		"the bytes of a large object are not":   {given{sized(large), onDisk}, false},
	}.check(t, (*fixture).setSmallBody)
}

func TestWhereAConfirmedBodyComesFrom(t *testing.T) {
	const none = object.SourceOrigin
	rules[object.Source]{
		"it comes from the hot set":               {given{inHotSet}, object.SourceHot},
		"a purge of another key changes nothing":  {given{inHotSet, purged(another)}, object.SourceHot},
		"it comes from the disk if it is not hot": {nil, object.SourceDisk},
		"an info in the hot set has no bytes":     {given{func(f *fixture) { f.Store.PutHotInfo(f.key, f.info) }}, object.SourceDisk},
		"bytes that are purged by name are gone":  {given{inHotSet, purged(byName)}, none},
		"bytes that are purged by tag are gone":   {given{inHotSet, purged(byTag)}, none},
		"the bytes of another version are unused": {given{inHotSet, newVersion}, none},
	}.check(t, func(f *fixture) object.Source {
		f.do(after(2*lifetime), confirmed, infoStored)
		res := &object.Result{Offset: 5, Length: 95, Source: none}
		if f.SetSmallBody(f.key, &validity.Found{Info: f.info, Outcome: object.Revalidated}, res) {
			f.expectBytes(res, 5, 100)
			expect(f.t, "the next reader has a hit in memory", f.isHotHit(), true)
		}
		return res.Source
	}, onDisk)
}

func TestWhichSmallBodiesEnterTheHotSet(t *testing.T) {
	rules[bool]{
		"the node's own object does":     {nil, true},
		"another node's object does not": {given{notOwner}, false},
		"a dropped version does not":     {given{dropped(anyVersion)}, false},
	}.check(t, func(f *fixture) bool {
		expect(f.t, "the body is read", f.setSmallBody(), true)
		return f.isHotHit()
	}, onDisk)
}

func TestABucketWithoutADiskReportsStoredBytesAsHot(t *testing.T) {
	f := newFixture(t)
	named := func(source object.Source) object.Source {
		res := &object.Result{Source: source}
		f.NameSource(f.key, res)
		return res.Source
	}
	expect(t, "stored bytes with a disk", named(object.SourceDisk), object.SourceDisk)
	f.bucket.Tiers.NoDisk = true
	expect(t, "stored bytes without a disk", named(object.SourceDisk), object.SourceHot)
	expect(t, "bytes from S3 without a disk", named(object.SourceOrigin), object.SourceOrigin)
}

// twoChunks gives the object a short second chunk.
var twoChunks = sized(object.ChunkBytes + 100)

func TestWhenARangeIsStored(t *testing.T) {
	// The range has the last byte of the first chunk and the first byte of the second.
	first, second := chunkStored(0), chunkStored(1)
	rules[bool]{
		"it is if all of its chunks are":    {given{first, second}, true},
		"it is not without its first chunk": {given{second}, false},
		"it is not without its last chunk":  {given{first}, false},
		"it is not after a purge by name":   {given{first, second, purged(byName)}, false},
		"it is not after a purge by tag":    {given{first, second, purged(byTag)}, false},
		"it still is after a soft purge":    {given{first, second, softPurged(byName)}, true},
	}.check(t, func(f *fixture) bool { return f.HasBytes(f.key, f.info, object.ChunkBytes-1, object.ChunkBytes+1) }, twoChunks)
}

func TestTheCallersMarkDecidesWhetherBytesAreStored(t *testing.T) {
	f := newFixture(t, onDisk, purged(byName))
	expect(t, "stored under a mark at their purge index", f.IsStored(f.key, f.info.Pin(), 0, small, index(100)), true)
	expect(t, "stored under a later mark", f.IsStored(f.key, f.info.Pin(), 0, small, index(101)), false)
}

func TestWhenAnObjectIsWhollyStored(t *testing.T) {
	allChunks := func(f *fixture) {
		for n := range object.Chunks(f.info.Size) {
			f.do(chunkStored(n))
		}
		expect(f.t, "all bytes are stored", f.HasBytes(f.key, f.info, 0, f.info.Size), true)
	}
	rules[bool]{
		"an object of several extents never is": {given{sized(object.ExtentBytes + 1), allChunks}, false},
		"it is if all of its chunks are":        {given{twoChunks, allChunks}, true},
		"an empty object always is":             {given{sized(0)}, true},
		"it is not if a chunk is missing":       {given{twoChunks, chunkStored(0)}, false},
		"it is not after a purge":               {given{onDisk, purged(byTag)}, false},
	}.check(t, func(f *fixture) bool { return f.IsWhollyStored(f.key, f.info) })
}

func TestWhenAnObjectHasSomeChunk(t *testing.T) {
	block := func(f *fixture) {
		testkit.Must(f.t, f.Store.PutBlocks(f.key, f.info.Version, f.info.Size, 0, index(100), f.content().Bytes(0, object.BlockBytes)))
	}
	rules[bool]{
		"any chunk of the first extent counts": {given{twoChunks, chunkStored(1)}, true},
		"a part of a chunk does not":           {given{twoChunks, block}, false},
		"a purged chunk does not":              {given{twoChunks, chunkStored(1), purged(byTag)}, false},
		"a chunk of a later extent does not":   {given{sized(object.ExtentBytes + 100), chunkStored(object.ExtentChunks)}, false},
	}.check(t, func(f *fixture) bool { return f.HasSomeChunk(f.key, f.info) })
}

func TestWhichStoredInfosAreUsable(t *testing.T) {
	rules[bool]{
		"a strong ETag is usable without its bytes":         {nil, true},
		"a weak ETag is usable with all of its bytes":       {given{weakETag, onDisk}, true},
		"a weak ETag is not usable without its bytes":       {given{weakETag}, false},
		"a weak ETag is not usable with purged bytes":       {given{weakETag, onDisk, purged(byName), confirmed}, false},
		"a weak ETag is usable for a HEAD without bytes":    {given{weakETag, head}, true},
		"an info that the bucket now forbids is not usable": {given{onDisk, storingForbidden}, false},
	}.check(t, func(f *fixture) bool { return f.IsUsable(f.key, f.info, !f.req.HeadOnly) })
}
