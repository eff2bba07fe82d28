package variants

import (
	"context"
	"errors"
	"math"

	"rookery/internal/object"
	"rookery/node/internal/buckets"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/timing"
)

// This file makes variants ahead of their readers. All of it may be dropped at any step: the reader then starts the
// job itself.

// MaxAhead bounds the requests that a node is sending to owners, and again the variants that wait at an owner.
const MaxAhead = 64

// askAhead answers a client's request with Ahead at once, and passes it to the variant's owner in the background.
func (v *Reader) askAhead(b *buckets.Bucket, req *object.ReadRequest) *object.Result {
	if allowsStoring(req) && !req.OnlyStored() {
		key := req.Key.Clone()
		v.Asking.Start(v.Tasks, key, object.Version{}, func() { v.sendAhead(b.Within(v.Tasks.Context), key) })
	}
	return new(object.Result)
}

// sendAhead calls MakeAhead on the node that a reader would get the variant from.
func (v *Reader) sendAhead(ctx context.Context, key object.Key) {
	ctx, cancel := context.WithTimeout(ctx, timing.AheadTimeout)
	defer cancel()
	var room [host.MaxCandidates]host.Candidate
	for _, c := range v.Rings.Candidates(room[:0], key, 0, 0) {
		if v.remote.IsAlone() {
			break
		}
		err := v.remote.MakeAhead(ctx, c.Node, key)
		if !errors.Is(err, object.ErrCannotDerive) && !remote.ShouldSkip(ctx, err) {
			return
		}
	}
	_ = v.remote.MakeAhead(ctx, v.Name, key) // the reader will get the error
}

// MakeAhead answers remote.Nodes.MakeAhead as the variant's owner. It does not wait for the job.
func (v *Reader) MakeAhead(ctx context.Context, key object.Key) (*object.Result, error) {
	if *v.deriver.Load() == nil {
		return nil, object.ErrCannotDerive
	}
	ctx = v.validity.BucketOfRead(ctx, key).Within(v.Tasks.Context)
	whole := &object.ReadRequest{Key: key, Ahead: true}
	v.Making.Start(v.Tasks, key, object.Version{}, func() {
		// The variant's size is not known yet, so only the disk is certain to take it.
		if _, isStored := v.lookup(ctx, whole); isStored || !v.Store.Accepts(key, math.MaxInt64) {
			return
		}
		select {
		case v.AheadSlots <- struct{}{}:
			defer func() { <-v.AheadSlots }()
		case <-ctx.Done():
			return
		}
		_, _ = v.make(ctx, &object.ReadRequest{Key: key, HeadOnly: true, Ahead: true}, ifMissing)
	})
	return new(object.Result), nil
}
