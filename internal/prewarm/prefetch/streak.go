package prefetch

import (
	"slices"
	"time"
)

const (
	// ascendingToList is how many unlisted names in a row must ascend before the next ones are listed. A random reader
	// does that once in 480 million times.
	ascendingToList = 12
	// maxWorkers is how many parallel workers or ranks are told apart among the reads of a folder.
	maxWorkers = 16
)

// streak counts the reads of unlisted names that follow each other closely.
type streak struct {
	count, ascending int
	last             path
	at               time.Duration
	up, down         chains
	folders          []path // the first few that had reads
}

func (s *streak) add(read path, now time.Duration) {
	if now-s.at > recent {
		*s = streak{}
	}
	if read < s.last {
		s.ascending = 0
	}
	s.count, s.ascending, s.last, s.at = s.count+1, s.ascending+1, read, now
	s.up.add(read, func(end path) bool { return end < read })
	s.down.add(read, func(end path) bool { return end > read })
	if len(s.folders) <= maxWorkers && !slices.Contains(s.folders, read.folder()) {
		s.folders = append(s.folders, read.folder())
	}
}

// ascendsFrom returns the name of the hindmost worker if the reads ascend, and otherwise "". Each doubt doubles the
// reads that are needed.
func (s *streak) ascendsFrom(doubts int) path {
	switch {
	case s.ascending >= ascendingToList<<doubts:
		return s.last
	case s.up.areOrdered(doubts):
		return s.up.ends[len(s.up.ends)-1]
	}
	return ""
}

// crosses reports whether the workers move from folder to folder, and no folder below a prefix has all their reads.
func (s *streak) crosses(prefix path) bool {
	child := s.last.folder()
	for child != prefix && child.parent() != prefix {
		child = child.parent()
	}
	isOutside := func(folder path) bool { return !folder.isBelow(child) }
	return len(s.folders) > len(s.up.ends) && slices.ContainsFunc(s.folders, isOutside)
}

// chains splits reads into the fewest sequences that are each in order, by patience sorting. Workers that read in order
// need at most one chain each, however they interleave. n shuffled reads need about 2√n.
type chains struct {
	ends  []path // the last name of each chain; the foremost comes first
	reads int
}

func (c *chains) add(read path, follows func(end path) bool) {
	c.reads++
	switch i := slices.IndexFunc(c.ends, follows); {
	case i >= 0:
		c.ends[i] = read
	case len(c.ends) < maxWorkers:
		c.ends = append(c.ends, read)
	default:
		*c = chains{ends: []path{read}, reads: 1}
	}
}

// areOrdered reports whether the chains are too few for chance. One chain needs 12 reads, four need 35, and 16
// need 215.
func (c *chains) areOrdered(doubts int) bool {
	n := len(c.ends)
	return c.reads >= (ascendingToList+5*(n-1)+n*n/2)<<doubts
}
