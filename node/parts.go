package node

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"rookery/node/flight"
	"rookery/node/internal/lists"
	"rookery/node/internal/variants"
	"rookery/store"
)

// assemble builds the parts of a node, from the lowest up. Each gets only parts that exist already. The calls that
// go upward are connected last.
func assemble(o *Options) *Node {
	c := newCommon(o)
	validity := newValidity(c, o.Purges)
	forFlights := new(flightNode)
	flights := flight.New(flight.Options{
		Node: forFlights, Context: c.tasks.ctx, Store: o.Store, Purges: o.Purges, Gate: c.gate, Now: o.Now,
		Bytes: o.FlightBytes, FinishBytes: o.FinishBytes, Transitions: o.Transitions,
	})
	addFlightGauges(o.Metrics, flights)
	entries := newEntries(c, validity, flights)
	remote := newRemote(c, validity, flights, o.Peers)
	handOff := &handOff{c, validity, entries, remote}
	copies := newCopies(c, validity, entries, remote)
	replaced := newReplacements(c, validity, entries, copies, o.Purge)
	tiering := newTiering(c, validity, entries, flights)

	fetches := newInfoFetches(c, validity, entries, tiering, o.Transitions)
	resolver := &resolver{c, validity, entries, flights, remote, handOff, copies, replaced, tiering, fetches}
	listCheck := &listCheck{
		common: c, validity: validity, entries: entries, copies: copies, fetches: fetches, announcer: o.Announcer,
	}
	listCheck.pending.Compare = listCheck.compare
	queries := lists.New(lists.Options{
		Node: listCheck, Context: c.tasks.ctx, Purges: o.Purges, Gate: c.gate, Owners: o.ListOwners,
		Bytes: o.DocumentBytes, Now: o.Now, Log: o.Log, Metrics: o.Metrics,
	})
	offers := &offers{c, validity, entries, remote, fetches}
	sharing := &sharing{common: c, validity: validity, entries: entries, flights: flights, remote: remote}
	finder := &finder{c, validity, entries, flights, handOff, fetches, resolver, offers}

	owner := &owner{
		c, validity, entries, flights, remote, fetches, tiering, listCheck, offers, sharing, finder,
		newRechecks(), nil,
	}
	router := &router{c, validity, entries, remote, copies, replaced, listCheck, owner}
	derived := &variantReader{
		common: c, validity: validity, entries: entries, flights: flights, remote: remote, handOff: handOff,
		owner: owner, router: router, ahead: newAhead(),
	}
	derived.jobs = variants.New(variants.Options{
		Node: derived, Context: c.tasks.ctx, Start: c.tasks.start, Gate: c.gate, Log: o.Log,
	})
	derived.useDeriver(o.Deriver)

	// The calls that go upward: from package flight, from an info fetch, and from the owner of a variant.
	*forFlights = flightNode{
		validity: validity, entries: entries, replaced: replaced,
		sources: []byteSource{heldRecords{tiering}, handOff, tiering},
	}
	fetches.resolve = resolver.resolve
	owner.variants = derived
	return &Node{
		common: c, validity: validity, flights: flights, entries: entries, remote: remote, copies: copies,
		listCheck: listCheck, lists: queries, owner: owner, router: router,
		variants: derived, metrics: o.Metrics,
	}
}

// common has what all parts of a node may use. Each part embeds a copy. It must get no methods, and no field that
// leads to a part.
type common struct {
	name   string // this node's name in the ring
	store  *store.Store
	spread *spread
	gate   *flight.Gate // limits the reads that wait for S3 or another node
	count  *counters
	now    func() time.Time
	log    *slog.Logger
	tasks  *tasks
}

func newCommon(o *Options) common {
	return common{
		name: o.Name, store: o.Store, spread: newSpread(o), gate: flight.NewGate(o.MaxWaiting, o.Metrics),
		count: newCounters(o.Metrics), now: o.Now, log: o.Log, tasks: newTasks(),
	}
}

// tasks owns the node's goroutines, except those of package flight and of lists. Safe for concurrent use.
type tasks struct {
	ctx    context.Context // ends with stop
	cancel context.CancelFunc

	// mu orders start and stop, so that no goroutine starts after stop. Callers of start may hold their own lock.
	mu      sync.Mutex
	running sync.WaitGroup
}

func newTasks() *tasks {
	t := new(tasks)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// start calls f in a goroutine, unless the node is closed. It reports whether it did.
func (t *tasks) start(f func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return false
	}
	t.running.Go(f)
	return true
}

// stop ends ctx.
func (t *tasks) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cancel()
}

// wait waits until all goroutines have ended. The caller has called stop.
func (t *tasks) wait() { t.running.Wait() }

// growStack gives a new goroutine the stack of 16 KiB that a request to S3 needs. Go would otherwise grow the stack in
// the middle of the request, when it has many frames to move. That takes 2 % of the time of a small miss.
//
//go:noinline
func growStack() {
	var frame [10 << 10]byte
	runtime.KeepAlive(&frame)
}
