package prefetch

import (
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
)

const (
	// ascendingToList is how many unlisted names of a folder must be read in ascending order before the next ones are
	// listed. A random reader does that once in 480 million times.
	ascendingToList = 12
	// relistAfter is how long the last page of a folder is not requested again.
	relistAfter = 10 * time.Second
	// refusedFor is how long a bucket gets no lists after S3 has refused one.
	refusedFor = 24 * time.Hour
	// guessReserve is the credit that a list leaves for guesses, in GETs.
	guessReserve = 8
)

// folder counts the reads below a prefix.
type folder struct {
	turns     int
	unlisted  streak // the reads since the last list
	isListing bool
	listed    time.Duration
	next      string // the name after which the next page begins; "" after the last page
	// fruitless counts the lists in a row that have not led a reader far, as at the end of a live stream. Each doubles
	// the reads before the next one.
	fruitless int
	number    int // of the last unlisted read of a series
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
		f.next, f.fruitless = "", 0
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
	hasLedFar := f.next != ""
	if isSeries {
		hasLedFar, f.number = r.series.number-f.number > 2*maxRun, r.series.number
		if r.series.width == 0 && f.number < object.MaxListKeys && f.next == "" {
			l.after = "" // S3 lists 10 before 9
		}
	}
	if hasLedFar {
		f.fruitless = 0
	}
	isLongSeries := r.length >= seriesToList && f.unlisted.count+1 >= seriesToList<<f.fruitless
	isDue := isLongSeries || f.unlisted.ascending >= ascendingToList<<f.fruitless
	if isDue && p.list(f, l) {
		f.fruitless++
	}
}

// list orders a list, and reports whether that was allowed.
func (p *planner) list(f *folder, l list) bool {
	c, isRepeated := p.creditOf(l.prefix), f.next == "" && p.now-f.listed < relistAfter
	if f.isListing || isRepeated || p.now < c.noListsUntil || c.gets < listPrice+guessReserve {
		return false
	}
	c.earn(-listPrice, 0)
	f.isListing, f.listed, p.orders.lists = true, p.now, append(p.orders.lists, l)
	return true
}

// listEnded takes the result of a list. next is the page's last name if another page follows.
func (p *planner) listEnded(l list, next string, err error) {
	f := p.folderOf(l.prefix)
	f.isListing, f.unlisted = false, streak{}
	if err == nil {
		f.next = next
	}
	refused, ok := errors.AsType[*object.OriginError](err)
	if ok && !refused.Temporary() && refused.Status != http.StatusBadRequest { // a 400 may be about this prefix
		p.creditOf(l.prefix).noListsUntil = p.now + refusedFor
	}
}
