package congestion

import (
	"fmt"
	"testing"
	"time"
)

const ms = time.Millisecond

var reads, writes, optional = Request{Class: Get}, Request{Class: Write}, Request{Class: Get, IsOptional: true}

func TestTheWindowFindsAStoresCapacity(t *testing.T) {
	for name, c := range map[string]struct {
		store     store
		request   Request
		clients   int
		possible  float64 // requests a second
		share     float64 // of those that must succeed
		mayFail   float64 // share of the successes
		mostThere int     // requests of one node at the store in the end; 0: any number
	}{
		"healthy":               {store{takes: 100 * ms, spread: 0.1}, reads, 400, 4000, 0.95, 0, 0},
		"healthy, varying":      {store{takes: 100 * ms, spread: 0.7}, reads, 400, 3130, 0.95, 0, 0},
		"rare refusals":         {store{takes: 100 * ms, refuses: 0.01}, reads, 200, 2000, 0.95, 0.012, 0},
		"rare hangs":            {store{takes: 100 * ms, hangs: 0.01}, reads, 200, 660, 0.95, 0.012, 0},
		"4 at once":             {store{takes: 100 * ms, most: 4}, reads, 200, 40, 0.7, 0.25, 0},
		"4, refused late":       {store{takes: 100 * ms, spread: 0.1, most: 4, refusesIn: 100 * ms}, reads, 200, 40, 0.7, 0.25, 0},
		"80 at once":            {store{takes: 100 * ms, spread: 0.1, most: 80}, reads, 200, 800, 0.8, 0.02, 0},
		"80, refused late":      {store{takes: 100 * ms, spread: 0.1, most: 80, refusesIn: 100 * ms}, reads, 200, 800, 0.85, 0.04, 0},
		"80 writes at once":     {store{takes: 100 * ms, spread: 0.1, most: 80}, writes, 200, 800, 0.85, 0.02, 0},
		"200 a second, near":    {store{takes: ms, rate: 200}, reads, 200, 200, 0.8, 0.12, 0},
		"200 a second, far":     {store{takes: 50 * ms, spread: 0.1, rate: 200}, reads, 200, 200, 0.8, 0.12, 0},
		"a queue for 10":        {store{takes: 100 * ms, spread: 0.1, workers: 10}, reads, 400, 100, 0.95, 0, 200},
		"a queue for 100":       {store{takes: 100 * ms, spread: 0.1, workers: 100}, reads, 500, 1000, 0.8, 0, 400},
		"a queue for 140":       {store{takes: 500 * ms, spread: 0.1, workers: 140}, reads, 500, 280, 0.9, 0, 400},
		"a queue for 4, slowly": {store{takes: 500 * ms, workers: 4}, reads, 400, 8, 0.95, 0, 120},
	} {
		for nodes, prefix := range map[int]string{1: "", 3: "one/"} {
			t.Run(fmt.Sprintf("%s, %d nodes, prefix %q", name, nodes, prefix), func(t *testing.T) {
				w := newWorld(c.store, nodes, load{clients: c.clients, prefix: prefix, request: c.request})
				lasts := max(5*time.Second, min(2*time.Minute, time.Duration(15_000/c.possible)*time.Second))
				w.run(lasts)
				got := w.run(lasts)[0]
				t.Logf("%.2f of the capacity, %.3f failed, %d at the store", got.succeeded/c.possible, got.failed/got.succeeded, w.present)
				if got.succeeded < c.share*c.possible || got.failed > c.mayFail*got.succeeded {
					t.Errorf("got %+v a second, want %v of %v, and at most %v as many failures", got, c.share, c.possible, c.mayFail)
				}
				if nodes == 1 && c.mostThere > 0 && w.present > c.mostThere { // several nodes cannot tell whose queue it is
					t.Errorf("the store has %d requests, want at most %d", w.present, c.mostThere)
				}
			})
		}
	}
}

func TestTheWindowGrowsWithinASecond(t *testing.T) {
	w := newWorld(store{takes: 100 * ms, spread: 0.2}, 1, load{clients: 400, request: reads})
	if w.run(time.Second); len(w.nodes[0].waiting) > 0 {
		t.Errorf("%d of 400 requests wait after a second, want none", len(w.nodes[0].waiting))
	}
}

func TestTheWindowFollowsAChangeOfTheStore(t *testing.T) {
	healthy := store{takes: 100 * ms, spread: 0.1}
	for name, c := range map[string]struct {
		during   store
		settles  time.Duration
		possible float64
	}{
		"a collapse":    {store{takes: 500 * ms, workers: 4}, 45 * time.Second, 8},
		"a limit":       {store{takes: 100 * ms, most: 10}, 2 * time.Second, 100},
		"a rate":        {store{takes: 100 * ms, rate: 50}, 2 * time.Second, 50},
		"a longer way":  {store{takes: 500 * ms, spread: 0.1}, 10 * time.Second, 600},
		"only refusals": {store{takes: 100 * ms, refuses: 1}, 2 * time.Second, 0},
	} {
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s, %d nodes", name, nodes), func(t *testing.T) {
				w := newWorld(healthy, nodes, load{clients: 300, request: reads})
				w.run(5 * time.Second)
				w.store = c.during
				w.run(c.settles)
				got := w.run(15 * time.Second)[0]
				t.Logf("%+v of %v", got, c.possible)
				mayFail := max(0.1*c.possible, 5*float64(nodes))
				if c.possible == 0 { // six requests at once from each node
					mayFail = 650 * float64(nodes)
				}
				if got.succeeded < 0.8*c.possible || got.failed > mayFail {
					t.Errorf("got %+v a second, want 0.8 of %v and few failures", got, c.possible)
				}
				w.store = healthy
				w.run(5 * time.Second)
				if got := w.run(time.Second)[0]; got.succeeded < 0.9*3000 {
					t.Errorf("5 s after the store's recovery, %v requests succeed a second, want 0.9 of 3000", got.succeeded)
				}
			})
		}
	}
}

func TestOneLoadDoesNotStarveAnother(t *testing.T) {
	steady := load{clients: 4, prefix: "steady/", request: reads} // 40 a second at an idle store
	for name, c := range map[string]struct {
		store store
		other load
		want  float64
	}{
		"a throttled prefix": {
			store{takes: 100 * ms, rate: 20, only: "hot/"}, load{clients: 400, prefix: "hot/", request: reads}, 38,
		},
		"slow uploads":             {store{takes: 100 * ms}, load{clients: 400, request: writes, transfer: 30 * time.Second}, 38},
		"uploads at a limit":       {store{takes: 100 * ms, most: 40}, load{clients: 200, request: writes}, 32},
		"optional work at a limit": {store{takes: 100 * ms, most: 8}, load{clients: 32, request: optional}, 36},
		"optional work in a queue": {store{takes: 100 * ms, workers: 8}, load{clients: 32, request: optional}, 24},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(c.store, 1, steady)
			w.run(2 * time.Second)
			w.add(c.other)
			w.run(5 * time.Second)
			got := w.run(time.Minute)
			t.Logf("%+v", got)
			if got[0].succeeded < c.want || got[1].succeeded == 0 {
				t.Errorf("got %+v a second, want %v for the steady reads, and some for the others", got, c.want)
			}
		})
	}
}

// Straight at a store that queues, each client gets an equal share of its time.
func TestReadsKeepTheirShareBesideWrites(t *testing.T) {
	for _, c := range []struct{ readers, writers, workers int }{{200, 100, 20}, {240, 120, 24}} {
		w := newWorld(store{takes: 100 * ms, spread: 0.1, workers: c.workers}, 1,
			load{clients: c.readers, request: reads}, load{clients: c.writers, request: writes})
		w.run(5 * time.Second)
		straight := 10 * float64(c.workers*c.readers) / float64(c.readers+c.writers)
		if got := w.run(20 * time.Second)[0].succeeded; got < 0.8*straight {
			t.Errorf("%+v: got %.0f reads a second, want 0.8 of the straight %.0f", c, got, straight)
		}
	}
}

// A window of twice the store's workers doubles the delay, which counts as an overload.
func TestAnOverloadLeavesWhatTheStoreWorksOn(t *testing.T) {
	var o overload
	now := time.Unix(1e9, 0)
	for serial := uint64(1); serial < 1000; serial++ {
		e := event{serial: serial, newest: serial, took: 500 * ms, now: now.Add(time.Duration(serial) * 5 * ms)}
		if serial > 100 {
			e.took = 1100 * ms
		}
		if size, isOverloaded := o.observe(Get, 220, e); isOverloaded {
			if size < 95 || size > 105 {
				t.Errorf("got a window of %.0f, want the 100 that give 200 responses a second in 500 ms each", size)
			}
			return
		}
	}
	t.Error("got no overload, want one")
}
