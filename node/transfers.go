package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// transfers are GETs that S3 has answered, but that readers cannot find yet. A reader waits for them, or it would fetch
// their bytes again. A transfer ends when the body has become a chunk fetch of this node, or when the owner of a cold
// range's extent has got the range. Safe for concurrent use.
type transfers struct {
	count atomic.Int64 // it is usually 0, and there is nothing to look up

	mu    sync.Mutex
	byKey map[object.Hash][]*transfer
}

type transfer struct {
	isLocal bool  // the body goes to a chunk fetch of this node
	from    int64 // the first byte, unless isLocal
	done    chan struct{}
}

// beginLocal adds the transfer of a GET's body to a chunk fetch. The caller calls it before it stores the GET's info,
// and end when readers can join that fetch.
func (t *transfers) beginLocal(key object.Hash) (end func()) {
	return t.add(key, &transfer{isLocal: true})
}

// begin adds the transfer of the bytes [from, to) to another node. It leaves out a long range, whose fetch pauses with
// its reader. The caller calls end when the extent's owner has the bytes, or will not get them.
func (t *transfers) begin(key object.Hash, from, to int64) (end func()) {
	if to-from > flight.PartBytes+object.BlockBytes {
		return func() {}
	}
	return t.add(key, &transfer{from: from})
}

func (t *transfers) add(key object.Hash, own *transfer) (end func()) {
	own.done = make(chan struct{})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byKey == nil {
		t.byKey = make(map[object.Hash][]*transfer)
	}
	t.byKey[key] = append(t.byKey[key], own)
	t.count.Add(1)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.byKey[key] = slices.DeleteFunc(t.byKey[key], func(o *transfer) bool { return o == own })
		if len(t.byKey[key]) == 0 {
			delete(t.byKey, key)
		}
		t.count.Add(-1)
		close(own.done)
	}
}

// await waits for the local transfers of a reader's key, and for the others that it would reach soon after its first
// byte, but at most for timing.PrecautionWait. The key's owner serves a reader that begins within a transfer itself.
func (t *transfers) await(ctx context.Context, req *object.ReadRequest, size int64) {
	if t.count.Load() == 0 || req.OnlyStored() || req.HeadOnly {
		return
	}
	from, to, err := req.Range.Resolve(size)
	if err != nil {
		return
	}
	t.mu.Lock()
	all := slices.Clone(t.byKey[req.Key.Hash()])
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
