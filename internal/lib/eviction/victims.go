package eviction

import (
	"iter"
	"slices"

	"rookery/internal/lib/loops"
)

// Victims returns the closed segments of a cache in the order of their eviction. The cache takes the first one that it
// can evict. The segments in use before that one are renewed. Victims changes the order of all.
func Victims[C Candidate](p *Policy, all []C, now int64) iter.Seq[C] {
	patience := p.loops.Patience(now)
	p.mu.Lock()
	wasInLoop := p.inLoop
	p.inLoop = patience > 0
	target := p.target * float64(len(all))
	p.mu.Unlock()
	if patience > 0 {
		return inLoopOrder(&p.passing, all, now, patience)
	}
	p.passing = passingRoom{}
	for i := 0; wasInLoop && i < len(all); i++ {
		forgetReadsBefore(all[i], now-p.fill.Load())
	}
	return inQueueOrder(all, target, now)
}

// forgetReadsBefore forgets a segment's reads if the last one was before a time, and reports whether it did. The reads
// of a loop's epoch must not keep chunks that have left the loop.
func forgetReadsBefore(c Candidate, at int64) bool {
	isOld := c.Use().read.Load() > 0 && c.Use().readAt.Load() < at
	if isOld {
		forgetReads(c)
	}
	return isOld
}

// newSegments returns how many of the newest segments are spared, because their first readers may still come.
func newSegments(all int) int { return max(all/loops.NewShare, 1) }

// queues are the closed segments outside of a loop, each kind from the oldest on.
type queues[C Candidate] struct {
	probation, main []C
	all             int
	target          float64 // segments on probation
}

// next returns the queue to take from, and the share of its first segment that must be read for a renewal.
func (q *queues[C]) next() (from *[]C, share int64) {
	least := newSegments(q.all)
	beyond := float64(len(q.probation)) - max(q.target, float64(least))
	switch {
	case len(q.probation) <= q.all/spareShare && q.putUnusedFirst():
	case beyond > float64(2*least):
		return &q.probation, surplusShare
	case beyond > 0 || len(q.main) == 0:
		return &q.probation, copiedShare
	}
	return &q.main, copiedShare
}

// putUnusedFirst moves the first main segment that is not due for a renewal to the front, if it was hardly read.
// It reports whether it did.
func (q *queues[C]) putUnusedFirst() bool {
	i := slices.IndexFunc(q.main, func(c C) bool { return !c.Use().wasRead(copiedShare) })
	if i < 0 || i > len(q.main)/2 || q.main[i].Use().wasRead(unusedShare) {
		return false
	}
	unused := q.main[i]
	copy(q.main[1:], q.main[:i])
	q.main[0] = unused
	return true
}

// inQueueOrder takes from probation while that has more than target segments, and otherwise from the main ones.
func inQueueOrder[C Candidate](all []C, target float64, now int64) iter.Seq[C] {
	sortBy(all, (*Segment).since)
	q := queues[C]{all: len(all), target: target}
	var justStored []C // renewals would move the other main segments behind these
	for _, c := range slices.Backward(all) {
		switch s := c.Use(); {
		case !s.isMain.Load():
			q.probation = append(q.probation, c)
		case s.renewed == 0 && len(justStored) < newSegments(len(all)):
			justStored = append(justStored, c)
		default:
			q.main = append(q.main, c)
		}
	}
	slices.Reverse(q.probation)
	slices.Reverse(q.main)
	return func(yield func(C) bool) {
		for renewals := 0; len(q.probation)+len(q.main) > 0; {
			from, share := q.next()
			c := (*from)[0]
			*from = (*from)[1:]
			if c.Use().wasRead(share) && renewals < len(all) { // readers may be faster than this loop
				renew(c, now)
				q.main, renewals = append(q.main, c), renewals+1
			} else if !yield(c) {
				return
			}
		}
		slices.Values(justStored)(yield)
	}
}

// inLoopOrder returns the segments that have left the loop, then the others from the newest on, and last the ones whose
// first readers may still come. So a loop keeps whole objects too.
func inLoopOrder[C Candidate](passing *passingRoom, all []C, now, patience int64) iter.Seq[C] {
	sortBy(all, func(s *Segment) int64 { return -s.wrote.Load() })
	var overdue, inLoop, awaited, justStored []C
	for _, c := range all {
		s := c.Use()
		if s.wasRead(copiedShare) {
			renew(c, s.readAt.Load())
		}
		switch isOverdue := now-max(s.wrote.Load(), s.usedAt) > patience; {
		case isOverdue && forgetReadsBefore(c, now-patience/2): // popular chunks are soon read again
			awaited = append(awaited, c)
		case isOverdue:
			overdue = append(overdue, c)
		case s.isMain.Load() && s.renewed == 0:
			awaited = append(awaited, c)
		case len(justStored) < newSegments(len(all))+passing.segments:
			justStored = append(justStored, c)
		default:
			inLoop = append(inLoop, c)
		}
	}
	sortBy(overdue, (*Segment).since)
	return func(yield func(C) bool) {
		for i, c := range slices.Concat(overdue, inLoop, awaited, justStored) {
			if !yield(c) {
				passing.update(i > 0, len(all), now, patience)
				return
			}
		}
	}
}

// passingRoom is how many more of the newest segments a loop spares, because their readers are behind. It rises at once
// and falls slowly. Each change leaves some objects partly stored, and they need a request in every epoch.
type passingRoom struct {
	segments int
	changed  int64
}

// update spares one more segment if the cache could not evict the first choice, up to a quarter of all. After an epoch
// without that, it spares half as many.
func (p *passingRoom) update(isSkipped bool, all int, now, patience int64) {
	switch {
	case isSkipped:
		p.segments, p.changed = min(p.segments+1, all/4), now
	case now-p.changed > patience:
		p.segments, p.changed = p.segments/2, now
	}
}
