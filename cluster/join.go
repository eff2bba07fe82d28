package cluster

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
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
type joiner struct {
	entries  []endpoint
	lookup   lookupFunc
	isOwn    func(netip.AddrPort) bool
	members  func() []Member
	contact  func(address string) error // exchanges the full state with a node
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
	// after is called after each round.
	after func()

	// before and now are the outcomes by address or name in the last and in the current round.
	// A repeated outcome is logged at debug level.
	before, now map[string]outcome

	moved    int             // rounds in a row in which others listed this node elsewhere
	informed map[string]bool // the addresses that got this node's latest metadata directly
	isTold   bool            // whether there are enough of them
}

// tellDirectly is how many nodes get a change of this node's metadata directly. They pass
// it on. In a cluster of up to four nodes these are all others.
const tellDirectly = 3

// interval is how long the joiner waits between rounds, before jitter.
type interval struct {
	alone   time.Duration // while there is no other node
	company time.Duration
	soon    time.Duration // while other nodes list this one at another address, or lack its latest metadata
}

// maxMovedRounds is how many rounds in a row follow each other quickly because other nodes
// list this one at another address. After that, another node has its name.
const maxMovedRounds = 20

// run repeats round until ctx ends.
func (j *joiner) run(ctx context.Context) {
	for {
		wait := j.interval.company
		if !j.round(ctx) {
			wait = j.interval.alone
		}
		j.after()
		if j.isListedElsewhere(ctx) || !j.isTold {
			wait = j.interval.soon
		}
		// The jitter of a quarter keeps nodes that started together from contacting each
		// other at the same moment in every round.
		timer := time.NewTimer(wait*3/4 + rand.N(wait/2))
		select {
		case <-timer.C:
		case <-j.news:
			timer.Stop()
			clear(j.informed)
		case <-j.lost:
			timer.Stop()
		case <-ctx.Done():
			timer.Stop()
			return
		}
	}
}

// isListedElsewhere reports whether other nodes have just listed this one at another address. The
// next round then contacts them again.
func (j *joiner) isListedElsewhere(ctx context.Context) bool {
	old := j.former()
	if old == nil {
		j.moved = 0
		return false
	}
	if j.moved == maxMovedRounds {
		return false
	}
	j.moved++
	clear(j.informed)
	if j.replace(ctx, old) {
		present, _ := j.addresses()
		j.inform(ctx, present)
	}
	return true
}

// round contacts all missing nodes and sends this node's metadata to some others. It
// reports whether there is another node.
func (j *joiner) round(ctx context.Context) (company bool) {
	j.now = map[string]outcome{}
	present, silent := j.addresses()
	tried := map[string]bool{}
	for _, address := range append(j.named(ctx), silent...) {
		if tried[address] || slices.Contains(present, address) || ctx.Err() != nil {
			continue
		}
		tried[address] = true
		if j.tryAddress(ctx, address) {
			company = true
		}
	}
	j.inform(ctx, present)
	j.before = j.now
	return company || len(present) > 0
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

// inform exchanges the state with random live nodes, until tellDirectly nodes have this
// node's latest metadata.
func (j *joiner) inform(ctx context.Context, present []string) {
	defer func() { j.isTold = len(j.informed) >= min(tellDirectly, len(present)) }()
	for _, i := range rand.Perm(len(present)) {
		address := present[i]
		if len(j.informed) >= tellDirectly || ctx.Err() != nil {
			return
		}
		if j.informed[address] {
			continue
		}
		if err := j.contact(address); err != nil {
			j.log.DebugContext(ctx, "cannot send this node's state to a node", "address", address, "error", err)
			continue
		}
		j.informed[address] = true
	}
}

// named looks up the join entries and returns their addresses without this node's own.
func (j *joiner) named(ctx context.Context) []string {
	var out []string
	unknown := false
	for _, e := range j.entries {
		addresses, err := e.resolve(ctx, j.lookup)
		if err != nil {
			j.logFailure(ctx, e.host, "cannot look up a node to join, will retry", err)
			unknown = true
			continue
		}
		for _, a := range addresses {
			if !j.isOwn(a) {
				out = append(out, a.String())
			}
		}
	}
	if len(out) == 0 && !unknown {
		j.alone.Store(true)
	}
	return out
}

func (j *joiner) tryAddress(ctx context.Context, address string) bool {
	if err := j.contact(address); err != nil {
		j.logFailure(ctx, address, "cannot reach a node to join, will retry", err)
		return false
	}
	j.informed[address] = true
	j.log.Log(ctx, j.level(address, reached), "exchanged members with a node", "address", address)
	return true
}

func (j *joiner) logFailure(ctx context.Context, what, message string, err error) {
	if ctx.Err() != nil {
		return
	}
	j.failures.Inc()
	j.log.Log(ctx, j.level(what, failed), message, "address", what, "error", err)
}

// outcome is the result of an attempt to contact a node or look up a name.
type outcome uint8

const (
	untried outcome = iota
	reached
	failed
)

// level records an outcome and returns the level at which to log it.
func (j *joiner) level(what string, o outcome) slog.Level {
	j.now[what] = o
	switch {
	case j.before[what] == o:
		return slog.LevelDebug
	case o == failed:
		return slog.LevelWarn
	}
	return slog.LevelInfo
}
