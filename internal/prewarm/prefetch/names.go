package prefetch

import (
	"cmp"
	"slices"
	"time"
	"unicode/utf8"

	"rookery/internal/object"
)

const (
	// listedFor is how long a listed name may be guessed. Later the object may well be gone.
	listedFor = 15 * time.Minute
	// nameOverhead is the memory of a name beside its text.
	nameOverhead = 48
	// leastTiered is the size from which Intelligent-Tiering moves an unread object to cheaper tiers.
	leastTiered = 128 << 10
)

// name is a listed object.
type name struct {
	path   path
	size   int64
	listed time.Duration // on the planner's clock
	isDear bool          // a GET may cost more than its request
}

// names has the names of all recent lists in one order, so a reader is followed across pages and folders.
type names struct {
	sorted          []name
	bytes, maxBytes int64
}

// isDear reports whether reading an object of a storage class may cost more than its request.
func isDear(class string) bool {
	return class != "" && class != "INTELLIGENT_TIERING" && class != "REDUCED_REDUNDANCY"
}

// isTiered reports whether a GET may move an object back to the dearest tier for a month. For one MiB, that costs as
// much as dozens of GETs. Ranges are guessed all the same, because their reader has already moved the object.
func isTiered(e *object.ListEntry) bool {
	return e.Class == "INTELLIGENT_TIERING" && e.Size >= leastTiered
}

func (s *names) find(p path) (int, bool) {
	return slices.BinarySearchFunc(s.sorted, p, func(n name, p path) int { return cmp.Compare(n.path, p) })
}

// get returns a name until the next add, or nil.
func (s *names) get(p path) *name {
	if i, ok := s.find(p); ok {
		return &s.sorted[i]
	}
	return nil
}

// add merges a page into the names. Those of the oldest lists make room.
func (s *names) add(l *object.Listing, now time.Duration) {
	page := make([]name, 0, len(l.Entries))
	for i := range l.Entries {
		if e := &l.Entries[i]; e.Size > 0 && utf8.ValidString(e.Name) { // JSON would change other names
			page = append(page, name{
				path: pathOf(l.Bucket, e.Name), size: e.Size, listed: now,
				isDear: l.LacksClasses || isDear(e.Class) || isTiered(e),
			})
		}
	}
	if len(page) == 0 {
		return
	}
	slices.SortFunc(page, func(a, b name) int { return cmp.Compare(a.path, b.path) })
	from, _ := s.find(page[0].path)
	merged, to := make([]name, 0, len(page)), from
	for _, n := range page {
		for ; to < len(s.sorted) && s.sorted[to].path <= n.path; to++ {
			// A list with a delimiter says nothing of other folders. In this one, a name is replaced or was deleted.
			if old := s.sorted[to]; old.path.folder() != n.path.folder() {
				merged = append(merged, old)
			} else {
				s.bytes -= int64(len(old.path)) + nameOverhead
			}
		}
		s.bytes += int64(len(n.path)) + nameOverhead
		merged = append(merged, n)
	}
	s.sorted = slices.Replace(s.sorted, from, to, merged...)
	for s.bytes > s.maxBytes {
		s.dropOldest(now)
	}
}

// dropOldest drops the names from the first quarter of the time that all span.
func (s *names) dropOldest(now time.Duration) {
	oldest := slices.MinFunc(s.sorted, func(a, b name) int { return cmp.Compare(a.listed, b.listed) }).listed
	s.sorted = slices.DeleteFunc(s.sorted, func(n name) bool {
		isOld := n.listed <= oldest+(now-oldest)/4
		if isOld {
			s.bytes -= int64(len(n.path)) + nameOverhead
		}
		return isOld
	})
}
