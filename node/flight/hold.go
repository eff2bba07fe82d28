package flight

import (
	"context"
	"io"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// This file lets a GET hold a version for a reader that may never need its bytes. S3 finishes a GET with the version
// that it began with, so the GET for a download's first gap protects the download from an overwrite. But tools such as
// samtools open a file without a range, and leave after its header. If each open fetched the next gap, the node would
// fetch the whole file for nobody. A held fetch therefore sends its GET, and reads nothing until a reader needs it. It
// stays open for a moment after its reader has left, so that repeated opens share it.

// FarGap is the offset from which the first gap of a read without a range gets a held fetch. The sockets' buffers alone
// make a reader reach an earlier gap.
const FarGap = 4 << 20

// isHeld reports whether the fetch only holds its GET open. The caller holds Table.mu.
func (f *ChunkFetch) isHeld() bool { return f.holds && !f.demand.isReached && f.demand.wanted == 0 }

// IsHeld is isHeld for callers without the lock.
func (f *ChunkFetch) IsHeld() bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.isHeld()
}

// actionIfHeld is nextAction for a held fetch. It ends when nobody may come for it, or when another request has taken
// its connection. The caller holds Table.mu.
func (f *ChunkFetch) actionIfHeld() action {
	isAwaited := f.demand.readers > 0 || f.table.now().Before(f.heldUntil)
	if isAwaited && f.get.to > 0 {
		return awaitReader
	}
	f.endBy(f.next)
	return endFetch
}

// holdForNextOpen keeps a held fetch open for a moment after a reader has left. Only readers that leave soon after the
// GET count, because MinIO lets no upload replace an object while a GET of it is open. The caller holds Table.mu.
func (f *ChunkFetch) holdForNextOpen() {
	if !f.isHeld() {
		return
	}
	if now := f.table.now(); now.Sub(f.began) < timing.ShareFor {
		f.heldUntil = now.Add(timing.HoldFor)
	}
}

// probe confirms the version with a GET of one byte, because the held GET is too old to show that S3 still has the
// bytes after it. Later readers rely on the result as on a GET of the fetch.
func (f *ChunkFetch) probe(ctx context.Context, offset int64, p *object.Priority) error {
	t, sent := f.table, f.table.now()
	oneByte := object.Fetch{Key: f.key, From: offset, To: offset + 1}
	get, err := f.s3.Part(ctx, oneByte, f.pin, object.Attempt{Priority: p})
	if err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, get.Body) // only so that the connection can be used again
	get.Close()
	t.mu.Lock()
	defer t.mu.Unlock()
	f.probed = sent
	return nil
}
