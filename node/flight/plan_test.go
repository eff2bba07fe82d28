package flight

import (
	"testing"

	"rookery/internal/object"
)

const block, chunk = object.BlockBytes, object.ChunkBytes

// storedAs returns the blocks of a version of which these runs are stored.
func storedAs(runs spans) blocks {
	return func(c int64) (set blockSet) {
		set.blockRuns = runs.countIn(c)
		for _, run := range runs {
			for at := max(run.from, c*chunk); at < min(run.to, (c+1)*chunk); at += block {
				set.bits |= blockBit(at)
			}
		}
		return set
	}
}

func TestPlan(t *testing.T) {
	const size = object.ExtentBytes + 3*chunk + 5
	for name, c := range map[string]struct {
		wanted           missing
		size             int64
		stored, underWay spans
		want             span
	}{
		"a small object is fetched whole": {
			wanted: missing{from: block, to: block + 1}, size: smallBody, want: span{0, smallBody},
		},
		"a range gets its blocks": {wanted: missing{from: block + 1, to: 2*block + 1}, want: span{block, 3 * block}},
		"the last block is short": {wanted: missing{from: size - 1, to: size}, want: span{size - 5, size}},
		"a fetch ends with its extent": {
			wanted: missing{from: chunk, to: size}, want: span{chunk, object.ExtentBytes},
		},
		"a sequential reader gets the rest of its chunk": {
			wanted: missing{from: block, to: 2 * block, sequential: true}, want: span{block, chunk},
		},
		"an unreadable chunk is fetched whole": {
			wanted: missing{from: chunk + block, to: chunk + 2*block, refetch: true},
			stored: spans{{0, 4 * chunk}}, want: span{chunk, 2 * chunk},
		},
		"the second miss of a chunk gets its blocks": {
			wanted: missing{from: 8 * block, to: 9 * block}, stored: spans{{0, block}}, want: span{8 * block, 9 * block},
		},
		"the third miss gets the rest of the chunk": {
			wanted: missing{from: 8 * block, to: 9 * block},
			stored: spans{{0, block}, {2 * block, 3 * block}}, want: span{block, chunk},
		},
		"a fetch under way counts as a miss, and is not overlapped": {
			wanted: missing{from: 8 * block, to: 9 * block},
			stored: spans{{0, block}}, underWay: spans{{2 * block, 3 * block}}, want: span{3 * block, chunk},
		},
		"a fetch does not end with stored blocks when another has taken the gap after them": {
			wanted: missing{from: 8 * block, to: chunk + 8*block},
			stored: spans{{12 * block, chunk}}, underWay: spans{{chunk, chunk + 8*block}}, want: span{8 * block, 12 * block},
		},
		"a fetch does not begin with stored blocks when another has taken the gap before them": {
			wanted: missing{from: 4 * block, to: 5 * block},
			stored: spans{{2 * block, 4 * block}}, underWay: spans{{block, 2 * block}}, want: span{4 * block, chunk},
		},
		"an exact read is never widened": {
			wanted: missing{from: 8 * block, to: 9 * block, exact: true},
			stored: spans{{0, block}, {2 * block, 3 * block}}, want: span{8 * block, 9 * block},
		},
		"a few stored blocks are read again": {
			wanted: missing{to: 6 * block}, stored: spans{{block, 5 * block}}, want: span{0, 6 * block},
		},
		"more stored blocks end the fetch": {
			wanted: missing{to: 7 * block}, stored: spans{{block, 6 * block}}, want: span{0, block},
		},
		"they are read again if as many are missing behind them": {
			wanted: missing{to: 11 * block}, stored: spans{{block, 6 * block}}, want: span{0, 11 * block},
		},
		"a stored chunk ends the fetch": {
			wanted: missing{to: 8 * chunk}, stored: spans{{chunk, 2 * chunk}}, want: span{0, chunk},
		},
		"a fetch ends where the next one has got to": {
			wanted:   missing{to: 8 * chunk},
			underWay: spans{{5 * chunk, 6 * chunk}, {3 * chunk, 4 * chunk}}, want: span{0, 3 * chunk},
		},
	} {
		m := c.wanted
		if m.pin.Size = c.size; c.size == 0 {
			m.pin.Size = size
		}
		var got span
		got.from, got.to = m.plan(storedAs(c.stored), func() spans { return c.underWay })
		if got.from, got.to = m.fit(c.underWay, got.from, got.to); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
