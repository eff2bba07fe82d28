package flight

import (
	"context"
	"math/bits"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

const (
	// PartBytes is the size of the parts of a large object that are fetched in parallel. It divides an
	// extent.
	PartBytes = 8 << 20
	// SlowChunk is how long S3 takes for a chunk at 400 MB/s. With a faster connection, a part arrives
	// before a new request has its first byte.
	SlowChunk = timing.SlowChunk
	// minSplit is how many bytes a fetch must have left before a part is split off it. They take about as
	// long as the wait for the new GET.
	minSplit = 4 << 20
)

// FetchParts starts a fetch for each missing part of p, for a reader that will get there later. It does not
// wait. It starts none while memory is short or the disk fails, and only in the first extent of p.
func (t *Table) FetchParts(ctx context.Context, p Part) {
	if !p.Pin.Strong() || p.From >= p.To {
		return
	}
	m := missing{target: target{p.Key, p.Pin, p.Floor}, ctx: ctx, s3: p.S3, kind: object.KindAhead}
	end := object.BlockEnd(object.ExtentEnd(p.From, p.To)-1, p.Pin.Size)
	isStorable := t.store.Accepts(p.Key, p.Pin.Size)
	for from := object.BlockStart(p.From); from < end && t.HalfFree() && isStorable; from = m.to {
		m.to = min(from-from%PartBytes+PartBytes, end)
		if m.from = t.storedEnd(&m.target, from, m.to); m.from < m.to {
			t.startAhead(&m, p.S3.hasSpare())
		}
	}
}

// waits records for which of its last four chunks a fetch has waited for S3. A busy processor delays some
// reads too, but not most: their bytes are in the socket already.
type waits uint8

// add records how long the reads of a chunk took.
func (w *waits) add(took time.Duration) {
	*w = *w << 1 & 0b1111
	if took >= SlowChunk {
		*w |= 1
	}
}

// isStarved reports whether the connection to S3 limits the fetch.
func (w waits) isStarved() bool { return bits.OnesCount8(uint8(w)) >= 3 }
