package node

import (
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/host"
	"rookery/store"
)

// This file fetches a large object in parallel, because a reader is often faster than one connection to S3. While a
// reader waits for S3, its node asks the owners of the following bytes to fetch them, with one GET for each part. The
// bytes go to the owners' disks, and the reader reads them in order as usual.

const (
	// lapBytes is the length of a lap: the number of bytes over which a reader's speed is measured. The buffers of the
	// client's socket absorb up to 4 MiB at once, however slowly the client reads, so in a shorter lap a slow reader
	// would look fast.
	lapBytes = 6 << 20
	// minLapWait is how long a reader must wait for S3, while it reads lapBytes, before parallel fetches start.
	minLapWait = lapBytes / object.ChunkBytes * flight.SlowChunk
)

// parallel decides when to fetch an object's parts in parallel. It compares the speed of a reader with the speed of one
// connection to S3, once for every lapBytes that the reader reads (a lap).
type parallel struct {
	// parts is the maximum number of parts that are fetched at once, including the part that is being read.
	parts  int
	from   int64         // the offset at which the current measuring interval (lap) began
	began  time.Time     // the time at which the current lap began
	waited time.Duration // how long the reader has waited for S3 in the current lap
	// s3Lap estimates how long one connection to S3 takes to deliver lapBytes. The estimate is the longest wait for S3
	// in the recent laps. The last lap's wait would not do, because a lap whose bytes were prefetched has no wait.
	s3Lap      time.Duration
	inProgress atomic.Bool // true while the owners have not answered the last requests to prefetch
	// isOpenEnded is true if the range reaches the object's end. Many clients send such ranges and read little, so the
	// node prefetches at most as many bytes as the reader has consumed.
	isOpenEnded bool
	// kept limits the prefetching to as many bytes as a disk can hold until the reader reaches them. kept is nil until
	// the first prefetch.
	kept *store.Window
}

// isReaderFaster ends the current measuring interval (lap) at the byte pos, starts the next one, and reports whether
// the reader is faster than S3.
func (p *parallel) isReaderFaster(pos int64, now time.Time) bool {
	own := now.Sub(p.began) - p.waited
	p.from, p.began, p.waited, p.s3Lap = pos, now, 0, max(p.waited, p.s3Lap-p.s3Lap/8)
	return p.s3Lap >= minLapWait && own < p.s3Lap
}

// mayFetchInParallel reports whether a read of length bytes is eligible for parallel fetches from S3.
func mayFetchInParallel(b *buckets.Bucket, req *object.ReadRequest, res *object.Result, length int64) bool {
	return length > 2*flight.PartBytes && res.Info.Strong() && !req.OnlyStored() && req.Key.Variant == "" &&
		b.Parallel > 1
}

// fetchAhead asks the owners to prefetch the next parts. It does so each time that the reader has read lapBytes and was
// faster than S3.
func (b *clusterBody) fetchAhead() {
	p := b.parallel
	if p == nil || b.pos-p.from < lapBytes || !p.isReaderFaster(b.pos, b.router.Now()) || p.inProgress.Swap(true) {
		return
	}
	start := b.pos - b.pos%flight.PartBytes
	to := min(start+int64(p.parts)*flight.PartBytes, b.end)
	if p.isOpenEnded {
		to = min(to, b.pos+(b.pos-b.start))
	}
	if p.kept == nil {
		p.kept = b.router.Store.OpenWindow(b.key, b.pin.Version)
	}
	if to = p.kept.Move(b.pos, to); to < b.end {
		to -= to % flight.PartBytes
	}
	var nodes []string
	var parts []*flight.Part
	for from := start + flight.PartBytes; from < to; from = object.ExtentEnd(from, to) {
		nodes, parts = append(nodes, b.fetcherOf(from)), append(parts, b.rangeOf(from, object.ExtentEnd(from, to)))
	}
	ctx := trace.ForClient(b.router.Tasks.Context, b.ctx)
	b.router.Tasks.Start(func() {
		defer p.inProgress.Store(false)
		for i, node := range nodes {
			// Ignore the error. If the prefetch fails, the reader fetches the bytes when it reaches them.
			_ = b.router.remote.FetchAhead(ctx, b.bucket, node, parts[i], b.requestID)
		}
	})
}

// fetcherOf returns the node from which the reader will get the byte at offset.
func (b *clusterBody) fetcherOf(offset int64) string {
	if b.part != nil && offset < b.partEnd && b.isFetching {
		return b.partFrom
	}
	var room [host.MaxCandidates]host.Candidate
	for _, c := range b.router.Rings.Candidates(room[:0], b.key, object.ExtentOf(offset), b.pin.Size) {
		if !b.failed[c.Node] {
			return c.Node
		}
	}
	return b.router.Name
}
