package eviction

import (
	"cmp"
	"slices"
)

// place is where a segment stood after the last sortBy.
type place struct {
	key  int64
	rank int // from 1 on; 0 if it was never sorted
}

// entry is a segment's key, and its index in the input of sortBy.
type entry struct {
	key   int64
	index int
}

func (a entry) compare(b entry) int {
	if a.key != b.key {
		return cmp.Compare(a.key, b.key)
	}
	return a.index - b.index
}

// sortBy sorts segments by a key that may change meanwhile. Equal ones keep their order. Between two evictions few keys
// change, so it sorts only those, and merges them into the order of the last call.
func sortBy[C Candidate](all []C, key func(*Segment) int64) {
	kept, moved := splitMoved(all, key)
	slices.SortFunc(moved, entry.compare)
	input := slices.Clone(all)
	for i := range all {
		from := &kept
		if len(kept) == 0 {
			from = &moved
		} else if len(moved) > 0 && moved[0].compare(kept[0]) < 0 {
			from = &moved
		}
		next := (*from)[0]
		all[i], *from = input[next.index], (*from)[1:]
		all[i].Use().sorted = place{next.key, i + 1}
	}
}

// splitMoved returns the segments whose last order still holds, in that order, and the others.
func splitMoved[C Candidate](all []C, key func(*Segment) int64) (kept, moved []entry) {
	byRank, isTaken := make([]entry, len(all)), make([]bool, len(all))
	for i, c := range all {
		now, last := entry{key(c.Use()), i}, c.Use().sorted
		if at := last.rank - 1; at >= 0 && at < len(all) && !isTaken[at] && last.key == now.key {
			byRank[at], isTaken[at] = now, true
		} else {
			moved = append(moved, now)
		}
	}
	kept = byRank[:0]
	for at, e := range byRank {
		if !isTaken[at] {
			continue
		}
		if len(kept) == 0 || kept[len(kept)-1].compare(e) < 0 {
			kept = append(kept, e)
		} else { // its rank is from an earlier call
			moved = append(moved, e)
		}
	}
	return kept, moved
}
