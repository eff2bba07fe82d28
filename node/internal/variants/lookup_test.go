package variants_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestAFreshVariantNeedsNeitherItsSourceNorAJob(t *testing.T) {
	forRules(t, map[string]*object.ReadRequest{
		"an empty one":            variant(0),
		"a small one":             variant(100),
		"one of several chunks":   variant(mib + 5),
		"a range of a small one":  ranged(variant(100), 10, 19),
		"a range over two chunks": ranged(variant(mib+5), mib-3, mib+2),
	}, func(t *testing.T, o *owner, req *object.ReadRequest) {
		o.get(req, object.Miss)
		o.sourceReads()
		o.pass(freshFor - time.Second)
		for _, c := range []*object.CacheControl{nil, noStore, onlyIfCached} {
			expect(t, "made", o.get(withControl(req, c), object.Hit).Made, false)
		}
		expect(t, "reads of the source", len(o.sourceReads()), 0)
		expect(t, "counted hits", o.bucket.Count.Disk.Get(), 3)
		o.expectJobs(1)
	})
}

func TestAHeadMakesTheVariantAndGetsNoBytes(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		head := variant(100)
		head.HeadOnly = true
		for _, want := range []object.Outcome{object.Miss, object.Hit} {
			r := o.read(head)
			testkit.Must(t, r.err)
			expect(t, "the outcome", r.Outcome, want)
			expect(t, "the size", r.Info.Size, 100)
			expect(t, "the length", r.Length, 0)
		}
		o.get(variant(100), object.Hit)
	})
}

func TestARangeIsOfTheVariantAndNotOfItsSource(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		for range 2 { // made, and stored
			expectError(t, o.read(ranged(variant(700), 700, 800)).err, object.ErrUnsatisfiableRange)
		}
		o.expectJobs(1)
	})
}

func TestTheSourcesInfoConfirmsAVariantThatCannotBeTrusted(t *testing.T) {
	forRules(t, map[string]func(*owner, *object.ReadRequest){
		"after its lifetime":      func(o *owner, _ *object.ReadRequest) { o.pass(freshFor) },
		"after a soft purge":      func(o *owner, _ *object.ReadRequest) { o.purgeSoftly() },
		"without a lease":         func(o *owner, _ *object.ReadRequest) { o.purges.Revoke() },
		"for a client's no-cache": func(_ *owner, req *object.ReadRequest) { req.CacheControl = noCache },
		"if a reader suspects it": func(o *owner, req *object.ReadRequest) { req.Suspect = o.read(req).Info.Version },
	}, func(t *testing.T, o *owner, distrust func(*owner, *object.ReadRequest)) {
		req := variant(100)
		o.get(req, object.Miss)
		o.sourceReads()
		distrust(o, req)
		o.get(req, object.Revalidated)
		if reads := o.sourceReads(); len(reads) != 1 || !reads[0].HeadOnly {
			t.Errorf("got these reads of the source: %+v, want one of its info", reads)
		}
		o.expectJobs(1)
	})
}

func TestAStaleSourceGivesAStaleVariant(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		validated := o.get(variant(100), object.Miss).Info.Validated
		o.pass(freshFor + time.Second)
		o.onRead = func(res *object.Result) { res.Outcome, res.Info.Validated = object.Stale, validated }
		expect(t, "the TTL", o.get(variant(100), object.Stale).TTL, -time.Second)
	})
}

func TestAClientsNoStoreRenewsNoVariant(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.get(variant(100), object.Miss)
		o.pass(expired)
		o.get(withControl(variant(100), noStore), object.Revalidated)
		o.get(variant(100), object.Revalidated)
	})
}

func TestAnotherNodeGetsAStoredVariantOfAnyAge(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		req := variant(100)
		o.get(req, object.Miss)
		o.pass(expired)
		req.OnlyIfHave = true
		expect(t, "the TTL", o.get(req, object.Hit).TTL, freshFor-expired)
	})
}

func TestAVariantIsServedStaleWhileS3Fails(t *testing.T) {
	type rule struct {
		change func(*owner, *object.ReadRequest)
		status int // of the error; 0 for none
	}
	forRules(t, map[string]rule{
		"within stale-if-error":   {func(*owner, *object.ReadRequest) {}, 0},
		"but not after it":        {func(o *owner, _ *object.ReadRequest) { o.pass(whileFailing) }, http.StatusInternalServerError},
		"but not for no-cache":    {func(_ *owner, req *object.ReadRequest) { req.CacheControl = noCache }, http.StatusInternalServerError},
		"but not without a lease": {func(o *owner, _ *object.ReadRequest) { o.purges.Revoke() }, http.StatusServiceUnavailable},
	}, func(t *testing.T, o *owner, r rule) {
		req := variant(100)
		o.get(req, object.Miss)
		o.pass(expired)
		o.sourceErr = errFailing
		r.change(o, req)
		if r.status == 0 {
			expect(t, "S3's status", o.get(req, object.Stale).ForwardStatus, errFailing.Status)
			return
		}
		err := o.read(req).err
		if refused, ok := errors.AsType[*object.OriginError](err); !ok || refused.Status != r.status {
			t.Errorf("got the error %v, want the status %d", err, r.status)
		}
	})
}

func TestAVariantEndsWhenS3RefusesItsSource(t *testing.T) {
	forRules(t, map[string]error{
		"with a 404": errMissing,
		"with a 403": &object.OriginError{Status: http.StatusForbidden},
	}, func(t *testing.T, o *owner, refusal error) {
		o.get(variant(100), object.Miss)
		o.pass(expired)
		o.sourceErr = refusal
		expectError(t, o.read(variant(100)).err, refusal)
		o.expectStored(variant(100), false)
	})
}

func TestOnlyIfCachedGetsTheCached404OfTheSource(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.sourceErr = errMissing
		o.entries.Negative.Put(sourceKey, errMissing, o.purges.PurgeIndex(), time.Minute)
		expectError(t, o.read(withControl(variant(100), onlyIfCached)).err, errMissing)
	})
}

func TestOnlyAReaderOfMissingBytesStartsAnotherJob(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		req := variant(mib + 5)
		o.get(req, object.Miss)
		o.loseChunk(req.Key, 1)
		o.get(ranged(req, 0, 99), object.Hit)
		o.edition++
		expect(t, "changed", o.get(req, object.Miss).Changed, false)
		o.get(ranged(req, 0, 99), object.Hit)
	})
}

func TestAStoredVariantIsNotUsedOnceItsBucketForbidsStoring(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.get(variant(100), object.Miss)
		o.bucket.Freshness.Unstored = true
		o.get(variant(100), object.Bypass)
	})
}
