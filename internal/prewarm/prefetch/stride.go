package prefetch

import "slices"

// strideRun is how many reads, one after the other, show a stride. That is more than leastRun, because many strides are
// tried, and a shuffled reader must meet none of them.
const strideRun = 6

// strides finds the constant step of a reader among the latest reads below a folder. They may be those of several
// ranks.
type strides struct {
	latest []path
	found  int // negative for a reader that goes backwards; 0 for none
}

// add takes a read, which is step 0 of all the orders.
func (s *strides) add(read path, orders []order) {
	for _, o := range orders {
		if stride := s.find(o); stride != 0 {
			s.found = stride
			break
		}
	}
	s.latest = append(s.latest[max(0, len(s.latest)-strideRun*maxWorkers):], read)
}

func (s *strides) find(o order) int {
	for i := len(s.latest) - 1; i >= max(0, len(s.latest)-maxWorkers); i-- {
		if stride := -o.stepsTo(s.latest[i]); stride != 0 && repeats(o, stride, s.latest[:i]) {
			return stride
		}
	}
	return 0
}

// repeats reports whether the reads before the last stride had the same stride.
func repeats(o order, stride int, before []path) bool {
	for back := 2; back < strideRun; back++ {
		from := max(0, len(before)-maxWorkers)
		i := slices.Index(before[from:], o.name(-back*stride))
		if i < 0 {
			return false
		}
		before = before[:from+i]
	}
	return true
}
