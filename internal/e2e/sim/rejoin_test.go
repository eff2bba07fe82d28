package sim

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// crowd describes the clients that read nearly the same 2 MiB together.
type crowd struct {
	clients int           // at each node
	spread  int64         // how far apart their first bytes may be
	lag     time.Duration // the greatest extra delay of a message between nodes
}

// The herd returns after its relays have freed their bytes, while the owner still has its tree. Each client then
// reports a failed referral, so a node can get several parents at once.
func TestAHerdThatReturnsFormsNoCycle(t *testing.T) {
	testkit.Slow(t)
	const rounds, waitInACycle = 40, 3 * time.Second
	for _, c := range cases([]crowd{
		{clients: 3},
		{clients: 3, lag: 30 * time.Millisecond},
		{clients: 3, spread: object.BlockBytes - 1},
		{clients: 1, spread: 3 * object.BlockBytes},
		{clients: 2, spread: 2 * mib},
	}...) {
		inHerd(t, equalWeights(), func(h *herd) {
			for _, host := range h.hosts {
				host.link.rate.Store(0)
				host.Lag.Store(int64(c.lag))
			}
			random := h.plan.random(7)
			for round := range rounds {
				if took := h.readTogether(random, c); took >= waitInACycle {
					h.t.Errorf("%+v: round %d took %v, want less than %v", c, round, took, waitInACycle)
				}
				time.Sleep(4 * time.Second)
			}
			if got, want := h.served(), rounds*c.clients*len(h.readers); got != want {
				h.t.Errorf("%+v: got %d reads with a body, want %d", c, got, want)
			}
		})
	}
}

// readTogether lets all clients of a crowd read once, and returns how long the slowest one took.
func (h *herd) readTogether(random *rand.Rand, c crowd) time.Duration {
	var all sync.WaitGroup
	began := time.Now()
	for _, reader := range slices.Repeat(h.readers, c.clients) {
		from := mib + random.Int64N(c.spread+1)
		x := read{file: h.file, method: http.MethodGet, form: closed, from: from, to: 3*mib + c.spread}
		all.Go(func() { h.read(reader.process.Load(), x) })
	}
	all.Wait()
	return time.Since(began)
}
