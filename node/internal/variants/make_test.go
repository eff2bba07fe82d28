package variants_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestReadersOfOneVersionShareAJob(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		req, proceed := variant(100), o.hold()
		var reads []<-chan result
		for range 3 {
			reads = append(reads, o.start(t.Context(), req))
		}
		expect(t, "waiting readers", o.Readers(), 3)
		expect(t, "open bodies of the source", o.openBodies.Load(), 1)
		proceed()
		for i, read := range reads {
			r := <-read
			r.has(t, o.current(req), req.Range)
			expect(t, "made", r.Made, i == 0)
			expect(t, "collapsed", r.Collapsed, i > 0)
		}
		o.expectJobs(1)
	})
}

func TestAReaderStartsItsOwnJob(t *testing.T) {
	type rule struct {
		first, second *object.ReadRequest
		between       func(*owner) // may be nil
	}
	plain := variant(100)
	forRules(t, map[string]rule{
		"for another variant":                {plain, variant(200), nil},
		"for another version of the source":  {plain, plain, func(o *owner) { o.put("2", 5000) }},
		"for other headers of the source":    {plain, plain, func(o *owner) { o.info.LastModified = time.Unix(2e8, 0).UTC() }},
		"after a purge":                      {plain, plain, func(o *owner) { o.source.Version = "2"; o.purge(sourceOnly) }},
		"if the other job stores nothing":    {withControl(plain, noStore), plain, nil},
		"if its variant is for one client":   {withControl(plain, noStore), transient(plain), nil},
		"if the other job is for one client": {transient(plain), withControl(plain, noStore), nil},
	}, func(t *testing.T, o *owner, r rule) {
		proceed := o.hold()
		first, wantFirst := o.start(t.Context(), r.first), o.current(r.first)
		if r.between != nil {
			r.between(o)
		}
		second := o.start(t.Context(), r.second)
		proceed()
		o.expectJobs(2)
		(<-first).has(t, wantFirst, object.Range{})
		(<-second).has(t, o.current(r.second), object.Range{})
	})
}

func TestAJobUsesAVariantThatWasStoredSinceItsReaderLooked(t *testing.T) {
	withOwner(t, func(_ *testing.T, o *owner) {
		o.onRead = func(*object.Result) {
			o.onRead = nil
			o.get(variant(100), object.Miss)
		}
		o.get(variant(100), object.Revalidated)
		o.expectJobs(1)
	})
}

func TestAReaderOfStoredVariantsStartsNoJob(t *testing.T) {
	forRules(t, map[string]*object.ReadRequest{
		"a client with only-if-cached": withControl(variant(100), onlyIfCached),
		"another node":                 {Key: variant(100).Key, OnlyIfHave: true},
	}, func(t *testing.T, o *owner, req *object.ReadRequest) {
		expectError(t, o.read(req).err, object.ErrNotHeld)
		o.expectJobs(0)
	})
}

func TestANodeWithoutADeriverServesOnlyStoredVariants(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.get(variant(100), object.Miss)
		o.sourceReads()
		o.UseDeriver(nil)
		o.get(variant(100), object.Hit)
		expectError(t, o.read(variant(200)).err, object.ErrCannotDerive)
		expectError(t, o.makeAhead(variant(200)), object.ErrCannotDerive)
		expect(t, "reads of the source", len(o.sourceReads()), 0)
	})
}

func TestAVariantIsNotStored(t *testing.T) {
	type rule struct {
		req    *object.ReadRequest
		source []object.Field
	}
	forRules(t, map[string]rule{
		"if it is for one client":      {transient(variant(100)), nil},
		"if its client sends no-store": {withControl(variant(100), noStore), nil},
		"if its source is private":     {variant(100), []object.Field{field("Cache-Control", "private")}},
	}, func(t *testing.T, o *owner, r rule) {
		o.put("1", 5000, r.source...)
		expect(t, "made", o.get(r.req, object.Bypass).Made, true)
		o.expectStored(r.req, false)
	})
}

func TestTheBucketsSizeLimitAppliesToTheVariantAndNotToItsSource(t *testing.T) {
	withOwner(t, func(_ *testing.T, o *owner) {
		o.bucket.Freshness.MaxSize = 1000
		o.get(variant(1000), object.Miss)
		o.expectStored(variant(1000), true)
		o.get(variant(1001), object.Bypass)
		o.expectStored(variant(1001), false)
	})
}

func TestASlowClientHoldsTheDeriversMemory(t *testing.T) {
	type rule struct {
		req  *object.ReadRequest
		held int64
	}
	forRules(t, map[string]rule{
		"for a variant of one block":       {variant(object.BlockBytes), 1},
		"for a variant that is not stored": {transient(variant(object.BlockBytes + 1)), 1},
		"but not for a larger stored one":  {variant(object.BlockBytes + 1), 0},
	}, func(t *testing.T, o *owner, r rule) {
		res, err := o.Open(t.Context(), o.bucket, r.req)
		testkit.Must(t, err)
		defer res.CloseBody()
		synctest.Wait()
		expect(t, "unreleased results", o.unreleased.Load(), r.held)
		_, err = o.current(r.req).CheckReader(res.Body, 0, res.Info.Size)
		testkit.Must(t, err)
	})
}

func TestReadersThatWaitForJobsCountAgainstTheNodesLimit(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.Gate.SetLimit(1)
		proceed := o.hold()
		first, second := o.start(t.Context(), variant(100)), o.start(t.Context(), variant(100))
		proceed()
		testkit.Must(t, (<-first).err)
		expectError(t, (<-second).err, object.ErrBusy)
	})
}
