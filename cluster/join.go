package cluster

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/wakeup"
)

// joiner contacts nodes that are missing: those that the join entries name, and members
// that have failed. memberlist stops contacting a dead node after half a minute, so
// without the joiner a longer partition would never heal. A member that has just failed
// is contacted at once, because after a short network fault it may be alive without
// having noticed.
//
// The joiner also sends changes of this node's metadata directly to a few nodes. Gossip
// is not reliable enough for them: memberlist's broadcast queue can lose a message that
// has replaced the only one in it (hashicorp/memberlist pull requests 263 and 322, open
// in v0.7.0). That happens when a node becomes ready while it joins, and the others would
// see the change only at the next full exchange, 30 s later.
//
// A round only starts attempts (missing.go, inform.go) and does not wait for them, so an
// address that drops packets delays neither other addresses nor the next round.
type joiner struct {
	entries []endpoint
	lookup  lookupFunc
	isOwn   func(netip.AddrPort) bool
	members func() []Member
	// contact exchanges the full state with a node. When it returns, members includes that node's members.
	contact  func(address string) error
	self     string
	interval interval
	news     chan struct{} // receives a value when this node's metadata has changed, and from Exchange
	lost     chan struct{} // receives a value when a member has failed
	log      *slog.Logger
	failures *metrics.Counter
	// former returns this node if others have just listed it at another address, or nil.
	former func() *former
	// replace tells them that this node has left that address. It returns false if it did not.
	replace func(context.Context, *former) bool
	// alone is set when the entries name only this node.
	alone *atomic.Bool
	// after is called after the start of each round.
	after func()

	pace      pacers
	attempts  attempts
	audience  atomic.Pointer[audience] // of this node's latest metadata
	exchanged chan struct{}            // receives a value when an exchange has succeeded; room for one
	work      sync.WaitGroup

	moved int // rounds in a row in which others listed this node elsewhere; used only by run
}

// pacers has a pacer for each kind of attempt, so that no kind waits for another.
type pacers struct {
	lookups pacer
	named   pacer // addresses of the join entries
	lost    pacer // members that have just failed
	retries pacer // failed members that were unreachable before
	inform  pacer
}

// interval is how long the joiner waits between rounds, before jitter.
type interval struct {
	alone   time.Duration // while there is no other node
	company time.Duration
	soon    time.Duration // while other nodes list this one at another address, or lack its latest metadata
}

// maxMovedRounds is how many rounds in a row follow each other quickly because other nodes
// list this one at another address. After that, another node has its name.
const maxMovedRounds = 20

// prepare completes a joiner whose dependencies are set.
func (j *joiner) prepare() {
	// A name is looked up only once at a time, so a repeated entry would never get its own result.
	slices.SortFunc(j.entries, func(a, b endpoint) int { return strings.Compare(a.String(), b.String()) })
	j.entries = slices.Compact(j.entries)
	j.pace = pacers{lookups: newPacer(), named: newPacer(), lost: newPacer(), retries: newPacer(), inform: newPacer()}
	j.audience.Store(new(audience))
	j.exchanged = make(chan struct{}, 1)
}

// run repeats rounds until ctx ends, and then waits for their attempts.
func (j *joiner) run(ctx context.Context) {
	defer j.work.Wait()
	for ctx.Err() == nil {
		j.startRound(ctx)
		j.after()
		if result := j.awaitNextRound(ctx); result.isListedElsewhere {
			j.moved = min(j.moved+1, maxMovedRounds)
		} else {
			j.moved = 0
		}
	}
}

// startRound starts to contact the missing nodes, and to send this node's metadata to some others.
func (j *joiner) startRound(ctx context.Context) {
	present, silent := j.addresses()
	j.attempts.prune(present)
	j.inform(ctx, present)
	j.contactNamed(ctx, slices.Concat(present, silent))
	j.contactFailed(ctx, silent)
}

// roundResult is what has happened since a round began.
type roundResult struct {
	hasExchanged      bool
	isListedElsewhere bool // other nodes have listed this one at another address
}

// awaitNextRound returns when the next round is due or ctx ends. Each exchange can change when that is.
func (j *joiner) awaitNextRound(ctx context.Context) (result roundResult) {
	// The jitter of a quarter keeps nodes that started together from contacting each
	// other at the same moment in every round.
	began, jitter := time.Now(), 0.75+rand.Float64()/2
	for {
		// The correction is sent to the live members, so it has to wait for the first exchange.
		if present, _ := j.addresses(); len(present) > 0 || result.hasExchanged {
			result.isListedElsewhere = j.correctAddress(ctx) || result.isListedElsewhere
		}
		wait := time.Duration(float64(j.wait(result)) * jitter)
		select {
		case <-j.exchanged:
			result.hasExchanged = true
			continue
		case <-j.news:
			j.audience.Store(new(audience))
		case <-j.lost:
		case <-time.After(wait - time.Since(began)):
		case <-ctx.Done():
		}
		return result
	}
}

// wait returns the time from the start of a round to the next one, before jitter.
func (j *joiner) wait(result roundResult) time.Duration {
	present, _ := j.addresses()
	isTold := j.audience.Load().size() >= min(tellDirectly, len(present))
	switch {
	case !isTold || result.isListedElsewhere && j.moved < maxMovedRounds:
		return j.interval.soon
	case len(present) > 0 || result.hasExchanged:
		return j.interval.company
	}
	return j.interval.alone
}

// correctAddress reports whether other nodes have just listed this one at another address. If so, it tries to
// announce the new address, and the next round contacts them again.
func (j *joiner) correctAddress(ctx context.Context) (isListedElsewhere bool) {
	old := j.former()
	if old == nil || j.moved == maxMovedRounds {
		return old != nil
	}
	isReplaced := j.replace(ctx, old)
	j.audience.Store(new(audience))
	if isReplaced {
		present, _ := j.addresses()
		j.inform(ctx, present)
	}
	return true
}

// exchange contacts a node, and adds it to an audience if that succeeds.
func (j *joiner) exchange(a *audience, address string) error {
	if err := j.contact(address); err != nil {
		return err
	}
	a.add(address)
	wakeup.Send(j.exchanged)
	return nil
}

// addresses returns the addresses of the live and of the failed members.
func (j *joiner) addresses() (present, silent []string) {
	for _, m := range j.members() {
		switch {
		case m.Name == j.self:
		case m.State == Failed:
			silent = append(silent, m.GossipAddress)
		default:
			present = append(present, m.GossipAddress)
		}
	}
	return present, silent
}
