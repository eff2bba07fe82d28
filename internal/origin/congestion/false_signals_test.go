package congestion

import (
	"fmt"
	"testing"
	"time"
)

// The stores of this file have no limit for reads. Their delays and refusals have other causes, and must cost clients
// little.

func wantShare(t *testing.T, who string, got tally, share, possible float64) {
	t.Helper()
	t.Logf("%s: %.2f of the possible rate", who, got.succeeded/possible)
	if got.succeeded < share*possible {
		t.Errorf("%s: got %.1f successes a second, want %v of %.1f", who, got.succeeded, share, possible)
	}
}

func TestSlowObjectsBesideFastOnesAreNoOverload(t *testing.T) {
	for _, c := range []struct {
		fast, slow int
		added      time.Duration
		request    Request
	}{
		{1, 40, 500 * ms, reads},
		{1, 40, 3 * time.Second, reads},
		{4, 200, time.Second, reads},
		{100, 200, 300 * ms, reads},
		{1, 16, 300 * ms, optional},
	} {
		t.Run(fmt.Sprintf("%d fast, %d slow by %v", c.fast, c.slow, c.added), func(t *testing.T) {
			w := newWorld(store{takes: 30 * ms, spread: 0.2}, 1, load{clients: c.fast, request: reads})
			w.run(5 * time.Second)
			w.add(load{clients: c.slow, request: c.request, transfer: c.added})
			w.run(5*time.Second + c.added)
			got := w.run(30 * time.Second)
			wantShare(t, "fast", got[0], 0.9, float64(c.fast)/0.0312)
			wantShare(t, "slow", got[1], 0.9, float64(c.slow)/(0.0312+c.added.Seconds()))
		})
	}
}

func TestAStoreThatIsSlowerForGoodKeepsItsWindow(t *testing.T) {
	for _, c := range []struct {
		clients int
		takes   time.Duration
		settles time.Duration
		request Request
	}{
		{40, 2 * time.Second, 0, reads},
		{300, 150 * ms, 2 * time.Second, reads},
		{300, time.Second, 8 * time.Second, reads},
		{16, 80 * ms, 15 * time.Second, optional},
		{16, 500 * ms, 30 * time.Second, optional},
	} {
		t.Run(fmt.Sprintf("%d clients, %v", c.clients, c.takes), func(t *testing.T) {
			w := newWorld(store{takes: 50 * ms, spread: 0.1}, 1,
				load{clients: c.clients, request: c.request}, load{clients: 1, request: reads})
			w.run(3 * time.Second)
			w.store.takes = c.takes
			w.run(c.settles)
			wantShare(t, "clients", w.run(30 * time.Second)[0], 0.9, float64(c.clients)/c.takes.Seconds())
		})
	}
}

func TestRefusalsThatIgnoreTheLoadDoNotCloseTheWindow(t *testing.T) {
	for _, share := range []float64{0.03, 0.05, 0.1} {
		for _, clients := range []int{5, 20, 200} {
			for name, l := range map[string]load{
				"reads":        {clients: clients, request: reads},
				"one's reads":  {clients: clients, request: reads, prefix: "one/"},
				"one's writes": {clients: clients, request: writes, prefix: "one/"},
			} {
				t.Run(fmt.Sprintf("%v of %d clients' %s", share, clients, name), func(t *testing.T) {
					w := newWorld(store{takes: 300 * ms, spread: 0.1, refuses: share}, 1, l)
					wantShare(t, "clients", w.run(2 * time.Minute)[0], 0.85, float64(clients)/0.31)
				})
			}
		}
	}
}

func TestRefusedWritesDoNotSlowReads(t *testing.T) {
	for name, s := range map[string]store{
		"a rate": {takes: 200 * ms, rate: 20, onlyWrites: true}, "all": {takes: 200 * ms, refuses: 1, onlyWrites: true},
	} {
		for _, prefix := range []string{"", "one/"} {
			t.Run(fmt.Sprintf("%s, prefix %q", name, prefix), func(t *testing.T) {
				w := newWorld(s, 1, load{clients: 30, prefix: prefix, request: reads}, load{clients: 30, prefix: prefix, request: writes})
				got := w.run(time.Minute)
				wantShare(t, "readers", got[0], 0.95, 30/0.204)
				wantShare(t, "writers", got[1], 0.8, s.rate)
			})
		}
	}
}

func TestTheWindowIsBackWhenAnOutageEnds(t *testing.T) {
	for _, l := range []load{{request: reads}, {request: reads, prefix: "one/"}, {request: writes, prefix: "one/"}} {
		l.clients = 40
		w := newWorld(store{takes: 500 * ms, spread: 0.1}, 1, l)
		w.run(5 * time.Second)
		w.store.refuses = 1
		w.run(5 * time.Second)
		w.store.refuses = 0
		w.run(2 * time.Second)
		wantShare(t, fmt.Sprintf("%+v", l), w.run(5 * time.Second)[0], 0.9, 40/0.51)
	}
}

// Each probe beyond a limit costs about four refusals, which are no sign that cuts do not help.
func TestALimitIsNotTakenForNoise(t *testing.T) {
	for _, most := range []int{20, 30, 40} {
		w := newWorld(store{takes: 500 * ms, spread: 0.1, most: most}, 1, load{clients: 200, request: reads})
		w.run(2 * time.Second)
		if got := w.run(20 * time.Second)[0]; got.failed > 1.25 {
			t.Errorf("%d at once: got %+v a second, want at most five failures in 4 s", most, got)
		}
	}
}
