package mp4

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
)

const (
	// SegmentOverhead is the most that Segment and ReadFragment allocate beside their result.
	SegmentOverhead = 16 << 20

	maxGap    = 1 << 20 // a read never spans a larger gap between samples
	gapBudget = 4 << 20 // bytes of gaps that a segment may read beyond its own size
	maxSpan   = 4 << 20 // of a read with gaps, which needs a buffer
)

// Segment returns segment n, counted from 0, as one fragment. It allocates
// Cuts[n].Bytes and at most SegmentOverhead more.
func (t *Track) Segment(ctx context.Context, r Ranges, n int) ([]byte, error) {
	if n < 0 || n >= len(t.Cuts) {
		return nil, refuse(ErrNoSegment, "the track has %d segments", len(t.Cuts))
	}
	return t.ReadFragment(ctx, r, n, t.Samples(t.Cuts[n].First, t.Cuts[n].End))
}

// ReadFragment reads samples of the track from the file, and returns them as
// fragment n with the times that they have in samples.
func (t *Track) ReadFragment(ctx context.Context, r Ranges, n int, samples []Sample) ([]byte, error) {
	size := dataSize(samples)
	if size > math.MaxInt32/2 {
		return nil, refuse(ErrTooLarge, "a fragment has %d bytes", size)
	}
	reads := planReads(piecesOf(samples), size+gapBudget)
	if len(reads) > maxSegmentReads {
		return nil, refuse(ErrTooLarge, "a segment is scattered over more than %d ranges", maxSegmentReads)
	}
	longest := int64(0)
	for _, pieces := range reads {
		if len(pieces) > 1 {
			longest = max(longest, span(pieces))
		}
	}
	header, buffer := fragmentHeader(n, samples, size), make([]byte, longest)
	data := header[len(header):][:size]
	for _, pieces := range reads {
		if err := readPieces(ctx, r, pieces, data, buffer); err != nil {
			return nil, fmt.Errorf("read the samples at %d: %w", pieces[0].offset, err)
		}
	}
	return header[:len(header)+len(data)], nil
}

// piece is a range of the file that goes to position in a fragment's data.
type piece struct{ offset, size, position int64 }

func (p piece) end() int64 { return p.offset + p.size }

// span returns the length of the one read that covers pieces.
func span(pieces []piece) int64 { return pieces[len(pieces)-1].end() - pieces[0].offset }

// piecesOf joins samples that follow each other in the file, and sorts the pieces by offset.
func piecesOf(samples []Sample) []piece {
	pieces, position := make([]piece, 0, len(samples)), int64(0)
	for _, s := range samples {
		size := int64(s.Size)
		if n := len(pieces); n > 0 && pieces[n-1].end() == s.Offset {
			pieces[n-1].size += size
		} else if size > 0 {
			pieces = append(pieces, piece{s.Offset, size, position})
		}
		position += size
	}
	slices.SortFunc(pieces, func(a, b piece) int { return cmp.Compare(a.offset, b.offset) })
	return pieces
}

// planReads groups pieces into reads. It spans the smallest gaps, up to budget bytes of them.
func planReads(pieces []piece, budget int64) (reads [][]piece) {
	gapBefore := func(i int) int64 { return pieces[i].offset - pieces[i-1].end() }
	order := make([]int, 0, len(pieces))
	for i := 1; i < len(pieces); i++ {
		if gap := gapBefore(i); gap >= 0 && gap <= maxGap { // pieces that overlap are read apart
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(gapBefore(a), gapBefore(b)) })
	joined := make([]bool, len(pieces))
	for _, i := range order {
		budget -= gapBefore(i)
		joined[i] = budget >= 0
	}
	first := 0
	for i := 1; i <= len(pieces) && len(reads) <= maxSegmentReads; i++ {
		if i == len(pieces) || !joined[i] || span(pieces[first:i+1]) > maxSpan {
			reads, first = append(reads, pieces[first:i]), i
		}
	}
	return reads
}

// readPieces copies pieces to their positions in data, with one read.
func readPieces(ctx context.Context, r Ranges, pieces []piece, data, buffer []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	first := pieces[0]
	if len(pieces) == 1 {
		return r(ctx, data[first.position:][:first.size], first.offset)
	}
	if err := r(ctx, buffer[:span(pieces)], first.offset); err != nil {
		return err
	}
	for _, p := range pieces {
		copy(data[p.position:], buffer[p.offset-first.offset:][:p.size])
	}
	return nil
}
