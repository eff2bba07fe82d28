package node

import (
	"context"
	"errors"
	"math"
	"runtime"
	"sync"

	"rookery/internal/object"
	"rookery/node/internal/timing"
	"rookery/node/internal/variants"
)

// This file makes variants ahead of their readers. All of it may be dropped at any step: the reader then starts the
// job itself.

// maxAhead bounds the requests that a node is sending to owners, and again the variants that wait at an owner.
const maxAhead = 64

// ahead is the work for variants that have no reader yet.
type ahead struct {
	asking, making backlog
	slots          chan struct{} // one for each job that may run
}

func newAhead() *ahead { return &ahead{slots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))} }

// backlog is a set of at most maxAhead keys with background work. Safe for concurrent use.
type backlog struct {
	mu   sync.Mutex
	keys map[object.Hash]bool
}

// start calls work in the background, unless the backlog has the key already or is full.
func (l *backlog) start(t *tasks, key object.Key, work func()) {
	hash := key.Hash()
	if !l.add(hash) {
		return
	}
	if !t.start(func() { work(); l.remove(hash) }) {
		l.remove(hash)
	}
}

func (l *backlog) add(hash object.Hash) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.keys[hash] || len(l.keys) == maxAhead {
		return false
	}
	if l.keys == nil {
		l.keys = make(map[object.Hash]bool)
	}
	l.keys[hash] = true
	return true
}

func (l *backlog) remove(hash object.Hash) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.keys, hash)
}

// askAhead answers a client's request with Ahead at once, and passes it to the variant's owner in the background.
func (v *variantReader) askAhead(b *bucket, req *object.ReadRequest) *object.Result {
	if variants.AllowsStoring(req) && !req.OnlyStored() {
		key := req.Key.Clone()
		v.ahead.asking.start(v.tasks, key, func() { v.sendAhead(b.within(v.tasks.ctx), key) })
	}
	return new(object.Result)
}

// sendAhead calls makeAhead on the node that a reader would get the variant from.
func (v *variantReader) sendAhead(ctx context.Context, key object.Key) {
	ctx, cancel := context.WithTimeout(ctx, timing.AheadTimeout)
	defer cancel()
	var room [maxCandidates]candidate
	for _, c := range v.spread.candidates(room[:0], key, 0, 0) {
		if v.remote.isAlone() {
			break
		}
		err := v.router.makeAhead(ctx, c.node, key)
		if !errors.Is(err, object.ErrCannotDerive) && !shouldSkip(ctx, err) {
			return
		}
	}
	_ = v.router.makeAhead(ctx, v.name, key) // the reader will get the error
}

// makeAhead answers router.makeAhead as the variant's owner. It does not wait for the job.
func (v *variantReader) makeAhead(ctx context.Context, key object.Key) (*object.Result, error) {
	if *v.deriver.Load() == nil {
		return nil, object.ErrCannotDerive
	}
	ctx = v.validity.bucketOfRead(ctx, key).within(v.tasks.ctx)
	whole := &object.ReadRequest{Key: key, Ahead: true}
	v.ahead.making.start(v.tasks, key, func() {
		// The variant's size is not known yet, so only the disk is certain to take it.
		if _, isStored := v.lookup(ctx, whole); isStored || !v.store.Accepts(key, math.MaxInt64) {
			return
		}
		select {
		case v.ahead.slots <- struct{}{}:
			defer func() { <-v.ahead.slots }()
		case <-ctx.Done():
			return
		}
		_, _ = v.make(ctx, &object.ReadRequest{Key: key, HeadOnly: true, Ahead: true}, variants.IfMissing)
	})
	return new(object.Result), nil
}
