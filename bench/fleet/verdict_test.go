package fleet

import (
	"slices"
	"testing"
)

func TestOutcome(t *testing.T) {
	release := []float64{100, 200, 400} // the machine's speed varies between rounds
	for _, c := range []struct {
		size    int
		figure  figure
		current []float64
		want    string
	}{
		{48, leaderCPU, []float64{110, 220, 900}, "met"},
		{48, leaderCPU, []float64{111, 10, 444}, "missed"},
		{48, putMessages, []float64{100, 200, 400}, "met"},
		{48, putMessages, []float64{106, 212, 424}, "missed"},
		{48, putMillis, []float64{100, 200, 400}, "met"},
		{48, putMillis, []float64{104, 208, 416}, "within 5 %"},
		{48, putMillis, []float64{106, 212, 424}, "missed"},
		{48, concurrentMessages, []float64{1, 20, 90}, "met"},
		{48, concurrentMessages, []float64{1, 20.1, 21}, "missed"},
		{48, listMB, []float64{0.3, 0.3, 5}, "met"},
		{48, listMB, []float64{0.1, 0.31, 0.31}, "missed"},
		{48, otherCPU, []float64{900, 900, 900}, ""},
		{12, listMB, []float64{5, 5, 5}, ""},
	} {
		r := rows[slices.IndexFunc(rows, func(r row) bool { return r.figure == c.figure })]
		m := result{size: c.size, current: figures{c.figure: c.current}, release: figures{c.figure: release}}
		if got := m.outcome(r); got != c.want || m.met(r) != (c.want != "missed") {
			t.Errorf("%d nodes, %s, %v: got %q and met %t, want %q", c.size, r.what, c.current, got, m.met(r), c.want)
		}
	}
}
