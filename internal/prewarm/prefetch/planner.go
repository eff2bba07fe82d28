package prefetch

import (
	"slices"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

const (
	// recent is the longest time between two reads of one reader.
	recent = 3 * time.Second
	// maxAheadBytes is the most that is fetched ahead of one reader.
	maxAheadBytes = 64 << 20
	// followFor is how long nodes report the hits below a prefix, unless the planner asks again. The reports cost CPU
	// time, so it is as short as possible: the planner asks again after half of it, and the rest covers a reader's
	// pause.
	followFor = 2 * recent
	// awaitFor is how long a guess waits for its reader.
	awaitFor = maxRun * recent
	// The sizes of the tables. The entries that were used longest ago make room.
	maxTrails, maxFolders, maxFollowed = 8192, 1024, 1024
)

// planner decides what to fetch and list. It is not safe for concurrent use.
type planner struct {
	mayGuess func(key object.Key, size int64) bool
	now      time.Duration // the caller sets it; it begins well above recent
	orders   orders        // the caller takes them

	names    names
	trails   cache.LRU[path, *trail]
	folders  cache.LRU[path, *folder]
	followed cache.LRU[path, time.Duration]
	awaited  []*guess           // the latest ones
	credits  map[string]*credit // by bucket. Only a bucket with objects gets one
}

// orders are the planner's decisions.
type orders struct {
	guesses []span
	follow  []path
	lists   []list
	used    []Use
}

// trail is what was read and guessed of one object.
type trail struct {
	began, last time.Duration // of the reads that followed each other; 0 for none
	turn        int           // of the first of them, among the objects of its folder
	size        int64
	isReadWhole bool
	hasFooter   bool  // a reader has jumped to its end, as for the index of a Parquet file
	scanned     int64 // the uncached bytes of a file in this folder that the reader has just read whole, or 0
	covered     coverage
	stream      stream
	guesses     []*guess
}

func newPlanner(nameBytes int64, mayGuess func(object.Key, int64) bool) *planner {
	p := &planner{mayGuess: mayGuess, names: names{maxBytes: nameBytes}, credits: map[string]*credit{}}
	p.trails.Max, p.folders.Max, p.followed.Max = maxTrails, maxFolders, maxFollowed
	return p
}

func (p *planner) creditOf(at path) *credit {
	bucket := at.key().Bucket
	if p.credits[bucket] == nil {
		p.credits[bucket] = &credit{gets: maxCreditGets, bytes: maxCreditBytes}
	}
	return p.credits[bucket]
}

func (p *planner) trailOf(at path) *trail {
	t, ok := p.trails.Get(at)
	if !ok {
		t = new(trail)
		p.trails.Add(at, t)
	}
	return t
}

// read applies the rules to a finished read.
func (p *planner) read(r *report) {
	t := p.trailOf(r.Path)
	isFirst, wasGuessed := p.now-t.last > recent, p.useGuesses(t, r)
	if isFirst {
		f := p.folderOf(r.Path.folder())
		if !wasGuessed { // fast readers must not hide those that still wait for S3
			f.turns++
		} else {
			p.countGuessed(r.Path)
		}
		t.began, t.turn, t.covered, t.scanned = p.now, f.turns, coverage{}, 0
	}
	whole := span{To: r.Size}
	t.covered.add(&whole, &r.span)
	t.last, t.size, t.isReadWhole = p.now, r.Size, t.covered.bytes(&whole) >= r.Size-r.Size/10

	p.earnBy(r, wasGuessed)
	isCold := wasGuessed || r.Source == fromS3 || r.Source == fromShared
	if !r.isWhole() && !r.IsDear {
		p.followRanges(t, r, isCold)
	}
	hasNeededS3 := isCold || r.Source == revalidated
	if isFirst && hasNeededS3 && !r.IsDear {
		p.followOrder(r.Path, r.Size)
	}
}

// useGuesses reports whether a read has got bytes that a guess had to fetch, and that no other read has got.
func (p *planner) useGuesses(t *trail, r *report) (wasGuessed bool) {
	for _, g := range t.guesses {
		before := g.covered.bytes(&g.span)
		cameFirst := g.isWhole() && !r.isWhole() && r.Source == fromS3 // the guess may still serve further ranges
		if cameFirst || before == g.length() || !g.covered.add(&g.span, &r.span) {
			continue
		}
		if before == 0 {
			g.first = *r
		}
		wasGuessed = wasGuessed || !g.wasCached()
		p.settle(g)
	}
	return wasGuessed
}

func (p *planner) earnBy(r *report, wasGuessed bool) {
	switch c := p.creditOf(r.Path); {
	case r.Source == fromS3 && !wasGuessed:
		c.earn(missShare, missShare*float64(r.length()))
	case r.Source == revalidated:
		c.earn(revalidationShare, 0)
	}
}

// maxGuesses is how many guesses of one object are remembered: twice the parts that can be ahead.
const maxGuesses = 2 * maxAheadBytes / leastPart

// guess orders a fetch. It returns false if the credit is too low.
func (p *planner) guess(t *trail, s span) bool {
	if !p.creditOf(s.Path).spend(1, float64(s.length())) {
		return false
	}
	g := &guess{span: s, at: p.now}
	t.guesses = append(t.guesses[max(0, len(t.guesses)-maxGuesses):], g)
	p.awaited = append(p.awaited[max(0, len(p.awaited)-maxFollowed/2):], g)
	p.orders.guesses = append(p.orders.guesses, s)
	return true
}

// followAwaited follows the guesses of readers that pause, one by one. Following their folder for so long would make
// all its hits dearer. It must be called every few seconds.
func (p *planner) followAwaited() {
	p.awaited = slices.DeleteFunc(p.awaited, func(g *guess) bool {
		return g.covered.read > 0 || g.wasCached() || p.now-g.at > awaitFor
	})
	for _, g := range p.awaited {
		p.trails.Get(g.Path) // keeps it in the table
		p.follow(g.Path)
	}
}

// follow has the nodes report their hits of an object, or below a folder.
func (p *planner) follow(prefix path) {
	if since, _ := p.followed.Get(prefix); p.now-since > followFor/2 {
		p.followed.Add(prefix, p.now)
		p.orders.follow = append(p.orders.follow, prefix)
	}
}
