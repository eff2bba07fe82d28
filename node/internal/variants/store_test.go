package variants_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit"
	"rookery/ring"
	"rookery/store"
)

func TestAPurgeDuringAJobCoversItsVariant(t *testing.T) {
	type rule struct {
		purge func(*owner)
		next  object.Outcome
	}
	forRules(t, map[string]rule{
		"a soft purge makes it stale":        {(*owner).purgeSoftly, object.Revalidated},
		"a hard purge keeps it off the disk": {func(o *owner) { o.purge(sourceOnly) }, object.Miss},
	}, func(t *testing.T, o *owner, r rule) {
		req, proceed := variant(100), o.hold()
		read := o.start(t.Context(), req)
		r.purge(o)
		proceed()
		(<-read).has(t, o.current(req), req.Range)
		o.expectStored(req, r.next != object.Miss)
		o.get(req, r.next)
	})
}

func TestALateJobDoesNotReplaceANewerVariant(t *testing.T) {
	forRules(t, map[string]func(*owner){
		"of a source that was validated later":    func(o *owner) { o.pass(time.Second); o.put("2", 5000) },
		"of a source that was read after a purge": func(o *owner) { o.purge(sourceOnly); o.source.Version = "2" },
	}, func(t *testing.T, o *owner, replace func(*owner)) {
		req, proceed := variant(100), o.hold()
		late, old := o.start(t.Context(), req), o.current(req)
		o.derive = o.deriveFromAll
		replace(o)
		o.get(req, object.Miss)
		proceed()
		(<-late).has(t, old, req.Range)
		o.get(req, object.Hit)
	})
}

func TestOnlyASmallVariantEntersTheHotSetWhenItIsMade(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		for _, size := range []int64{100, store.HotMax + 1} {
			o.get(variant(size), object.Miss)
			_, isHot := o.Store.Hot(variant(size).Key)
			expect(t, variant(size).Key.Variant+" is in the hot set", isHot, size <= store.HotMax)
		}
	})
}

// formerOwner is the only other node. It sends only what it has stored.
type formerOwner struct{ *owner }

func (f formerOwner) Do(ctx context.Context, _ string, op peerop.Operation) (*object.Result, error) {
	req := op.(peerop.Read).ReadRequest
	switch {
	case req.Pin == nil:
		return f.ReadCurrent(ctx, f.bucket, req)
	case !f.entries.IsStored(req.Key, *req.Pin, 0, req.Pin.Size, req.PurgeMark):
		return nil, object.ErrNotHeld
	}
	return f.openPinned(ctx, req)
}

func TestANewOwnerCopiesAVariantFromTheFormerOne(t *testing.T) {
	members := ring.Build([]string{"former", "new"})
	req := variant(mib + 5)
	for name, r := range map[string]struct {
		change  func(former, o *owner)
		control *object.CacheControl
		want    object.Outcome
	}{
		"instead of making it":           {func(_, _ *owner) {}, nil, object.Hit},
		"with its age":                   {func(former, o *owner) { former.pass(expired); o.pass(expired) }, nil, object.Revalidated},
		"unless that node lacks bytes":   {func(former, _ *owner) { former.loseChunk(req.Key, 0) }, nil, object.Miss},
		"unless a purge covers it":       {func(_, o *owner) { o.purge(sourceOnly) }, nil, object.Miss},
		"unless the client has no-store": {func(_, _ *owner) {}, noStore, object.Bypass},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				owners := new(ring.Ring)
				owners.Store(new(*members))
				former := newOwner(t, "former", new(ring.Ring), nil)
				o := newOwner(t, "new", owners, formerOwner{former})
				testkit.Must(t, former.read(req).err)
				r.change(former, o)
				isCopied := !o.get(withControl(req, r.control), r.want).Made
				expect(t, "all bytes are counted as handed over", o.bucket.Count.FormerBytes.Get() == mib+5, isCopied)
				former.expectJobs(1)
			})
		})
	}
}
