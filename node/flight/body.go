package flight

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/internal/retry"
	"rookery/store"
)

// maxDiskAhead limits how many stored bytes a body requests from the disk at once.
const maxDiskAhead = 8 << 20

// Part describes the byte range that a reader needs from one version of an object.
type Part struct {
	S3   *S3
	Key  object.Key
	Info *object.Info // the object's info; set only on the node that owns the key
	Pin  object.Pin
	// PurgeMark is the position of the newest purge that covers the object. Bytes that were fetched before
	// that purge must not be used.
	PurgeMark object.PurgeIndex
	From, To  int64 // the byte range [From, To)
	// Consumed is how many bytes the reader has received before From. If it is positive, the response to the client has
	// begun.
	Consumed int64
	// Priority is that of the reader; nil stands for a client's.
	Priority *object.Priority
	// OnlyStored forbids requests to S3.
	OnlyStored bool
	// NoReadAhead excludes the part from the detection of sequential reads.
	NoReadAhead bool
	// MayLeaveEarly says that the reader is a client's GET without a range, which may never reach a far gap.
	MayLeaveEarly bool
	// Exact limits fetches to the blocks that the part itself needs. Open sets Exact while parallel GETs for other
	// ranges of the object are pending, because a wider fetch would download their bytes again.
	Exact bool
	// CallRun is the chunk fetch that the reader's info fetch started, or nil. If CallRun was to deliver the reader's
	// first byte but failed before it stored anything, the reader fails too. The reader starts no new fetch, because
	// CallRun has used up the attempts that the retry policy allows.
	CallRun *ChunkFetch
}

// Body reads the bytes of a Part, chunk by chunk, from the store or from fetches. It has at most one open
// chunk, and no buffer. Only one goroutine at a time may use it.
type Body struct {
	table   *Table
	ctx     context.Context
	part    Part
	target  target
	version versionKey
	pos     int64
	arrived time.Time
	kind    object.RequestKind // the priority of the reader's requests

	chunk  *store.Chunk  // the stored chunk, or stored part of a chunk, that contains pos; may be nil
	fill   *fill         // the memory buffer that contains pos, if the bytes are being fetched
	direct io.ReadCloser // reads from S3 at pos, if fetched bytes cannot be stored (direct.go)
	// start and end are the byte range in the object that the field chunk, fill or direct covers, whichever is set.
	start, end int64
	fetch      *ChunkFetch   // the last fetch that the reader waited for
	joined     bool          // true if another reader started that fetch
	source     object.Source // where the first bytes came from
	tries      int           // how many attempts the reader has made to find the chunk at pos
	window     window
	stall      retry.Stall // how long the reader has waited for fetches without progress
	// admitted is true if the limit on waiting reads (the Gate) no longer applies to this read. Either the read has
	// passed the Gate, or its first bytes were stored.
	admitted bool
	// unreadable is true if the store can open the chunk at pos, but cannot read it.
	unreadable bool
	diskEnd    int64 // the end of the bytes requested from the disk so far
	// isFillFreed is true if the memory buffer (fill) at pos was freed while the reader was reading it.
	isFillFreed bool
	// endsBeforeGap is true if EndBeforeGap has shortened the body, so that its reader will ask for the gap later.
	endsBeforeGap bool
	requestID     string // set only if endsBeforeGap is true
	// sequential is true if the reader has read the preceding ranges of the object in order.
	sequential bool
	// openedBy records whether the reader started or joined the fetch of its first bytes. confirmedBy records whether
	// the reader started or joined the last fetch that Confirm used.
	openedBy, confirmedBy entry
	onClose               func() // the function that OnClose has registered, or nil
}

// Open returns a body when its first bytes are available. If the reader has read the preceding ranges of the version in
// order, Open also starts to prefetch the bytes after p.
func (t *Table) Open(ctx context.Context, p Part) (*Body, error) {
	if !p.OnlyStored && t.node.AwaitBytes(ctx, p.Key, p.Pin.Size, p.From, p.To) {
		p.Exact = true
	}
	b := &Body{
		table: t, ctx: ctx, part: p, target: target{p.Key, p.Pin, p.PurgeMark},
		version: versionKey{p.Key.Hash(), p.Pin.Version}, pos: p.From, arrived: t.now(),
		kind: p.Priority.Kind(),
	}
	if p.Consumed > 0 {
		b.begin()
	}
	if !p.OnlyStored && !p.NoReadAhead && !p.Exact {
		b.sequential = t.readAhead(b)
	}
	if err := b.locate(); err != nil {
		b.Close()
		return nil, err
	}
	b.begin()
	switch {
	case b.fetch != nil:
		b.source, b.openedBy = b.fetch.source(), startedFetch
		if b.joined {
			b.openedBy = joinedFetch
		}
	case b.fill != nil:
		b.source = object.SourceOrigin
	default:
		b.source = object.SourceDisk
	}
	if b.fetch == nil && !p.OnlyStored {
		if b.fetch = t.joinAny(b.version, p.PurgeMark, b.pos, p.To); b.fetch != nil {
			b.addFetch(b.fetch)
			b.window.isOpen = !b.fetch.IsHeld()
		}
	}
	b.moveWindow()
	return b, nil
}

// begin records that the response to the reader has begun. From now on the limit on waiting reads (Gate) does not apply
// to the reader. If the reader is a client, its fetches also have priority, and are retried until they have made no
// progress for Retry.StallLimit.
func (b *Body) begin() {
	// Forget the info fetch's chunk fetch (CallRun), so that the reader gets its own attempts for later chunks.
	b.admitted, b.part.CallRun = true, nil
	if b.kind == object.KindFirst {
		b.kind = object.KindRest
	}
	if b.fetch != nil {
		b.fetch.watch.Priority.Raise(b.kind)
	}
}

// Source returns where the first bytes came from: SourceDisk, SourceOrigin, SourceRedis for a tier, or
// SourcePeer for a former owner.
func (b *Body) Source() object.Source { return b.source }

// WasKept reports whether the first bytes were still in memory from an earlier fetch that could not store them.
func (b *Body) WasKept() bool { return b.source == object.SourceOrigin && b.openedBy == noFetch }

// startedAtS3 reports whether the first bytes came with a GET that was sent for this reader.
func (b *Body) startedAtS3() bool {
	return b.source == object.SourceOrigin && b.openedBy == startedFetch
}

// IsShared reports whether the body gets some of its bytes from a fetch that another reader started. It returns false
// if Confirm has sent a GET for this reader.
func (b *Body) IsShared() bool {
	followsFetchOnDisk := b.source == object.SourceDisk && b.fetch != nil
	return b.confirmedBy != startedFetch && (b.joined || followsFetchOnDisk)
}

// RestIsStored reports whether the store's index lists all bytes after the open chunk. It counts purged bytes as stored
// too, because only a chunk's header shows whether the chunk is purged, and RestIsStored reads no headers.
func (b *Body) RestIsStored() bool {
	return b.table.storedEnd(&target{key: b.part.Key, pin: b.part.Pin}, b.end, b.part.To) == b.part.To
}

// Read implements io.Reader. It reads at most to the end of a chunk, and waits for chunks
// that are not stored.
func (b *Body) Read(p []byte) (n int, err error) {
	for len(p) > 0 && n == 0 {
		if b.pos == b.part.To {
			return 0, io.EOF
		}
		if err := b.locate(); err != nil {
			return 0, err
		}
		if b.direct != nil {
			return b.readDirect(p)
		}
		off := b.pos - b.start
		room := p[:min(int64(len(p)), b.part.To-b.pos, b.end-b.pos)]
		if b.chunk != nil {
			n, err = b.chunk.ReadAt(room, off)
			if err != nil && !errors.Is(err, store.ErrMiss) {
				return 0, fmt.Errorf("read stored chunk: %w", err)
			}
			b.unreadable = n == 0
		} else if n, err = b.readFill(room, off); b.stall.IsFinal(b.part.S3.Retries, b.kind, err) {
			return 0, err
		}
		if n > 0 {
			b.advance(int64(n))
		} else {
			b.release() // nothing was read, so close the chunk and locate it again
		}
	}
	return n, nil
}

// readFill waits for bytes of the chunk that is being fetched, and copies them into p. It returns 0 bytes if the caller
// must locate the chunk again.
func (b *Body) readFill(p []byte, off int64) (int, error) {
	defer b.stall.WaitedSince(time.Now())
	n, isFreed, err := b.fill.read(b.ctx, p, int(off))
	b.isFillFreed = isFreed
	return n, err
}

// maxTries limits a reader's attempts to open a chunk that keeps being evicted before the reader reaches it.
const maxTries = 8

// locate finds the chunk that contains the byte at b.pos. It looks in the store, then among the memory buffers (fills)
// whose bytes could not be stored, and then joins or starts a fetch. It waits until the byte has arrived.
func (b *Body) locate() error {
	if b.chunk != nil || b.fill != nil || b.direct != nil {
		return nil
	}
	for ; b.tries < maxTries; b.tries++ {
		if b.openStored() {
			return nil
		}
		if b.part.OnlyStored {
			return object.ErrNotHeld
		}
		if !b.admitted {
			if err := b.table.gate.Enter(); err != nil {
				return err
			}
			b.admitted = true
			defer b.table.gate.Leave()
		}
		if b.fill = b.table.unstoredChunk(b.version, b.pos, b.part.PurgeMark); b.fill == nil {
			if b.openDirect() {
				return nil
			}
			err := b.hesitate()
			if err != nil {
				return err
			}
			if b.fill, err = b.awaitFetch(); b.stall.IsFinal(b.part.S3.Retries, b.kind, err) {
				return err
			}
		}
		b.unreadable = false
		if b.fill != nil {
			b.start, b.end = b.fill.from, b.fill.to
			return nil
		}
	}
	return fmt.Errorf("chunk %d of %s is evicted as fast as it is fetched: %w",
		object.ChunkOf(b.pos), b.part.Key, object.ErrBusy)
}

// openStored opens the stored chunk, or stored part of a chunk, that contains the byte at b.pos. It returns false if
// these bytes are missing, unreadable or purged.
func (b *Body) openStored() bool {
	if b.unreadable {
		return false
	}
	b.readDiskAhead()
	if b.chunk, b.start = b.table.open(&b.target, b.pos); b.chunk != nil {
		b.end = b.start + int64(b.chunk.Len())
	}
	return b.chunk != nil
}

// readDiskAhead requests the next bytes from the disk if they are not in the page cache. It requests more before the
// requested bytes are used up, so that the disk works while the node sends data to the client. The client may
// disconnect, so the read-ahead is limited to about as many bytes as the client has consumed.
func (b *Body) readDiskAhead() {
	ahead := min(b.part.Consumed+b.pos-b.part.From, maxDiskAhead-1)
	to := object.ChunkEnd(b.pos+ahead, b.part.To)
	for from := max(b.pos, b.diskEnd); from <= b.pos+object.ChunkBytes; from = b.diskEnd {
		if b.diskEnd = b.table.store.ReadAhead(b.part.Key, b.part.Pin.Version, from, to); b.diskEnd == from {
			return
		}
	}
}

// awaitFetch waits until the byte at b.pos has arrived, and returns the memory buffer (fill) that contains the byte. It
// starts a fetch if no fetch covers the byte. If the returned fill is nil, the reader must look in the store again.
func (b *Body) awaitFetch() (*fill, error) {
	defer b.stall.WaitedSince(time.Now())
	p, m := &b.part, b.missingFrom(b.pos)
	m.refetch, m.awaited, m.stall = b.unreadable, p.CallRun, b.stall
	f, how, err := b.table.join(m)
	if err != nil || how == noFetch {
		return nil, err
	}
	b.window.leaveBefore(b.pos)
	if b.addFetch(f) {
		b.joined = how == joinedFetch
	}
	b.fetch, b.window.isOpen = f, true
	b.moveWindow()
	wait := f.span.Await(b.ctx, b.joined)
	defer wait.End()
	fl, err := f.await(b.ctx, b.pos, p.PurgeMark, b.arrived)
	if fl == nil {
		return nil, err
	}
	if _, freed, err := fl.read(b.ctx, nil, int(b.pos-fl.from)); freed || err != nil {
		return nil, err
	}
	return fl, nil
}

func (b *Body) missingFrom(offset int64) missing {
	p := &b.part
	return missing{
		target: b.target, ctx: b.ctx, s3: p.S3, info: p.Info, from: offset, to: p.To, sequential: b.sequential,
		exact: p.Exact || p.S3.IsSparse, kind: b.kind, reader: p.Priority, mayLeaveEarly: p.MayLeaveEarly,
	}
}

// Span implements object.SpanReader. It returns the file range of the next bytes if they are
// stored and were verified recently. It does not wait.
func (b *Body) Span(most int64) object.Span {
	if !b.inFile() {
		return object.Span{}
	}
	return b.chunk.Span(b.pos-b.start, min(most, b.part.To-b.pos))
}

// Blocks returns the file range of the next whole blocks and their CRC32Cs, so that another node can verify the blocks
// itself. It does not wait.
func (b *Body) Blocks(most int64) (object.Span, []byte) {
	if !b.inFile() {
		return object.Span{}, nil
	}
	return b.chunk.Blocks(b.pos-b.start, min(most, b.part.To-b.pos))
}

// inFile reports whether the next bytes are in a stored chunk. If so, it opens that chunk.
func (b *Body) inFile() bool {
	return b.pos < b.part.To && b.fill == nil && b.direct == nil && (b.chunk != nil || b.openStored())
}

// Skip implements object.SpanReader. It moves the body past n bytes of the range that Span or Blocks last returned.
func (b *Body) Skip(n int64) {
	if n > 0 {
		b.advance(n)
	}
}

// advance moves the body past n bytes of the chunk at pos.
func (b *Body) advance(n int64) {
	b.pos += n
	b.tries, b.isFillFreed = 0, false
	b.stall.Count(n)
	if b.pos == b.part.To || b.pos == b.end {
		b.release()
	}
	b.moveWindow()
}

// release closes the chunk at pos.
func (b *Body) release() {
	if b.chunk != nil {
		b.chunk.Close()
		b.chunk = nil
	}
	if b.direct != nil {
		b.direct.Close()
	}
	b.fill, b.direct = nil, nil
}

// OnClose registers f to be called when the body is first closed.
func (b *Body) OnClose(f func()) { b.onClose = f }

// Offset returns the offset in the object of the body's next byte.
func (b *Body) Offset() int64 { return b.pos }

// Close closes the open chunk and removes the body as a reader from the fetches that it has joined. It may be called
// more than once.
func (b *Body) Close() error {
	b.release()
	if b.endsBeforeGap && b.pos < b.part.To { // the reader has left, perhaps before it got the result
		for _, f := range b.window.fetches {
			f.release(b.requestID)
		}
	}
	b.window.close()
	if f := b.onClose; f != nil {
		b.onClose = nil
		f()
	}
	return nil
}
