package prefetch

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"rookery/internal/object"
)

const (
	// relistAfter is how long the last page of a folder is not requested again.
	relistAfter = 10 * time.Second
	// refusedFor is how long a bucket gets no lists after S3 has refused one.
	refusedFor = 24 * time.Hour
	// guessReserve is the credit that a list leaves for guesses, in GETs.
	guessReserve = 8
)

// folder counts the reads below a prefix.
type folder struct {
	turns   int
	strides strides
	scans   scans
	// The reads of unlisted names since the last list: in the folder, also in its subfolders, and of a numbered series.
	unlisted, below, series streak
	isListing               bool
	listed                  time.Duration
	after                   string // the name after which the last list began
	next                    string // the name after which the next page begins; "" after the last page
	guessed                 int    // reads since the last list
	// fruitless counts the lists in a row that have not led a reader far, as at the end of a live stream. Each doubles
	// the reads before the next one.
	fruitless int
	number    int // of the last unlisted read of a series
}

// list is a request for a page of names.
type list struct {
	prefix           path
	delimiter, after string
	isWide           bool // it is for a reader of many folders, and begins above them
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

// countGuessed credits a guessed read to the lists that may have led to it.
func (p *planner) countGuessed(at path) {
	for _, prefix := range at.scopes() {
		f := p.folderOf(prefix)
		if f.guessed++; float64(f.guessed) > listPrice {
			f.fruitless = 0
		}
	}
}

// countUnlisted lists the next names for a reader that follows an order without a list, or beyond the part of its list
// that the planner has kept.
func (p *planner) countUnlisted(at path, r *run) {
	if p.listAcrossFolders(at) {
		return
	}
	if s, ok := r.order.(series); ok && r.length > 1 && p.listSeries(s, r.length) {
		return
	}
	p.listFolder(at)
}

// listAcrossFolders lets small folders share a list. Like listSeries, it reports whether a list is under way.
func (p *planner) listAcrossFolders(at path) (isListing bool) {
	for _, prefix := range slices.Backward(at.scopes()) {
		f := p.folderOf(prefix)
		f.below.add(at, p.now)
		if from := f.below.ascendsFrom(f.fruitless); !isListing && from != "" && f.below.crosses(prefix) {
			isListing = p.list(list{prefix: prefix, after: from.key().Name, isWide: true})
		}
	}
	return isListing
}

func (p *planner) listSeries(s series, length int) bool {
	at, f := s.name(0), p.folderOf(s.before)
	if s.number-f.number > 2*maxRun {
		f.fruitless = 0
	}
	f.number = s.number
	f.series.add(at, p.now)
	from := f.series.ascendsFrom(f.fruitless)
	if isLong := length >= seriesToList && f.series.count+1 >= seriesToList<<f.fruitless; isLong {
		from = at
	}
	if from == "" {
		return false
	}
	l := list{prefix: s.before, after: from.key().Name}
	if s.width == 0 && s.number < object.MaxListKeys && f.next == "" {
		l.after = "" // S3 lists 10 before 9
	}
	return p.list(l)
}

func (p *planner) listFolder(at path) {
	l, f := list{prefix: at.folder(), delimiter: "/"}, p.folderOf(at.folder())
	f.unlisted.add(at, p.now)
	from, isPastPage := f.unlisted.ascendsFrom(f.fruitless), f.next != "" && f.next < at.key().Name
	switch {
	case isPastPage && f.guessed > 2*maxRun: // the reader need not show its order again
		l.after = f.next
	case from != "":
		l.after = from.key().Name
	case !f.unlisted.down.areOrdered(f.fruitless):
		return
	case isPastPage: // S3 lists only forwards, so the pages must come up to meet a reader that goes backwards
		l.after = f.next
	}
	p.list(l)
}

// list orders a list if that is allowed, and reports whether one of its prefix is under way.
func (p *planner) list(l list) bool {
	c, f := p.creditOf(l.prefix), p.folderOf(l.prefix)
	isRepeated := f.next == "" && l.after >= f.after && p.now-f.listed < relistAfter
	isRefused := p.now < c.noListsUntil || (l.isWide && p.now < c.noWideListsUntil)
	if f.isListing || isRepeated || isRefused || c.gets < listPrice+guessReserve {
		return f.isListing
	}
	c.earn(-listPrice, 0)
	f.isListing, f.listed, f.after = true, p.now, l.after
	f.guessed, f.fruitless = 0, f.fruitless+1
	p.orders.lists = append(p.orders.lists, l)
	return true
}

// listEnded takes the result of a list. next is the page's last name if another page follows.
func (p *planner) listEnded(l list, next string, err error) {
	f := p.folderOf(l.prefix)
	f.isListing, f.unlisted, f.series = false, streak{}, streak{}
	if l.isWide {
		f.below = streak{}
	}
	if err == nil {
		f.next = next
	}
	switch c := p.creditOf(l.prefix); {
	case errors.Is(err, object.ErrBusy): // the list was not sent, so it has cost nothing, and may be ordered again
		c.earn(listPrice, 0)
		f.listed, f.fruitless = f.listed-relistAfter, max(0, f.fruitless-1)
	case isRefusal(err) && l.isWide: // a policy may still allow the folders below
		c.noWideListsUntil = p.now + refusedFor
	case isRefusal(err):
		c.noListsUntil = p.now + refusedFor
	}
}

// isRefusal reports whether further lists would fail too. A 400 may be about one prefix.
func isRefusal(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	isLasting := ok && !refused.Temporary() && refused.Status != http.StatusBadRequest
	return isLasting || errors.Is(err, errors.ErrUnsupported)
}
