package variants_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/node/internal/validity"
	"rookery/node/internal/variants"
)

func TestAnInvalidKeyIsRefused(t *testing.T) {
	forRules(t, map[string]func(*object.Key){
		"a part has no variant":     func(k *object.Key) { k.Part = 1 },
		"a description has a limit": func(k *object.Key) { k.Variant = strings.Repeat("x", object.MaxVariantBytes+1) },
	}, func(t *testing.T, o *owner, spoil func(*object.Key)) {
		req := variant(100)
		spoil(&req.Key)
		expectRefusal(t, o.read(req).err, http.StatusBadRequest)
		o.expectJobs(0)
	})
}

func TestAnUnchangedVariantIsReadAsItsSourceAndNeedsOneJob(t *testing.T) {
	forRules(t, map[string]string{"with a strong ETag": `"1"`, "with a weak ETag": `W/"1"`}, func(t *testing.T, o *owner, etag string) {
		o.info.ETag = etag
		o.gives(object.Derived{Unchanged: true})
		o.onRead = func(res *object.Result) { res.Outcome = object.Hit }
		req := ranged(variant(100), 200, 299)
		for _, want := range []object.Outcome{object.Miss, object.Hit} {
			r := o.read(req)
			r.has(t, o.source, req.Range)
			expect(t, "the outcome", r.Outcome, want)
			expect(t, "made", r.Made, want == object.Miss)
			expect(t, "unchanged", r.Unchanged, true)
			expect(t, "the ETag", r.Info.ETag, etag)
		}
		o.expectJobs(1)
	})
}

func TestAMarkerDoesNotApplyToAnotherVersionOfTheSource(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.gives(object.Derived{Unchanged: true})
		o.read(variant(100)).has(t, o.source, object.Range{})
		o.derive = o.deriveFromAll
		o.put("2", 5000)
		expect(t, "unchanged", o.get(variant(100), object.Miss).Unchanged, false)
	})
}

func TestAReadGivesUpOnASourceThatKeepsChanging(t *testing.T) {
	forRules(t, map[string]bool{
		"after each marker":              true,
		"during each job for one client": false,
	}, func(t *testing.T, o *owner, isMarker bool) {
		req := variant(100)
		if isMarker {
			o.gives(object.Derived{Unchanged: true})
			o.before(func(context.Context, object.Original) error {
				o.put(fmt.Sprint("after job ", len(o.startedJobs())), 5000)
				return nil
			})
		} else {
			req = transient(req)
			o.before(func(context.Context, object.Original) error { return object.ErrGone })
		}
		expectError(t, o.read(req).err, object.ErrGone)
		o.expectJobs(1 + validity.MaxRestarts)
	})
}

func TestAVariantForOneClientIsNeverTheStoredOne(t *testing.T) {
	withOwner(t, func(_ *testing.T, o *owner) {
		o.get(variant(100), object.Miss)
		o.edition++
		o.get(transient(variant(100)), object.Bypass)
	})
}

func TestAVariantThatIsMadeAheadIsAHitForItsFirstReader(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		testkit.Must(t, o.makeAhead(variant(100)))
		o.get(variant(100), object.Hit)
	})
}

func TestNoVariantIsMadeAhead(t *testing.T) {
	forRules(t, map[string]func(*owner){
		"if it is stored":            func(o *owner) { o.get(variant(100), object.Miss) },
		"if it is being made":        func(o *owner) { o.hold(); o.start(o.t.Context(), variant(100)) },
		"if its source is private":   func(o *owner) { o.put("1", 5000, field("Cache-Control", "private")) },
		"if its source is missing":   func(o *owner) { o.sourceErr = errMissing },
		"if its bucket uses no disk": func(o *owner) { o.Store.UseTiers(func(object.Key) object.Tiers { return object.Tiers{NoDisk: true} }) },
	}, func(t *testing.T, o *owner, prepare func(*owner)) {
		prepare(o)
		jobs := len(o.startedJobs())
		testkit.Must(t, o.makeAhead(variant(100)))
		o.expectJobs(jobs)
		expect(t, "the backlog", o.Making.Len(), 0)
	})
}

func TestTheJobsAndTheBacklogOfVariantsWithoutAReaderAreBounded(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		proceed := o.hold()
		for size := range int64(variants.MaxAhead + 5) {
			testkit.Must(t, o.makeAhead(variant(size)))
		}
		expect(t, "the backlog", o.Making.Len(), variants.MaxAhead)
		o.expectJobs(cap(o.AheadSlots))
		proceed()
		expect(t, "the backlog", o.Making.Len(), 0)
		o.expectJobs(variants.MaxAhead)
	})
}
