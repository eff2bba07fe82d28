package prefetch

import (
	"errors"
	"time"

	"rookery/internal/object"
)

const (
	// revalidationsToList cost about as much as a list.
	revalidationsToList = 13
	// ascendingToList is how many unlisted names of a folder must be read in ascending order before the next ones are
	// listed. A random reader does that once in 480 million times.
	ascendingToList = 12
	// relistAfter is how long the last page of a folder is not requested again.
	relistAfter = 10 * time.Second
	// refusedFor is how long a bucket gets no lists after S3 has refused one.
	refusedFor = 24 * time.Hour
	// guessReserve is the credit that a list leaves for guesses, in GETs.
	guessReserve = 16
)

// folder counts the reads below a prefix.
type folder struct {
	turns int
	// unlisted and expired count the reads since the last list.
	unlisted, expired streak
	isListing         bool
	listed            time.Duration
	next              string // the name after which the next page begins; "" after the last page
	// lastPages counts the lists in a row that had no further page. Each doubles the reads before the next one, because
	// the reader of a live stream is always at the end.
	lastPages int
}

// streak counts reads that follow each other closely.
type streak struct {
	count, ascending int
	last             path
	at               time.Duration
}

func (s *streak) add(read path, now time.Duration) {
	if now-s.at > recent {
		*s = streak{}
	}
	if read < s.last {
		s.ascending = 0
	}
	s.count, s.ascending, s.last, s.at = s.count+1, s.ascending+1, read, now
}

// list is a request for a page of names.
type list struct {
	prefix           path
	delimiter, after string
}

func (p *planner) folderOf(prefix path) *folder {
	f, ok := p.folders.Get(prefix)
	if !ok {
		f = new(folder)
		p.folders.Add(prefix, f)
	}
	if p.now-f.listed > listedFor {
		f.next, f.lastPages = "", 0
	}
	return f
}

// countUnlisted lists the next names for a reader that follows an order without a list, or beyond the part of its list
// that the planner has kept.
func (p *planner) countUnlisted(at path, r *run) {
	l := list{prefix: at.folder(), delimiter: "/", after: at.key().Name}
	isSeries := r.series != nil && r.length > 1
	if isSeries {
		l.prefix, l.delimiter = r.series.before, ""
	}
	f := p.folderOf(l.prefix)
	f.unlisted.add(at, p.now)
	if isSeries && r.series.width == 0 && r.series.number < object.MaxListKeys && f.next == "" {
		l.after = "" // S3 lists 10 before 9
	}
	isLongSeries := r.length >= seriesToList && f.unlisted.count+1 >= seriesToList<<f.lastPages
	if isLongSeries || f.unlisted.ascending >= ascendingToList<<f.lastPages {
		p.list(f, l)
	}
}

// countRevalidation lists a folder whose revalidations have cost as much as that. The first one in a folder also counts
// for the folder above, so that many small folders share a list.
func (p *planner) countRevalidation(at path) {
	for l := (list{prefix: at.folder(), delimiter: "/"}); l.prefix != ""; l = (list{prefix: l.prefix.parent()}) {
		f := p.folderOf(l.prefix)
		f.expired.add(at, p.now)
		if f.expired.count == 1 {
			continue
		}
		l.after = f.next
		if f.next != "" && f.expired.ascending >= ascendingToList {
			l.after = at.key().Name
		}
		if f.expired.count >= revalidationsToList && p.list(f, l) {
			p.follow(l.prefix) // the hits of renewed objects pay for the list
		}
		return
	}
}

// list orders a list, and reports whether that was allowed.
func (p *planner) list(f *folder, l list) bool {
	c, isRepeated := p.creditOf(l.prefix), f.next == "" && p.now-f.listed < relistAfter
	if f.isListing || isRepeated || p.now < c.noListsUntil || c.gets < listPrice+guessReserve {
		return false
	}
	c.earn(-listPrice, 0)
	f.isListing, p.orders.lists = true, append(p.orders.lists, l)
	return true
}

// listEnded takes the result of a list. next is the page's last name if another page follows.
func (p *planner) listEnded(l list, next string, err error) {
	f := p.folderOf(l.prefix)
	lastPages := 0
	if next == "" {
		lastPages = min(f.lastPages+1, 10)
	}
	*f = folder{turns: f.turns, listed: p.now, next: next, lastPages: lastPages}
	if refused, ok := errors.AsType[*object.OriginError](err); ok && !refused.Temporary() {
		p.creditOf(l.prefix).noListsUntil = p.now + refusedFor
	}
}

// renewed notes that a list has saved the next revalidation of an object.
func (p *planner) renewed(at path) {
	if n := p.names.get(at); n != nil {
		n.isRenewed = true
	}
}
