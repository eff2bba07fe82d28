package node

import (
	"context"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// This file fetches a large object in parallel. One connection to S3 is slower than many readers. So
// while a reader waits for S3, its node opens the next parts at their owners, and each owner fetches
// its parts with a GET each. The bytes go to the owners' disks, so an open part holds no buffer.

const (
	// partBytes is the size of the parts that are fetched in parallel. It divides an extent.
	partBytes = 8 << 20
	// lapBytes is how many bytes a reader is timed for. The buffers of its socket take up to 4 MiB at
	// once, so with less a slow reader would look fast.
	lapBytes = 6 << 20
	// minLapWait is how long a reader must wait for S3 in a lap. With a faster connection, 400 MB/s, a
	// part arrives before a new request has its first byte.
	minLapWait = 15 * time.Millisecond
	// minLead is how far a new part begins from the reader at least. The GET in progress brings the bytes before.
	minLead = partBytes / 2
)

// pace compares the speed of a reader with that of one connection to S3, lap by lap.
type pace struct {
	from   int64         // the lap's first byte
	began  time.Time     // of the lap
	waited time.Duration // for S3, in this lap
	// s3Lap is how long S3 takes for a lap. Parts that were fetched ahead cause no waits, so it is
	// the longest recent wait.
	s3Lap time.Duration
}

// isReaderFaster ends a lap at the byte pos, and reports whether the reader is faster than S3.
func (p *pace) isReaderFaster(pos int64, now time.Time) bool {
	own := now.Sub(p.began) - p.waited
	*p = pace{from: pos, began: now, s3Lap: max(p.waited, p.s3Lap-p.s3Lap/8)}
	return p.s3Lap >= minLapWait && own < p.s3Lap
}

// parallel is the state of a clusterBody that may fetch in parallel.
type parallel struct {
	pace
	limit int          // of parts, with the one that is being read
	parts []*aheadPart // consecutive
}

// aheadPart is a part that is opened before the reader gets to it.
type aheadPart struct {
	interval
	cancel func()
	opened chan struct{}  // closed when answer and node are set
	answer *object.Answer // nil if the part could not be opened; the reader then opens it itself
	node   string
}

// mayFetchInParallel reports whether the answer to an ask has enough bytes that may come from S3.
func (n *Node) mayFetchInParallel(ctx context.Context, ask *object.Ask, a *object.Answer, length int64) bool {
	return length > 2*partBytes && a.Info.Strong() && !ask.OnlyStored() && n.from(ctx, ask.Key).Parallel > 1
}

// timeWait counts the time since began as a wait for S3, if the current part is being fetched and
// stored. Parts that cannot be stored would be lost before the reader gets to them.
func (b *clusterBody) timeWait(began time.Time) {
	if b.isFetching {
		b.parallel.waited += b.node.now().Sub(began)
	}
}

// fetchAhead opens further parts after each lap in which the reader was faster than S3.
func (b *clusterBody) fetchAhead() {
	p := b.parallel
	if p == nil || b.pos-p.from < lapBytes || !p.isReaderFaster(b.pos, b.node.now()) {
		return
	}
	from := (b.pos + minLead + partBytes - 1) / partBytes * partBytes
	if len(p.parts) > 0 {
		from = p.parts[len(p.parts)-1].to
	}
	for ; from < b.end && len(p.parts)+1 < p.limit; from += partBytes {
		p.parts = append(p.parts, b.openAhead(interval{from, min(from+partBytes, b.end)}))
	}
	b.partEnd = min(b.partEnd, b.nextAhead())
}

// nextAhead returns where the first part begins that was opened ahead, or else the body's end.
func (b *clusterBody) nextAhead() int64 {
	if b.parallel == nil || len(b.parallel.parts) == 0 {
		return b.end
	}
	return b.parallel.parts[0].from
}

// openAhead asks the owner of a part for it, in the background. The reader waits for that goroutine.
func (b *clusterBody) openAhead(bytes interval) *aheadPart {
	n := b.node
	ctx, fetch := trace.Share(n.from(b.ctx, b.key).within(n.ctx), b.ctx, "fetch ahead")
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(b.ctx, cancel)
	p := &aheadPart{interval: bytes, cancel: func() { stop(); cancel() }, opened: make(chan struct{}), node: b.firstOwner(bytes.from)}
	ask := b.askFor(bytes)
	ask.Ahead = true
	go func() {
		defer close(p.opened)
		a, err := n.openAt(ctx, p.node, ask)
		fetch.End(err)
		if err == nil && !fitsAsk(a, ask) {
			closeBody(a)
		} else if err == nil {
			p.answer = a
		}
	}()
	return p
}

// firstOwner returns the node to ask first for the byte at offset.
func (b *clusterBody) firstOwner(offset int64) string {
	var room [maxSteps]step
	for _, s := range b.node.spread.steps(room[:0], b.key, object.ExtentOf(offset), b.pin.Size) {
		if !b.failed[s.node] {
			return s.node
		}
	}
	return b.node.name
}

// useAhead makes the part that was opened ahead at pos the part to read next. It returns nil if there
// is none.
func (b *clusterBody) useAhead() *object.Answer {
	if b.pos != b.nextAhead() {
		return nil
	}
	p := b.parallel.parts[0]
	b.parallel.parts = b.parallel.parts[1:]
	if <-p.opened; p.answer == nil {
		p.cancel()
		return nil
	}
	b.endPart = p.cancel
	return b.use(p.answer, p.node)
}

// closeAhead closes the parts that the reader has not reached.
func (b *clusterBody) closeAhead() {
	if b.parallel == nil {
		return
	}
	for _, p := range b.parallel.parts {
		p.cancel()
		if <-p.opened; p.answer != nil {
			closeBody(p.answer)
		}
	}
	b.parallel.parts = nil
}
