package entries

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/store"
)

// hitRules are the rules that hits from the hot set and from the disk share.
var hitRules = rules[bool]{
	"a fresh object is served":                   {given{after(lifetime - 1)}, true},
	"a stale object is not":                      {given{after(lifetime)}, false},
	"an object that must not be stored is not":   {given{storingForbidden}, false},
	"nothing is served without a lease":          {given{noLease}, false},
	"nothing is served once the lease has ended": {given{shortLease, after(time.Second)}, false},
	"an object is served until the lease ends":   {given{shortLease, after(time.Second - 1)}, true},
	"the bucket may waive the lease":             {given{noLease, func(f *fixture) { f.bucket.StaleWithoutLease = true }}, true},
	"an object that is purged by name is not":    {given{purged(byName)}, false},
	"an object that is purged by tag is not":     {given{purged(byTag)}, false},
	"an object under a soft purge is not":        {given{softPurged(byName)}, false},
	"an object from another council is not":      {given{func(f *fixture) { f.info.PurgeIndex.Council = [16]byte{2} }}, false},
	"a purge of another object does not matter":  {given{purged(another)}, true},
	"a copy of another node's object is served":  {given{notOwner}, true},
	"a purged copy is not":                       {given{notOwner, purged(byName)}, false},
	"a client with no-cache gets no hit":         {given{func(f *fixture) { f.req.CacheControl = f.req.CacheControl.WithNoCache() }}, false},
	"a version that is reported gone is not":     {given{func(f *fixture) { f.req.Suspect = f.info.Version }}, false},
	"a reader of checksums gets no partial info": {given{partialInfo}, false},
	"other readers get a partial info":           {given{partialInfo, func(f *fixture) { f.req.AcceptsPartial = true }}, true},
}

func shortLease(f *fixture) {
	f.purges.Revoke()
	f.purges.Grant(council, start, time.Second)
}

func (f *fixture) readHot() *object.Result {
	f.t.Helper()
	res, err := f.ReadHot(f.req)
	testkit.Must(f.t, err)
	return res
}

func (f *fixture) isHotHit() bool { return f.isHit(f.readHot()) }

func TestWhichObjectsTheHotSetServes(t *testing.T) {
	hitRules.check(t, func(f *fixture) bool {
		f.do(inHotSet)
		return f.isHotHit()
	})
}

func TestWhichRequestsTheHotSetAnswers(t *testing.T) {
	infoOnly := func(f *fixture) { f.Store.PutHotInfo(f.key, f.info) }
	opening := func(f *fixture) {
		f.req.Purpose, f.bucket.Freshness.OnHead = object.ToOpen, object.ConfirmPartial
		f.do(head, after(time.Minute))
	}
	rules[bool]{
		"it answers nothing without the object":          {nil, false},
		"it answers a range":                             {given{inHotSet, byteRange(5, 99)}, true},
		"it answers a HEAD without bytes":                {given{inHotSet, head}, true},
		"it answers a GET of an empty object":            {given{sized(0), inHotSet}, true},
		"an info alone answers a HEAD":                   {given{infoOnly, head}, true},
		"an info alone does not answer a GET":            {given{infoOnly}, false},
		"a whole object needs no confirmation of a HEAD": {given{inHotSet, opening}, true},
		"an info alone needs a confirmation of a HEAD":   {given{infoOnly, opening}, false},
	}.check(t, (*fixture).isHotHit)
}

func TestAHotHitIsDescribedAndCounted(t *testing.T) {
	f := newFixture(t, inHotSet, after(time.Minute))
	f.req.Lent = &object.Result{Stored: true}
	res := f.readHot()
	if res != f.req.Lent {
		t.Fatalf("got the result %p, want the lent one at %p", res, f.req.Lent)
	}
	hot, _ := f.Store.Hot(f.key)
	expect(t, "source", res.Source, object.SourceHot)
	expect(t, "TTL", res.TTL, lifetime-time.Minute)
	expect(t, "time", res.At, f.Now())
	expect(t, "prepared headers", res.Prepared, &hot.Prepared)
	expect(t, "a field of the previous result", res.Stored, false)
	expect(t, "hits", f.bucket.Count.Hot.Get(), 1)
}

func TestARangeBeyondAHotObjectIsAnError(t *testing.T) {
	f := newFixture(t, inHotSet, byteRange(small, small))
	_, err := f.ReadHot(f.req)
	expect(t, "error", err, object.ErrUnsatisfiableRange)
}

// Such a variant is empty, and the range refers to its source.
func TestAnUnchangedVariantIgnoresTheRange(t *testing.T) {
	f := newFixture(t, sized(0), func(f *fixture) { f.info.Unchanged = true }, inHotSet, byteRange(5, 99))
	if res := f.readHot(); res == nil || !res.Info.Unchanged || res.Body != nil {
		t.Errorf("got %+v, want the variant's info without bytes", res)
	}
}

// A node may apply a purge and get a lease at any moment. A read that checked the purge marks first would miss that
// purge. The test tries each moment at which the read looks at the clock.
func TestTheLeaseIsCheckedBeforeThePurgeMarks(t *testing.T) {
	for name, read := range map[string]func(*fixture) bool{"hot set": (*fixture).isHotHit, "disk": (*fixture).isDiskHit} {
		t.Run(name, func(t *testing.T) {
			f, looks := newFixture(t, onDisk, inHotSet), 0
			f.onClock = func() { looks++ }
			if isHit := read(f); !isHit || looks == 0 {
				t.Fatalf("got hit = %t after %d looks at the clock, want a hit after at least one", isHit, looks)
			}
			for at := 1; at <= looks; at++ {
				f, left := newFixture(t, onDisk, inHotSet, noLease), at
				f.onClock = func() {
					if left--; left == 0 {
						f.do(purged(byName))
						f.purges.Grant(council, start, time.Hour)
					}
				}
				if read(f) {
					t.Errorf("got a hit after a purge at look %d of %d, want none", at, looks)
				}
			}
		})
	}
}

func TestALargeBodyCountsAgainstTheHotSetUntilItsReaderEnds(t *testing.T) {
	f := newFixture(t, sized(large), inHotSet)
	res := f.readHot()
	f.Store.DropHot(f.key)
	expect(t, "the dropped body counts", f.Store.Stats().HotBytes >= large, true)
	f.expectBytes(res, 0, large)
	expect(t, "bytes after Close", f.Store.Stats().HotBytes, 0)
}

func TestWhichOffersTheHotSetAccepts(t *testing.T) {
	// The offer is of the first version, after the steps of each rule have changed the store.
	offers := rules[bool]{
		"the stored version is accepted":               {nil, true},
		"a replaced version is refused":                {given{newVersion, put}, false},
		"replaced headers are refused":                 {given{newHeaders, put}, false},
		"a dropped version is refused":                 {given{dropped(anyVersion)}, false},
		"a suspect version is refused":                 {given{suspected(firstVersion)}, false},
		"an object that a full disk lacks is accepted": {given{dropped(anyVersion), diskFull}, true},
	}
	first, body := infoOf(`"1"`, small), make([]byte, small)
	var known uint64
	firstStored := func(f *fixture) { known, _ = f.ReplaceInfo(f.key, f.info, new(f.LookUp(f.key, false))) }
	for name, offer := range map[string]step{
		"with a change count":    func(f *fixture) { f.PutHot(f.key, first, body, known) },
		"without a change count": func(f *fixture) { f.PutHot(f.key, first, body, 0) },
		"an info alone":          func(f *fixture) { f.PutHotInfo(f.key, first) },
	} {
		t.Run(name, func(t *testing.T) {
			offers.check(t, func(f *fixture) bool {
				f.do(offer)
				return f.isHot()
			}, firstStored)
		})
	}
}

func TestACurrentChangeCountSavesTheLookupInTheStore(t *testing.T) {
	f := newFixture(t) // a lookup would find no info, and refuse the offer
	f.PutHot(f.key, f.info, f.body(), f.Changes(f.key))
	expect(t, "in the hot set", f.isHot(), true)
}

func TestALateOldVersionLeavesTheNewOneInTheHotSet(t *testing.T) {
	f := newFixture(t, newVersion, infoStored, inHotSet)
	f.PutHot(f.key, infoOf(`"1"`, small), make([]byte, small), 0)
	expect(t, "the new version is a hit", f.isHotHit(), true)
}

func TestAnOfferThatRacesWithANewVersionDoesNotStay(t *testing.T) {
	f := newFixture(t)
	old, current, body := infoOf(`"1"`, 1), infoOf(`"2"`, 1), []byte{1}
	for i := range 200 {
		f.key = numbered(i)
		known, _ := f.ReplaceInfo(f.key, old, new(f.LookUp(f.key, false)))
		var both sync.WaitGroup
		both.Go(func() { f.PutHot(f.key, old, body, known) })
		both.Go(func() { f.PutInfo(f.key, current) })
		both.Wait()
		expect(t, "the old version is in the hot set", f.isHot(), false)
	}
}

func TestAnInfoAloneDoesNotReplaceAHotObject(t *testing.T) {
	f := newFixture(t, infoStored, inHotSet)
	f.PutHotInfo(f.key, f.info)
	expect(t, "a GET is a hit", f.isHotHit(), true)
}

func TestOnlyTheOwnerKeepsAnInfoAloneInTheHotSet(t *testing.T) {
	f := newFixture(t, infoStored, notOwner)
	f.PutHotInfo(f.key, f.info)
	expect(t, "in the hot set", f.isHot(), false)
}

// streamed is a body that is not in memory.
type streamed struct {
	io.Reader
	isClosed bool
}

func (s *streamed) Close() error {
	s.isClosed = true
	return nil
}

// streamedHit returns a fresh hit with all bytes of the object, and its body.
func (f *fixture) streamedHit() (*object.Result, *streamed) {
	body := &streamed{Reader: f.content().Reader()}
	return &object.Result{Info: *f.info, Outcome: object.Hit, TTL: lifetime, Length: f.info.Size, Body: body}, body
}

func memoryShort(f *fixture) {
	if _, ok := f.flights.Reserve("b", fetchBytes/2+1); !ok {
		f.t.Fatal("got no reservation, want one")
	}
}

func TestWhichLargeHitsAreReadIntoTheHotSet(t *testing.T) {
	var res *object.Result // of the current rule
	hit := func(f *fixture) {
		f.do(infoStored)
		res, _ = f.streamedHit()
	}
	rules[bool]{
		"a fresh hit with all bytes is":         {nil, true},
		"a small object is not":                 {given{sized(store.HotMax), hit}, false},
		"an object above the size limit is not": {given{sized(largestHot + 1), hit}, false},
		"a range is not":                        {given{func(*fixture) { res.Length-- }}, false},
		"a miss is not":                         {given{func(*fixture) { res.Outcome = object.Miss }}, false},
		"a hit without a TTL is not":            {given{func(*fixture) { res.TTL = 0 }}, false},
		"a hand-off is not":                     {given{func(f *fixture) { f.req.OnlyIfHave = true }}, false},
		"another node's object is not":          {given{notOwner}, false},
		"nothing is, while fetches lack memory": {given{memoryShort}, false},
	}.check(t, func(f *fixture) bool {
		testkit.Must(f.t, f.KeepLargeHot(f.req, res))
		expect(f.t, "the body is in memory", res.InMemory(), f.isHot())
		_, err := f.content().CheckReader(res.Body, 0, f.info.Size)
		testkit.Must(f.t, err, res.Body.Close())
		return f.isHotHit()
	}, sized(large), hit)
}

func TestOneReaderAtATimeReadsALargeBodyForTheHotSet(t *testing.T) {
	f := newFixture(t, sized(large))
	read := func(meanwhile func()) (isRead bool) {
		res, body := f.streamedHit()
		testkit.Must(t, f.ReadForHot(f.key, res, func([]byte) { isRead = true; meanwhile() }))
		expect(t, "the original body is closed", body.isClosed, isRead)
		f.expectBytes(res, 0, large)
		return isRead
	}
	second := func() { expect(t, "a simultaneous reader reads it", read(func() {}), false) }
	expect(t, "the first reader reads it", read(second), true)
	expect(t, "a later reader reads it", read(func() {}), true)
}

func TestASmallBodyIsReadForTheHotSetWithoutAReservation(t *testing.T) {
	f := newFixture(t, memoryShort)
	res, _ := f.streamedHit()
	var got []byte
	testkit.Must(t, f.ReadForHot(f.key, res, func(body []byte) { got = body }))
	expect(t, "the offer has the object's bytes", bytes.Equal(got, f.body()), true)
	f.expectBytes(res, 0, small)
}

func TestALargeBodyIsAccountedForOnceUntilItsReaderEnds(t *testing.T) {
	for name, rule := range map[string]struct {
		put      func(f *fixture, body []byte)
		reserved int64
	}{
		"the hot set accounts for a body that it keeps": {func(f *fixture, body []byte) { f.Store.PutHot(f.key, f.info, body) }, 0},
		"a body that it refuses stays reserved":         {func(*fixture, []byte) {}, large},
		"a body stays reserved if it keeps another one": {func(f *fixture, _ []byte) { f.do(inHotSet) }, large},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, sized(large))
			res, _ := f.streamedHit()
			testkit.Must(t, f.ReadForHot(f.key, res, func(body []byte) { rule.put(f, body) }))
			f.Store.DropHot(f.key)
			expect(t, "reserved bytes", f.flights.Load().Bytes, rule.reserved)
			expect(t, "the hot set accounts for the body", f.Store.Stats().HotBytes >= large, rule.reserved == 0)
			f.expectBytes(res, 0, large)
			expect(t, "bytes after Close", f.flights.Load().Bytes+f.Store.Stats().HotBytes, 0)
		})
	}
}

func TestABrokenBodyIsClosedAndNotOffered(t *testing.T) {
	f := newFixture(t, sized(large))
	res, body := f.streamedHit()
	body.Reader = io.LimitReader(body.Reader, large-1)
	err := f.ReadForHot(f.key, res, func([]byte) { t.Error("got an offer, want none") })
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v, want %v", err, io.ErrUnexpectedEOF)
	}
	expect(t, "closed", body.isClosed, true)
	expect(t, "reserved bytes", f.flights.Load().Bytes, 0)
}
