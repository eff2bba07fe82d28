package node

import (
	"context"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// This file fetches a large object in parallel. One connection to S3 is slower than many readers. So
// while a reader waits for S3, its node asks the owners of the next bytes to fetch these, with a GET
// for each part. The bytes go to the owners' disks, and the reader reads them in order as always.

const (
	// lapBytes is how many bytes a reader is timed for. The buffers of its socket take up to 4 MiB at
	// once, so with less a slow reader would look fast.
	lapBytes = 6 << 20
	// minLapWait is how long a reader must wait for S3 in a lap.
	minLapWait = lapBytes / object.ChunkBytes * flight.SlowChunk
)

// parallel compares the speed of a reader with that of one connection to S3, lap by lap.
type parallel struct {
	parts  int           // that may be fetched at once, with the one that is being read
	from   int64         // the lap's first byte
	began  time.Time     // of the lap
	waited time.Duration // for S3, in this lap
	// s3Lap is how long S3 takes for a lap. Parts that were fetched ahead cause no waits, so it is
	// the longest recent wait.
	s3Lap  time.Duration
	asking atomic.Bool // the owners have not answered the last lap's asks
}

// isReaderFaster ends a lap at the byte pos, and reports whether the reader is faster than S3.
func (p *parallel) isReaderFaster(pos int64, now time.Time) bool {
	own := now.Sub(p.began) - p.waited
	p.from, p.began, p.waited, p.s3Lap = pos, now, 0, max(p.waited, p.s3Lap-p.s3Lap/8)
	return p.s3Lap >= minLapWait && own < p.s3Lap
}

// mayFetchInParallel reports whether the answer to an ask has enough bytes that may come from S3.
func (n *Node) mayFetchInParallel(ctx context.Context, ask *object.ReadRequest, a *object.Result, length int64) bool {
	return length > 2*flight.PartBytes && a.Info.Strong() && !ask.OnlyStored() && n.from(ctx, ask.Key).Parallel > 1
}

// fetchAhead asks for the next parts after each lap in which the reader was faster than S3.
func (b *clusterBody) fetchAhead() {
	n, p := b.node, b.parallel
	if p == nil || b.pos-p.from < lapBytes || !p.isReaderFaster(b.pos, n.now()) || p.asking.Swap(true) {
		return
	}
	var asks []aheadAsk
	start := b.pos - b.pos%flight.PartBytes
	for from, to := start+flight.PartBytes, min(start+int64(p.parts)*flight.PartBytes, b.end); from < to; from = object.ExtentEnd(from, to) {
		ask := b.askFor(from, object.ExtentEnd(from, to))
		ask.HeadOnly, ask.Ahead = true, true
		asks = append(asks, aheadAsk{b.fetcherOf(from), ask})
	}
	ctx := n.from(b.ctx, b.key).within(n.ctx)
	n.inBackground(func() {
		defer p.asking.Store(false)
		for _, a := range asks {
			_, _ = n.askAhead(ctx, a) // after an error the reader fetches the bytes itself
		}
	})
}

// aheadAsk is an ask with Ahead, and the node that gets it.
type aheadAsk struct {
	node string
	ask  *object.ReadRequest
}

// askAhead sends an ask with Ahead. The answer has no body, and does not wait for S3.
func (n *Node) askAhead(ctx context.Context, a aheadAsk) (*object.Result, error) {
	if a.node == n.name {
		return n.OpenLocal(ctx, a.ask)
	}
	return n.send(ctx, a.node, a.ask)
}

// fetcherOf returns the node from which the reader will get the byte at offset.
func (b *clusterBody) fetcherOf(offset int64) string {
	if b.part != nil && offset < b.partEnd && b.isFetching {
		return b.partFrom
	}
	var room [maxSteps]step
	for _, s := range b.node.spread.steps(room[:0], b.key, object.ExtentOf(offset), b.pin.Size) {
		if !b.failed[s.node] {
			return s.node
		}
	}
	return b.node.name
}

// fetchParts answers an ask with Ahead.
func (n *Node) fetchParts(ctx context.Context, ask *object.ReadRequest) (*object.Result, error) {
	pin := *ask.Pin
	from, to, err := ask.Range.Resolve(pin.Size)
	if err != nil {
		return nil, err
	}
	n.flights.FetchParts(ctx, flight.Part{
		S3: n.from(ctx, ask.Key).s3, Key: ask.Key, Pin: pin, Floor: purge.Higher(n.floor(ask.Key, nil), ask.Floor), From: from, To: to,
	})
	return &object.Result{Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Note: pin.Note}}, nil
}
