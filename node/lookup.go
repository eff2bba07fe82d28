package node

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// found is the result of a lookup.
type found struct {
	info      *object.Info
	life      object.Lifetime
	outcome   object.Outcome
	source    object.Source // of the info
	status    int           // Answer.ForwardStatus
	changed   bool          // Answer.Changed
	requested bool          // Answer.Requested
	collapsed bool          // Answer.Collapsed
	// changes is the key's number of changes from before the info was read from the store; 0 for another info.
	changes uint64
	call    *call // that fetched the info; the reader releases it. nil if there was none
}

// lookup finds the object's current info: in the store if it is fresh, or at S3. Only the key's
// owner, or the node that acts as the owner, does this.
func (n *Node) lookup(ctx context.Context, ask *object.ReadRequest) (found, error) {
	f, err := n.lookupShared(ctx, ask)
	if refusesOnlyBytes(ask, err) { // the reader has shared another one's GET, and could do so again
		n.absences.remove(ask.Key) // the HEAD may say that the object is restored
		return n.lookupNoStore(ctx, ask)
	}
	return f, err
}

// lookupShared is lookup with the answers that other readers have got from S3, or are waiting for.
func (n *Node) lookupShared(ctx context.Context, ask *object.ReadRequest) (found, error) {
	// The lease is checked after the read has arrived, and before the floors are read.
	w := need{arrived: n.requests.now(), afterArrival: !n.isLeased(ask.Key), complete: !ask.AcceptsPartial}
	changes := n.changes.now(ask.Key)
	if info, ok := n.store.Info(ask.Key); !ok {
		w.absentAt = changes
	} else if n.verdict(ask.Key, &info) != purge.Dead && n.isUsable(ask.Key, &info, !ask.HeadOnly) {
		f, err := n.useInfo(ctx, ask, &info, w)
		if f.info == &info {
			f.changes = changes
		}
		return f, err
	}
	if err, note := n.absences.get(ask.Key); err != nil && !refusesOnlyBytes(ask, err) && !w.afterArrival && n.purges.Judge(ask.Key, nil, note) == purge.Alive && !ask.Wish.Strict() {
		return found{}, err
	}
	if f, done, err := n.lookupWithoutCall(ctx, ask); done {
		return f, err
	}
	return n.lookupAtS3(ctx, ask, w)
}

// lookupWithoutCall serves clients that cannot share a request to S3: those that accept only
// stored objects (only-if-cached), and those that allow nothing to be stored (no-store). For
// other clients done is false.
func (n *Node) lookupWithoutCall(ctx context.Context, ask *object.ReadRequest) (f found, done bool, err error) {
	switch {
	case ask.OnlyStored():
		return found{}, true, object.ErrNotHeld
	case ask.Wish != nil && ask.Wish.NoStore:
		f, err = n.lookupNoStore(ctx, ask)
		return f, true, err
	}
	return found{}, false, nil
}

// answerUse is how a reader that found nothing in the store uses the answer of a call.
type answerUse uint8

const (
	// useAnswer: the info is good.
	useAnswer answerUse = iota
	// useAsStored: the info may be stale, and is checked like one from the store. It came from a
	// former owner, or S3 sent it before the reader arrived.
	useAsStored
	// needsGet: a HEAD was sent, or a GET of a part. Without a strong ETag its answer does not identify the bytes,
	// so the reader needs a GET.
	needsGet
	// needsNewCall: S3 sent the answer before the reader arrived, and it must not be stored.
	needsNewCall
)

// lookupAtS3 asks S3 for an object whose info is not stored. It makes at most three calls: one
// with needsGet, and one with needsNewCall.
func (n *Node) lookupAtS3(ctx context.Context, ask *object.ReadRequest, w need) (found, error) {
	first := w
	w.part = coldRange(ask)
	w.afterArrival = w.afterArrival || ask.Wish.Strict()
	if !ask.HeadOnly && ask.Range.Kind == object.Whole {
		w.request = getRequest
	}
	for {
		c, err := n.fetchInfo(ctx, ask.Key, w)
		if err != nil {
			return found{}, err
		}
		life := n.lifetime(ask.Key, c.info)
		switch n.useOf(c, ask, life) {
		case useAnswer:
			return found{
				info: c.info, life: life,
				outcome: object.Miss, source: object.SourceOrigin, collapsed: c.joined, call: c.call,
			}, nil
		case useAsStored:
			n.release(c.call)
			return n.useInfo(ctx, ask, c.info, first)
		case needsGet:
			w.request = getOnly
		case needsNewCall:
			w.afterArrival = true
		}
		n.release(c.call)
	}
}

func (n *Node) useOf(c share, ask *object.ReadRequest, life object.Lifetime) answerUse {
	switch {
	case c.fromFormer:
		return useAsStored
	case life.Keep && !ask.HeadOnly && c.isWeakHead():
		return needsGet
	case !c.predates:
		return useAnswer
	case !life.Keep:
		return needsNewCall
	case n.now().Sub(c.info.Validated) >= life.Fresh+life.StaleWhileRevalidate: // each read must ask S3
		return useAsStored
	}
	return useAnswer
}

// isWeakHead reports whether the call has brought only the info of a version without a strong ETag.
func (c *call) isWeakHead() bool {
	return !c.isGet && c.run == nil && !c.info.Strong() && c.info.Size > 0
}

// isUsable reports whether a stored info can be used for a reader, who may need the bytes too.
// The configuration may have changed so that the object must not be stored any more. Without a
// strong ETag, the missing bytes of an object cannot be fetched.
func (n *Node) isUsable(key object.Key, info *object.Info, needsBytes bool) bool {
	if !n.lifetime(key, info).Keep {
		return false
	}
	return info.Strong() || !needsBytes || n.isStored(key, info.Pin(), 0, info.Size, n.floor(key, info))
}
