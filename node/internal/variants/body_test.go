package variants_test

import (
	"context"
	"io"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// openPinned reads bytes of one version of a variant, as for another node.
func (o *owner) openPinned(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	pin := req.Pin
	from, to, err := req.Range.Resolve(pin.Size)
	if err != nil {
		return nil, err
	}
	return o.ReadPinned(ctx, o.bucket, req, o.purges.PurgeMark(req.Key, nil), &object.Result{
		Info:   object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, PurgeIndex: pin.PurgeIndex},
		Offset: from, Length: to - from, Source: object.SourceDisk, Outcome: object.Hit,
	})
}

// remakes are the results of a second job, and the error of a reader that has begun with the first job's bytes.
var remakes = map[string]remake{
	"the same bytes complete it": {func(*owner) {}, nil},
	"other bytes end it":         {func(o *owner) { o.edition++ }, object.ErrGone},
	"fewer bytes end it":         {func(o *owner) { o.gives(object.Derived{Body: []byte("x")}) }, object.ErrGone},
	"a failed job ends it":       {func(o *owner) { o.sourceErr = errFailing }, errFailing},
}

type remake struct {
	change func(*owner)
	want   error
}

func TestABodyThatLosesAChunkNeverMixesTwoResults(t *testing.T) {
	forRules(t, remakes, func(t *testing.T, o *owner, r remake) {
		req := variant(mib + 100)
		first := o.current(req)
		res, err := o.Open(t.Context(), o.bucket, req)
		testkit.Must(t, err)
		defer res.CloseBody()
		o.loseChunk(req.Key, 1)
		r.change(o)
		got, err := io.ReadAll(res.Body)
		expectError(t, err, r.want)
		expectError(t, first.Check(got, 0), nil)
		expect(t, "the body is complete", int64(len(got)) == first.Size, r.want == nil)
	})
}

func TestAPinnedReadOfLostBytesGetsOnlyItsVersion(t *testing.T) {
	forRules(t, remakes, func(t *testing.T, o *owner, r remake) {
		req := ranged(variant(100), 10, 19)
		first := o.current(req)
		req.Pin = new(o.get(req, object.Miss).Info.Pin())
		o.loseChunk(req.Key, 0)
		r.change(o)
		res, err := o.openPinned(t.Context(), req)
		if expectError(t, err, r.want); err == nil {
			defer res.CloseBody()
			_, err = first.CheckReader(res.Body, 10, 20)
			testkit.Must(t, err)
		}
	})
}

func TestAPinnedReadOfStoredBytesStartsNoJob(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		req := ranged(variant(100), 10, 19)
		req.Pin = new(o.get(req, object.Miss).Info.Pin())
		o.pass(expired)
		res, err := o.openPinned(t.Context(), req)
		testkit.Must(t, err)
		defer res.CloseBody()
		_, err = o.current(req).CheckReader(res.Body, 10, 20)
		testkit.Must(t, err)
		o.expectJobs(1)
	})
}

func TestABodyForOnlyIfCachedEndsAtALostChunk(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		req := variant(mib + 100)
		o.get(req, object.Miss)
		res, err := o.Open(t.Context(), o.bucket, withControl(req, onlyIfCached))
		testkit.Must(t, err)
		defer res.CloseBody()
		o.loseChunk(req.Key, 1)
		_, err = io.Copy(io.Discard, res.Body)
		expectError(t, err, object.ErrNotHeld)
		o.expectJobs(1)
	})
}
