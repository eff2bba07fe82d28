package variants_test

import (
	"context"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

var someBytes = object.Range{Kind: object.FromTo, First: 10, Last: 19}

// opens makes each job read these ranges of its source, and nothing else. after is called after each range.
func (o *owner) opens(after func(), ranges ...object.Range) {
	o.gives(object.Derived{})
	o.before(func(ctx context.Context, source object.Original) error {
		for _, r := range ranges {
			body, err := readRange(ctx, source, r)
			if err != nil {
				return err
			}
			from, to, _ := r.Resolve(source.Info.Size)
			expect(o.t, "the length of the range", int64(len(body)), to-from)
			expectError(o.t, o.source.Check(body, from), nil)
			after()
		}
		return nil
	})
}

func TestOneReadWithTheReadersDirectivesBringsTheWholeSource(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		req := withControl(ranged(variant(100), 10, 19), noCache)
		req.RequestID = "r"
		o.get(req, object.Miss)
		want := object.ReadRequest{Key: sourceKey, AcceptsPartial: true, CacheControl: noCache, RequestID: "r"}
		if reads := o.sourceReads(); len(reads) != 1 || reads[0] != want {
			t.Errorf("got these reads of the source: %+v, want only %+v", reads, want)
		}
	})
}

func TestASpreadVariantReadsOnlyTheInfoAndItsRanges(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		req := variant(0)
		req.Key.Variant = object.SpreadVariant("slice", 3, "x")
		o.opens(func() {}, someBytes)
		testkit.Must(t, o.read(req).err)
		reads := o.sourceReads()
		if len(reads) != 2 {
			t.Fatalf("got these reads of the source: %+v, want two", reads)
		}
		expect(t, "the first read is of the info", reads[0].HeadOnly, true)
		expect(t, "the range of the second read", reads[1].Range, someBytes)
		expect(t, "the range starts no read-ahead", reads[1].NoReadAhead, true)
	})
}

// The fetch of a source goes on only while its first body is open.
func TestTheFirstBodyStaysOpenUntilTheJobEnds(t *testing.T) {
	type rule struct {
		size     int64
		isStored bool
		opened   object.Range
		want     int64 // open bodies after the Deriver has closed its own
	}
	forRules(t, map[string]rule{
		"although the Deriver closes it":        {5000, true, object.Range{}, 1},
		"although the Deriver reads a range":    {5000, true, someBytes, 1},
		"unless the source is not being stored": {5000, false, object.Range{}, 0},
		"unless a range replaces it":            {5000, false, someBytes, 0},
		"unless the source has several extents": {object.ExtentBytes + 1, true, someBytes, 0},
	}, func(t *testing.T, o *owner, r rule) {
		o.put("1", r.size)
		o.onRead = func(res *object.Result) { res.Stored = r.isStored }
		o.opens(func() { expect(t, "open bodies during the job", o.openBodies.Load(), r.want) }, r.opened)
		testkit.Must(t, o.read(variant(0)).err)
		expect(t, "open bodies after the job", o.openBodies.Load(), 0)
	})
}

func TestAFurtherReadOfTheSourceAcceptsAnyAgeAndKeepsNoStore(t *testing.T) {
	forRules(t, map[string]*object.CacheControl{
		"no-cache is dropped": noCache,
		"no-store is kept":    noStore,
	}, func(t *testing.T, o *owner, c *object.CacheControl) {
		o.opens(func() {}, object.Range{}, someBytes)
		testkit.Must(t, o.read(withControl(variant(0), c)).err)
		want := object.CacheControl{NoStore: c.NoStore, MaxAge: object.NoLimit, MaxStale: object.AnyAge}
		expect(t, "the directives", *o.sourceReads()[1].CacheControl, want)
	})
}

func TestAJobNeverSeesTwoVersionsOfItsSource(t *testing.T) {
	type rule struct {
		etag   string
		change func(*object.Info)
		want   error
	}
	forRules(t, map[string]rule{
		"another ETag ends it":                          {`"1"`, func(i *object.Info) { i.ETag = `"2"` }, object.ErrGone},
		"without an ETag another Last-Modified ends it": {"", func(i *object.Info) { i.LastModified = time.Unix(2e8, 0) }, object.ErrGone},
		"equal weak validators count as one version":    {`W/"1"`, func(*object.Info) {}, nil},
	}, func(t *testing.T, o *owner, r rule) {
		o.info.ETag = r.etag
		o.opens(func() { r.change(&o.info) }, object.Range{}, someBytes)
		expectError(t, o.read(variant(0)).err, r.want)
	})
}

func TestAnEmptySourceCanBeOpened(t *testing.T) {
	withOwner(t, func(_ *testing.T, o *owner) {
		o.put("1", 0)
		o.get(variant(100), object.Miss)
	})
}

func TestTheConfirmationOfAVariantAsksForWhatItsReaderNeeds(t *testing.T) {
	type rule struct {
		edit func(*object.ReadRequest, *object.Info)
		want *object.CacheControl
	}
	forRules(t, map[string]rule{
		"a whole variant may be stale": {func(*object.ReadRequest, *object.Info) {}, nil},
		"a range rules out stale-while-revalidate": {
			func(req *object.ReadRequest, _ *object.Info) { req.Range = someBytes },
			&object.CacheControl{MaxAge: object.AnyAge, MaxStale: object.NoLimit},
		},
		"a suspect version needs S3": {func(req *object.ReadRequest, stored *object.Info) { req.Suspect = stored.Version }, noCache},
	}, func(t *testing.T, o *owner, r rule) {
		req := variant(100)
		r.edit(req, &o.get(req, object.Miss).Info)
		o.sourceReads()
		o.pass(freshFor + time.Second)
		o.get(req, object.Revalidated)
		got := o.sourceReads()[0].CacheControl
		if got != r.want && (got == nil || r.want == nil || *got != *r.want) {
			t.Errorf("got the directives %+v, want %+v", got, r.want)
		}
	})
}

func TestTheAgeOfAnotherNodesStaleSourceFollowsFromItsTTL(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.onRead = func(res *object.Result) { // by that node's clock the source looks new
			res.Source, res.Outcome, res.TTL = object.SourcePeer, object.Stale, -5*time.Second
		}
		expect(t, "the TTL", o.get(variant(100), object.Miss).TTL, -5*time.Second)
	})
}
