package node

import (
	"context"
	"slices"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// transfer is a GET that S3 has answered, but that readers cannot find yet. A reader waits for it, or it would fetch
// its bytes again. A transfer ends when the body has become a chunk fetch of this node, or when the owner of a cold
// range's extent has got the range.
type transfer struct {
	isLocal bool  // the body goes to a chunk fetch of this node
	from    int64 // the first byte, unless isLocal
	done    chan struct{}
}

// beginLocalTransfer adds the transfer of a GET's body to a chunk fetch. The caller calls it before it stores the GET's
// info, and end when readers can join that fetch.
func (t *infoFetches) beginLocalTransfer(key object.Hash) (end func()) {
	return t.addTransfer(key, &transfer{isLocal: true})
}

// beginTransfer adds the transfer of the bytes [from, to) to another node. It leaves out a long range, whose fetch
// pauses with its reader. The caller calls end when the extent's owner has the bytes, or will not get them.
func (t *infoFetches) beginTransfer(key object.Hash, from, to int64) (end func()) {
	if to-from > flight.PartBytes+object.BlockBytes {
		return func() {}
	}
	return t.addTransfer(key, &transfer{from: from})
}

func (t *infoFetches) addTransfer(key object.Hash, own *transfer) (end func()) {
	own.done = make(chan struct{})
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.byKey[key]
	r.transfers = append(r.transfers, own)
	t.put(key, r)
	t.transferCount.Add(1)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		r := t.byKey[key]
		r.transfers = slices.DeleteFunc(r.transfers, func(o *transfer) bool { return o == own })
		t.put(key, r)
		t.transferCount.Add(-1)
		close(own.done)
	}
}

// awaitTransfers waits for the local transfers of a reader's key, and for the others that it would reach soon after its
// first byte, but at most for timing.PrecautionWait. The key's owner serves a reader that begins within a transfer
// itself.
func (t *infoFetches) awaitTransfers(ctx context.Context, req *object.ReadRequest, size int64) {
	if t.transferCount.Load() == 0 || req.OnlyStored() || req.HeadOnly {
		return
	}
	from, to, err := req.Range.Resolve(size)
	if err != nil {
		return
	}
	t.mu.Lock()
	all := slices.Clone(t.byKey[req.Key.Hash()].transfers)
	t.mu.Unlock()
	if len(all) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.PrecautionWait)
	defer cancel()
	for _, one := range all {
		if one.isLocal || from < one.from && one.from < min(to, from+flight.PartBytes) {
			select {
			case <-one.done:
			case <-ctx.Done():
			}
		}
	}
}
