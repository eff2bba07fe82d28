package congestion

import (
	"container/heap"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

const (
	initialSize, ceiling = 50, 512
	timeout              = 20 * time.Second
)

// store is a model of an S3. Its zero fields are no limit.
type store struct {
	takes   time.Duration // for a request that does not wait
	spread  float64       // of the logarithm of takes
	workers int           // further requests wait, and are finished even if they were given up
	most    int           // further requests are refused
	rate    float64       // requests a second; further ones are refused
	only    string        // if set, most and rate apply to this prefix alone
	// onlyWrites says that the store refuses no reads.
	onlyWrites bool
	// refusesIn is the time of a refusal, and 0 a tenth of takes.
	refusesIn      time.Duration
	refuses, hangs float64 // shares of the requests, at random
}

// load is a number of clients that each send one request after the other.
type load struct {
	clients  int
	prefix   string // "" for a new one each time
	request  Request
	transfer time.Duration // is added to the store's time
}

// tally counts the requests of a load that have ended.
type tally struct{ succeeded, failed float64 }

// world runs controllers before a store, on a clock of its own.
type world struct {
	store  store
	nodes  []*node
	random *rand.Rand
	now    time.Time
	events events

	present, working int
	queue            []func()
	tokens           float64
	tokensAt         time.Time
	tallies          []tally
}

type node struct {
	*Controller
	waiting []*call
	wakeAt  time.Time
}

type call struct {
	Request
	load     int
	transfer time.Duration
	again    func()
}

func newWorld(s store, nodes int, loads ...load) *world {
	w := &world{store: s, random: rand.New(rand.NewPCG(1, 2)), now: time.Unix(1e9, 0), tallies: make([]tally, len(loads))}
	for range nodes {
		w.nodes = append(w.nodes, &node{Controller: New(initialSize, ceiling)})
	}
	for i, l := range loads {
		for range l.clients {
			w.after(0, func() { w.request(i, l) })
		}
	}
	return w
}

// add begins a further load.
func (w *world) add(l load) {
	w.tallies = append(w.tallies, tally{})
	for range l.clients {
		w.request(len(w.tallies)-1, l)
	}
}

// run lets time pass, and returns what each load has got in each second.
func (w *world) run(d time.Duration) []tally {
	clear(w.tallies)
	for end := w.now.Add(d); ; {
		if len(w.events) == 0 || w.events[0].at.After(end) {
			w.now = end
			break
		}
		next := heap.Pop(&w.events).(timer)
		w.now = next.at
		next.do()
	}
	got := slices.Clone(w.tallies)
	for i := range got {
		got[i] = tally{got[i].succeeded / d.Seconds(), got[i].failed / d.Seconds()}
	}
	return got
}

func (w *world) request(index int, l load) {
	c := &call{Request: l.request, load: index, transfer: l.transfer, again: func() { w.request(index, l) }}
	if c.Prefix = l.prefix; l.prefix == "" {
		c.Prefix = strconv.Itoa(w.random.IntN(1000))
	}
	n := w.nodes[w.random.IntN(len(w.nodes))]
	n.waiting = append(n.waiting, c)
	w.admit(n)
}

// admit sends the waiting requests that the controller allows, in their order.
func (w *world) admit(n *node) {
	readsWait := slices.ContainsFunc(n.waiting, func(c *call) bool { return c.Class != Write })
	wake := time.Second
	allows := func(r Request) bool {
		ok, retryIn := n.Allows(r, w.now)
		if retryIn > 0 {
			wake = min(wake, retryIn)
		}
		return ok
	}
	var blocked, blockedKind Request
	for i := 0; i < len(n.waiting); i++ {
		c := n.waiting[i]
		c.ReadsWait = readsWait
		kind := c.Request
		switch kind.Prefix = AnyPrefix; {
		case kind == blockedKind, c.Request == blocked:
		case !allows(kind):
			blockedKind = kind
		case !allows(c.Request):
			blocked = c.Request
		default:
			w.send(n, c)
			n.waiting, i = slices.Delete(n.waiting, i, i+1), i-1
		}
	}
	if at := w.now.Add(wake); len(n.waiting) > 0 && (at.Before(n.wakeAt) || !n.wakeAt.After(w.now)) {
		n.wakeAt = at
		w.after(wake, func() { w.admit(n) })
	}
}

func (w *world) send(n *node, c *call) {
	ticket, sent, hasEnded := n.Begin(c.Request, w.now), w.now, false
	end := func(outcome Outcome) {
		if hasEnded {
			return
		}
		hasEnded = true
		n.End(ticket, outcome, w.now.Sub(sent), w.now)
		if outcome == Accepted {
			w.tallies[c.load].succeeded++
		} else {
			w.tallies[c.load].failed++
		}
		w.admit(n)
		c.again()
	}
	if w.store.hangs > 0 || w.store.workers > 0 {
		w.after(timeout, func() { end(TimedOut) })
	}
	switch s := &w.store; {
	case w.isRefused(c):
		w.after(max(s.refusesIn, s.takes/10), func() { end(Refused) })
	case w.random.Float64() >= s.hangs:
		w.serve(c, func() { end(Accepted) })
	}
}

func (w *world) isRefused(c *call) bool {
	s := &w.store
	if s.only != "" && c.Prefix != s.only {
		return false
	}
	if s.onlyWrites && c.Class != Write {
		return false
	}
	if s.rate > 0 { // a token bucket for a tenth of a second
		w.tokens, w.tokensAt = min(s.rate/10, w.tokens+s.rate*w.now.Sub(w.tokensAt).Seconds()), w.now
		if w.tokens < 1 {
			return true
		}
		w.tokens--
	}
	return s.most > 0 && w.present >= s.most || w.random.Float64() < s.refuses
}

func (w *world) serve(c *call, done func()) {
	counts := 0
	if w.store.only == "" || c.Prefix == w.store.only {
		counts = 1
	}
	w.present += counts
	w.queue = append(w.queue, func() {
		takes := float64(w.store.takes) * math.Exp(w.store.spread*w.random.NormFloat64())
		w.after(time.Duration(takes)+c.transfer, func() {
			w.present, w.working = w.present-counts, w.working-1
			w.work()
			w.after(w.store.takes/50, done) // the way back
		})
	})
	w.work()
}

func (w *world) work() {
	for len(w.queue) > 0 && (w.store.workers == 0 || w.working < w.store.workers) {
		w.working++
		w.queue[0]()
		w.queue = w.queue[1:]
	}
}

func (w *world) after(d time.Duration, do func()) { heap.Push(&w.events, timer{w.now.Add(d), do}) }

type timer struct {
	at time.Time
	do func()
}

// events implements heap.Interface.
type events []timer

func (e *events) Len() int           { return len(*e) }
func (e *events) Less(i, j int) bool { return (*e)[i].at.Before((*e)[j].at) }
func (e *events) Swap(i, j int)      { (*e)[i], (*e)[j] = (*e)[j], (*e)[i] }
func (e *events) Push(x any)         { *e = append(*e, x.(timer)) }

func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
