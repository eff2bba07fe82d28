package harm

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"
)

// world is a store, the clients that use it, and the number of nodes between them.
type world struct {
	name   string
	random uint64 // seeds the store's and the clients' chance
	nodes  int
	store  character
	teams  []team
	lasts  time.Duration // after which the clients begin no call

	hasOptionalWork bool // the first team sets off prefetching or parallel parts
}

// demand is what the first team asks of a store without limits. A store's weakness is sized by it.
type demand struct {
	clients int
	takes   time.Duration // of a request
	rate    float64       // requests a second
	random  *rand.Rand
}

// stores are the characters of stores.
var stores = []struct {
	name string
	of   func(demand) character
}{
	{"near", func(demand) character { return character{takes: time.Millisecond} }},
	{"far", func(demand) character { return character{takes: 50 * time.Millisecond} }},
	{"limit-4", func(d demand) character { return d.limited(4) }},
	{"limit-80", func(d demand) character { return d.limited(80) }},
	{"limit-1000", func(d demand) character { return d.limited(1000) }},
	{"bucket-rate", func(d demand) character { return d.throttled("") }},
	{"prefix-rate", func(d demand) character { return d.throttled(firstTeam) }},
	{"queue", func(d demand) character { return d.queueing(max(3, d.clients/pick(d.random, 3, 5, 20))) }},
	{"collapse", demand.collapsing},
	{"errors", func(d demand) character { return d.faulty(failed) }},
	{"hangs", func(d demand) character { return d.faulty(hung) }},
}

func pick[T any](r *rand.Rand, among ...T) T { return among[r.IntN(len(among))] }

func (d demand) plain() character {
	return character{distance: pick(d.random, 2*time.Millisecond, 10*time.Millisecond), takes: d.takes}
}

func (d demand) limited(atOnce int) character {
	c := d.plain()
	c.atOnce = atOnce
	if d.clients > 10*atOnce { // the limit bounds the processor time
		c.takes = pick(d.random, 50*time.Millisecond, 100*time.Millisecond)
	}
	return c
}

// throttled has a rate below the demand of many clients. Few clients may also stay below it, unless the nodes add to
// their requests.
func (d demand) throttled(prefix string) character {
	c := d.plain()
	c.ratePrefix, c.rate = prefix, d.rate*pick(d.random, 0.1, 0.25)
	if d.clients < many {
		c.rate = d.rate * pick(d.random, 0.5, 1.5)
	}
	if prefix == "" {
		c.rate += secondClients / secondPace.Seconds()
	}
	return c
}

func (d demand) queueing(workers int) character {
	c := d.plain()
	c.workers = workers
	return c
}

func (d demand) collapsing() character {
	c := d.queueing(max(16, d.clients/3))
	from := settling + time.Second
	c.collapse = collapse{from: from, to: from + 30*time.Second, workers: max(2, d.clients/pick(d.random, 20, 50, 100))}
	return c
}

func (d demand) faulty(what fate) character {
	c := d.plain()
	c.oneIn100 = what
	return c
}

const (
	// many clients are enough to fill a pool.
	many = 50
	// callBudget is how many calls a run should have, as far as its shortest and longest duration allow.
	callBudget = 1200
	longestRun = 13 * time.Second
)

// newWorld returns the world of a seed, which begins at 1. Seeds 2n-1 and 2n differ only in the number of nodes, so they
// share a straight run. Each store meets each kind of client before any of them meet again.
func newWorld(seed uint64) *world {
	pair, cycle := (seed-1)/2, leastCommonMultiple(len(stores), len(kinds))
	store, kind := stores[pair%uint64(len(stores))], kinds[(pair+pair/cycle)%uint64(len(kinds))]
	d := demand{random: rand.New(rand.NewPCG(pair, 0)), rate: float64(kind.pieces)}
	for _, t := range kind.teams(1) {
		d.clients += t.clients
	}
	if d.takes = d.period(); kind.bandwidth > 0 { // the bodies take the time
		d.takes = 50 * time.Millisecond
	}
	w := &world{
		name: fmt.Sprintf("%s/%s/seed=%d", store.name, kind.name, seed), random: pair, nodes: 3 - 2*int(seed%2),
		store: store.of(d), teams: kind.teams(pick(d.random, 1, 64)), hasOptionalWork: kind.hasOptionalWork,
	}
	w.store.bandwidth = kind.bandwidth
	if w.store.ratePrefix != "" { // a node takes a folder for a prefix
		w.teams = kind.teams(1)
	}
	pace := d.pace(&w.store, kind.isInWaves)
	for i := range w.teams {
		w.teams[i].pace = pace
	}
	w.teams, w.lasts = append(w.teams, secondTeam()), d.duration(&w.store, pace)
	return w
}

func leastCommonMultiple(a, b int) uint64 {
	multiple := a
	for multiple%b != 0 {
		multiple += a
	}
	return uint64(multiple)
}

// period returns the time of one call at a store without limits.
func (d demand) period() time.Duration {
	return time.Duration(float64(d.clients) / d.rate * float64(time.Second))
}

func (d demand) pace(c *character, isInWaves bool) time.Duration {
	isFast := c.takes < d.takes && c.atOnce == 0
	switch {
	case d.clients < many:
		return d.period() / 2 // so that prefetching can double the rate
	case isInWaves || isFast:
		return wave
	}
	return d.period() * 7 / 10 // the shortest time of a request
}

// duration returns how long the clients run, in whole seconds.
func (d demand) duration(c *character, pace time.Duration) time.Duration {
	if c.collapse.to > 0 {
		return c.collapse.to + 2*settling + time.Second
	}
	rate := min(float64(d.clients)/pace.Seconds(), float64(cmp.Or(c.atOnce, c.workers, d.clients))/c.takes.Seconds())
	if c.rate > 0 {
		rate = min(rate, c.rate)
	}
	return min(max(time.Duration(callBudget/rate)*time.Second, settling+shortestSpan), longestRun)
}
