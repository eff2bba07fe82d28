package prefetch

import (
	"math/bits"
	"slices"
	"time"

	"rookery/internal/object"
)

const (
	// A bucket's credit begins with this many GETs and bytes, and never has more.
	maxCreditGets, maxCreditBytes = 96, 128 << 20
	// listPrice is the price of a list in GETs, as at AWS.
	listPrice = 12.5
	// A used guess returns its cost and a tenth more, and other requests add a share of theirs. So the waste stays
	// below a tenth of what the bucket needs anyway.
	usedReturn, missShare, revalidationShare = 1.1, 0.05, 0.02
)

// credit is what a bucket may still spend on guesses and lists.
type credit struct {
	gets, bytes                    float64
	noListsUntil, noWideListsUntil time.Duration // after S3 has refused one
}

func (c *credit) earn(gets, bytes float64) {
	c.gets, c.bytes = min(maxCreditGets, c.gets+gets), min(maxCreditBytes, c.bytes+bytes)
}

func (c *credit) spend(gets, bytes float64) bool {
	if c.gets < gets || c.bytes < bytes {
		return false
	}
	c.earn(-gets, -bytes)
	return true
}

// window returns how many objects may be ahead of a reader. It shrinks with the credit, so that the first readers leave
// enough for the lists and guesses of later ones.
func (c *credit) window() int { return max(leastRun, int(c.gets-listPrice-guessReserve)) }

// coverage estimates how many different bytes of a span were read. It has a bit for each 64th of the span.
type coverage struct {
	touched uint64
	read    int64 // with repetitions
}

// add adds a read, and reports whether it has any byte of the span. A read counts as at least a block, because that is
// the least that a miss fetches.
func (c *coverage) add(of, read *span) bool {
	from, to := max(of.From, read.From)-of.From, min(of.To, read.To)-of.From
	if from >= to {
		return false
	}
	for step := stepOf(of); from < to; from = min(to, from-from%step+step) {
		c.touched |= 1 << (from / step)
	}
	c.read += max(min(of.To, read.To)-max(of.From, read.From), object.BlockBytes)
	return true
}

func stepOf(s *span) int64 { return max(s.length()/64+1, object.BlockBytes) }

func (c *coverage) bytes(of *span) int64 {
	return min(c.read, int64(bits.OnesCount64(c.touched))*stepOf(of), of.length())
}

// guess is some bytes that an owner was asked to fetch. Its outcome and its use arrive in any order.
type guess struct {
	span
	at        time.Duration
	outcome   *outcome // nil until it has arrived
	covered   coverage
	first     report // the first read of its bytes
	isPaid    bool   // its requests have returned to the credit
	paidBytes int64
}

func (g *guess) wasCached() bool { return g.outcome != nil && g.outcome.Requests == 0 }

// isUsed reports whether the guess has replaced a client's GET or revalidation.
func (g *guess) isUsed() bool {
	if g.outcome == nil || g.wasCached() || g.covered.read == 0 {
		return false
	}
	wasFetchedAgain := g.isWhole() && g.first.Source == fromS3 && !g.outcome.IsShared
	wasRevalidatedAgain := g.outcome.Bytes == 0 && g.first.Source == revalidated
	return !wasFetchedAgain && !wasRevalidatedAgain && !g.outcome.IsLost
}

// Use is a part of a guess that a client has read.
type Use struct {
	Key             object.Key
	Requests, Bytes int64
	Client          string // of the Read
}

// settle returns the cost of a guess to the credit, as far as it was used.
func (p *planner) settle(g *guess) {
	if !g.isUsed() {
		return
	}
	u := Use{
		Key: g.Path.key(), Bytes: min(g.covered.bytes(&g.span), g.outcome.Bytes) - g.paidBytes,
		Client: g.first.Client,
	}
	if !g.isPaid {
		u.Requests = g.outcome.Requests
	}
	g.isPaid, g.paidBytes = true, g.paidBytes+u.Bytes
	p.creditOf(g.Path).earn(usedReturn*float64(u.Requests), usedReturn*float64(u.Bytes))
	if g.outcome.IsBilled {
		p.orders.used = append(p.orders.used, u)
	}
}

// ended corrects the credit by what a guess has really cost.
func (p *planner) ended(o outcome) {
	p.creditOf(o.Path).earn(float64(1-o.Requests), float64(o.length()-o.Bytes))
	t := p.trailOf(o.Path)
	i := slices.IndexFunc(t.guesses, func(g *guess) bool { return g.span == o.span && g.outcome == nil })
	if i >= 0 && o.IsSkipped {
		t.guesses = slices.Delete(t.guesses, i, i+1)
	} else if i >= 0 {
		t.guesses[i].outcome = &o
		p.settle(t.guesses[i])
	}
}
