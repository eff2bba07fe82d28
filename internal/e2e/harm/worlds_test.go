package harm

import (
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
	return character{distance: pick[time.Duration](d.random, 2, 10) * time.Millisecond, takes: d.takes}
}

func (d demand) limited(atOnce int) character {
	c := d.plain()
	c.atOnce = atOnce
	if d.clients > 10*atOnce { // the limit bounds the processor time
		c.takes = pick[time.Duration](d.random, 50, 100) * time.Millisecond
	}
	return c
}

// throttled has a rate below the demand of many clients. Few clients may also stay below it, unless the nodes add to
// their requests.
func (d demand) throttled(prefix string) character {
	c := d.plain()
	c.ratePrefix, c.rate = prefix, d.rate*pick(d.random, 0.1, 0.25)
	if d.clients < 50 {
		c.rate = d.rate * pick(d.random, 0.5, 1.5)
	}
	if prefix == "" {
		c.rate += 2 / secondPace.Seconds()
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

// secondPace is the pace of the second team's two clients.
const secondPace = 200 * time.Millisecond

// newWorld returns the world of a seed. Seeds 2n-1 and 2n differ only in the number of nodes, so they share a straight
// run. Any 198 consecutive seeds have each store with each kind of client, on one node and on three.
func newWorld(seed uint64) *world {
	pair := (seed - 1) / 2
	store, kind := stores[pair%uint64(len(stores))], kinds[(pair+pair/uint64(len(stores)*len(kinds)))%uint64(len(kinds))]
	r := rand.New(rand.NewPCG(pair, 0))
	w := &world{
		name: fmt.Sprintf("%s/%s/seed=%d", store.name, kind.name, seed), random: pair, nodes: 3 - 2*int(seed%2),
		teams: kind.teams(1), lasts: 2 * settling,
	}
	d := demand{random: r, rate: float64(kind.pieces)}
	for _, t := range w.teams {
		d.clients += t.clients
	}
	period := time.Duration(d.clients) * time.Second / time.Duration(kind.pieces)
	d.takes = period
	if kind.bandwidth > 0 { // the bodies take the time
		d.takes = 50 * time.Millisecond
	}
	w.store = store.of(d)
	w.store.bandwidth = kind.bandwidth
	if w.store.ratePrefix == "" { // a throttled prefix is one folder
		w.teams = kind.teams(pick(r, 1, 64))
	}
	for i := range w.teams {
		w.teams[i].pace = paceOf(period, d.clients, w.store)
	}
	w.teams = append(w.teams, secondTeam(secondPace))
	switch {
	case w.store.collapse.to > 0:
		w.lasts = w.store.collapse.to + 2*settling + 2*time.Second
	case d.clients < 50: // few calls need more time for a steady rate
		w.lasts = 3 * settling
	}
	return w
}

// paceOf returns the pace of clients that a store without limits serves once in a period.
func paceOf(period time.Duration, clients int, c character) time.Duration {
	isFast := c.takes+c.distance < period/2
	switch {
	case clients >= 50 && isFast && c.atOnce == 0:
		return time.Second // the crowd comes in waves
	case clients >= 50:
		return period * 7 / 10 // the shortest time of a request, so only hits wait for it
	default:
		return period / 2
	}
}
