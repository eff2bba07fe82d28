package sim

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// This file has fixed schedules with a node that limps or cannot use S3, and with nodes that are only busy.

// noticed is the time within which the other nodes must work around a sick one.
const noticed = 15 * time.Second

// inTrio runs a test on three nodes. filesOf must not be called while they read.
func inTrio(t *testing.T, test func(w *world, nodes []*process)) {
	inFixedWorld(t, []float64{1, 1, 1}, func(w *world) { test(w, w.processes()) })
}

// filesOf returns new files whose first extents a node owns.
func (w *world) filesOf(owner *process, count int, size int64) (owned []*file) {
	for len(owned) < count {
		f := newFile(w.plan.random(3), len(w.files), size)
		w.files = append(w.files, f)
		if owner.ring.Load().Owners(f.key, 0)[0] == owner.Name {
			w.put(f, f.content("first", size))
			owned = append(owned, f)
		}
	}
	return owned
}

// readAll reads files one after the other, and returns the longest time for one.
func (w *world) readAll(p *process, files ...*file) (longest time.Duration) {
	for _, f := range files {
		began := time.Now()
		w.read(p, read{file: f, method: http.MethodGet, form: whole})
		longest = max(longest, time.Since(began))
	}
	return longest
}

// served returns how many GETs have had their whole body.
func (w *world) served() int {
	counts := w.log.counted()
	return counts["read: GET HIT"] + counts["read: GET MISS"] + counts["read: GET REVALIDATED"]
}

func requestsFor(files []*file) (count int) {
	for _, f := range files {
		f.mu.Lock()
		count += int(f.requests)
		f.mu.Unlock()
	}
	return count
}

func TestALimpingOwnerIsPassedOverUntilItRecovers(t *testing.T) {
	for size, rate := range map[int64]int64{3 * mib: 200 * kib, 900 * kib: 500 * kib, 30 * kib: 50 * kib} {
		inTrio(t, func(w *world, nodes []*process) {
			reader, healthy, sick := nodes[0], nodes[1], nodes[2]
			ofHealthy, ofSick := w.filesOf(healthy, 2, size), w.filesOf(sick, 16, size)
			w.readAll(healthy, ofHealthy...)
			w.readAll(sick, ofSick...)
			sick.link.rate.Store(rate)
			began := time.Now()
			w.readAll(reader, slices.Concat(ofHealthy, ofSick[:6])...)
			time.Sleep(3 * time.Second) // for gossip
			if got, took := reader.sick.Slow(), time.Since(began); !slices.Equal(got, []string{sick.Name}) || took > noticed {
				w.t.Errorf("%d bytes: after %v the slow nodes are %v, want %s", size, took, got, sick.Name)
			}
			if took := w.readAll(reader, ofSick[6:12]...); took > 200*time.Millisecond {
				w.t.Errorf("%d bytes: a read took %v, want the time of S3", size, took)
			}
			sick.link.rate.Store(0)
			time.Sleep(time.Minute)
			w.readAll(reader, ofSick[12:]...)
			if got := requestsFor(ofSick[12:]); got != 4 || w.served() != 36 {
				w.t.Errorf("%d bytes: got %d requests to S3 after the recovery and %d bodies, want none and 36", size, got-4, w.served())
			}
		})
	}
}

func TestBusyNodesCostS3NoRequest(t *testing.T) {
	for name, c := range map[string]struct {
		rates      [3]int64 // of the links
		s3Rate     int64
		clientRate int64
		hotShare   float64 // of the reads that are for one owner
	}{
		"all links are full": {rates: [3]int64{mib, mib, mib}},
		"the links differ":   {rates: [3]int64{mib, 2 * mib, 3 * mib}},
		"one owner is hot":   {rates: [3]int64{2 * mib, 2 * mib, 2 * mib}, hotShare: 0.8},
		"S3 is slow":         {s3Rate: 100 * kib, hotShare: 0.5},
		"clients are slow":   {clientRate: 200 * kib, hotShare: 0.5},
	} {
		inTrio(t, func(w *world, nodes []*process) {
			var files []*file
			for i, p := range nodes {
				files = slices.Concat(files, w.filesOf(p, 4, 900*kib), w.filesOf(p, 2, 30*kib))
				p.link.rate.Store(c.rates[i])
			}
			w.readAll(nodes[0], files[6:]...)
			w.s3.Limit(c.s3Rate)
			var clients sync.WaitGroup
			for i := range 24 {
				clients.Go(func() {
					r := rand.New(rand.NewPCG(1, uint64(i)))
					for range 6 {
						x := read{file: pick(r, files...), method: http.MethodGet, form: whole}
						if r.Float64() < c.hotShare {
							x.file, x.rate = pick(r, files[:6]...), c.clientRate
						}
						w.read(nodes[i%3], x)
					}
				})
			}
			clients.Wait()
			for _, f := range files {
				if slices.ContainsFunc(f.gets, func(g *get) bool { return g.node != f.gets[0].node }) {
					w.t.Errorf("%s: several nodes have fetched %s, want one", name, f.path())
				}
			}
			if got := requestsFor(files); c.s3Rate == 0 && got > len(files) { // a request that crawls is replaced
				w.t.Errorf("%s: S3 got %d requests, want one for each of %d files", name, got, len(files))
			}
		})
	}
}

// keepReading starts a read of the next file twice a second, and returns when all have begun. They may fail.
func (w *world) keepReading(reads *sync.WaitGroup, p *process, files []*file) {
	for _, f := range files {
		reads.Go(func() { w.read(p, read{file: f, method: http.MethodGet, form: whole, mayFail: true}) })
		time.Sleep(500 * time.Millisecond)
	}
}

func TestSuccessorsFetchForAnOwnerWithoutS3(t *testing.T) {
	for name, fault := range map[string]func(w *world, sick *host){
		"a wrong secret": func(_ *world, sick *host) { sick.hasWrongSecret.Store(true) },
		"no route":       func(w *world, sick *host) { w.network.Split([]string{sick.Name}, []string{w.s3Machine.Name}) },
	} {
		inTrio(t, func(w *world, nodes []*process) {
			sick := nodes[2]
			cached, meanwhile, cold := w.filesOf(sick, 3, 900*kib), w.filesOf(sick, 2*int(noticed.Seconds()), 1), w.filesOf(sick, 9, 70*kib)
			partly := w.filesOf(sick, 3, 3*mib)
			w.readAll(sick, cached...)
			for _, f := range partly {
				w.read(sick, read{file: f, method: http.MethodHead})
				w.read(sick, read{file: f, method: http.MethodGet, form: closed, to: mib})
			}
			fault(w, sick.host)
			var early sync.WaitGroup
			w.keepReading(&early, nodes[0], meanwhile)
			for i, f := range slices.Concat(cached, cold, partly) {
				before := w.served()
				if took := w.readAll(nodes[i%3], f); w.served() == before || took > 2*time.Second {
					w.t.Errorf("%s: read %d ended after %v with %d bodies, want one at once", name, i, took, w.served()-before)
				}
			}
			early.Wait()
			if got := requestsFor(cached); got != len(cached) {
				w.t.Errorf("%s: S3 got %d requests for the cached files, want %d", name, got, len(cached))
			}
		})
	}
}

func TestSuccessorsRefreshForAnOwnerWithoutS3(t *testing.T) {
	inTrio(t, func(w *world, nodes []*process) {
		sick := nodes[2]
		files := w.filesOf(sick, 4, 70*kib)
		w.readAll(sick, files[1:]...)
		sick.hasWrongSecret.Store(true)
		w.read(sick, read{file: files[0], method: http.MethodGet, form: whole, mayFail: true})
		time.Sleep(noticed)
		_, err := nodes[0].council.Purge(w.t.Context(), purge.Order{ID: "soft", Soft: true, Scopes: []purge.Scope{{Kind: purge.All}}}, lease)
		testkit.Must(w.t, err)
		for i, f := range files[1:] {
			w.readAll(nodes[i], f)
			time.Sleep(time.Second)
			before := w.served()
			w.readAll(nodes[i], f)
			if w.served() == before {
				w.t.Errorf("the second read at %s is no hit, want the object revalidated: %v", nodes[i].Name, w.log.counted())
			}
		}
	})
}

func TestARefusalForAllNodesIsNotRepeated(t *testing.T) {
	inTrio(t, func(w *world, nodes []*process) {
		var first, later []*file
		for _, p := range nodes {
			first, later = append(first, w.filesOf(p, 1, 1)...), append(later, w.filesOf(p, 5, 1)...)
			p.hasWrongSecret.Store(true)
		}
		var reads sync.WaitGroup
		w.keepReading(&reads, nodes[0], first)
		time.Sleep(noticed)
		w.keepReading(&reads, nodes[0], later)
		reads.Wait()
		if got, most := requestsFor(later), 5*requestsFor(first); got > most {
			w.t.Errorf("S3 got %d requests, want at most the %d of the owners", got, most)
		}
	})
}

func TestOnlyTheOwnerAsksAnS3ThatIsDownForAll(t *testing.T) {
	for name, outage := range map[string]*s3test.Stub{
		"it hangs":             {Silent: true},
		"it drops connections": {Drop: true},
		"its proxy fails":      {Status: http.StatusBadGateway},
		"it fails":             {Status: http.StatusInternalServerError, Code: "InternalError"},
	} {
		inTrio(t, func(w *world, nodes []*process) {
			owner := nodes[2]
			files := w.filesOf(owner, 150, 1)
			w.outage.Store(outage)
			var reads sync.WaitGroup
			w.keepReading(&reads, nodes[0], files)
			reads.Wait()
			w.outage.Store(nil)
			time.Sleep(time.Minute)
			if got, want := requestsFor(files), w.log.counted()["S3: down for "+owner.Name]; got != want || want == 0 {
				w.t.Errorf("%s: S3 got %d requests for objects, want only the %d of their owner", name, got, want)
			}
		})
	}
}

func TestSuccessorsStandInAfterAnOutageForAll(t *testing.T) {
	for _, lasts := range []time.Duration{0, 70 * time.Second} {
		inTrio(t, func(w *world, nodes []*process) {
			sick := nodes[2]
			during := slices.Concat(w.filesOf(nodes[0], 1, 1), w.filesOf(nodes[1], 1, 1))
			if lasts > 0 { // only the sick node notices this outage
				during = w.filesOf(sick, 20, 1)
			}
			meanwhile, cold := w.filesOf(sick, 2*int(noticed.Seconds()), 1), w.filesOf(sick, 3, 1)
			var reads sync.WaitGroup
			w.outage.Store(&s3test.Stub{Status: http.StatusBadGateway})
			w.keepReading(&reads, nodes[0], during)
			reads.Wait()
			time.Sleep(lasts)
			w.network.Split([]string{sick.Name}, []string{w.s3Machine.Name})
			w.outage.Store(nil)
			w.keepReading(&reads, nodes[0], meanwhile)
			before := w.served()
			if took := w.readAll(nodes[0], cold...); w.served() < before+len(cold) || took > 2*time.Second {
				w.t.Errorf("after an outage of %v: got %d bodies in up to %v, want 3 at once", lasts, w.served()-before, took)
			}
			reads.Wait()
		})
	}
}
