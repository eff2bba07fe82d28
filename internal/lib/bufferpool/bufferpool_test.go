package bufferpool

import "testing"

func TestTheLimitDecidesTheSize(t *testing.T) {
	const small, large, bulk = 2, 8, 16
	for _, c := range []struct {
		limit       int64
		bulk, lease int // the sizes of a first and a second buffer
	}{
		{0, bulk, large}, {2 * bulk, bulk, large}, {2*bulk - 1, 0, large}, {large, 0, large}, {large - 1, 0, small}, {1, 0, small},
	} {
		p := New(small, large, bulk, c.limit)
		for round := range 2 { // the second round gets the buffers that the first has returned
			lent, used := [][]byte{p.Bulk(), p.Lease(), p.Large(), p.Small()}, 0
			for i, want := range []int{c.bulk, c.lease, large, small} {
				if used += want; len(lent[i]) != want || cap(lent[i]) != want {
					t.Errorf("limit %d, round %d: buffer %d has %d bytes, want %d", c.limit, round, i, len(lent[i]), want)
				}
			}
			if got := p.Used.Load(); got != int64(used) {
				t.Errorf("limit %d: got %d bytes in use, want %d", c.limit, got, used)
			}
			for _, b := range lent {
				p.Put(b[:0])
			}
			if got := p.Used.Load(); got != 0 {
				t.Errorf("limit %d: got %d bytes in use after Put, want none", c.limit, got)
			}
		}
	}
}
