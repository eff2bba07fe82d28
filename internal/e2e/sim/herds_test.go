package sim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/machine"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/simkit"
)

// This file has fixed schedules in which all nodes read one file over links of limited rate. The clock is fake, so the
// times do not depend on the machine.

const (
	herdNodes, herdBytes, linkRate = 9, 24 * mib, 4 * mib
	// oneTransfer is the time for the file over one link.
	oneTransfer = herdBytes / linkRate * time.Second
)

// herd is a world whose nodes have no room for copies, with one cold file.
type herd struct {
	*world
	file  *file
	owner *host
	// readers are the other hosts, in the order of their requests. The owner sends to the first two. The second is
	// therefore the parent of the third and the fourth.
	readers []*host
}

// cases returns the cases of a table. With the race detector, which makes a herd cost many seconds, it returns only the
// first.
func cases[T any](all ...T) []T {
	if testkit.RaceEnabled {
		return all[:1]
	}
	return all
}

// inFixedWorld runs a test on nodes with these weights, without random clients and faults.
func inFixedWorld(t *testing.T, weights []float64, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		p := plan{
			seed: 1, weather: stormy, nodes: len(weights), weights: append(slices.Clone(weights), 1),
			diskBytes: 256 * mib, flightBytes: 16 * mib, lifetime: time.Hour, s3Takes: 20 * time.Millisecond, s3Rate: 100 * mib,
		}
		w := &world{t: t, plan: p, log: &eventLog{began: time.Now(), counts: tally{}}, network: simkit.NewNetwork(p.seed)}
		w.council, w.transitions = simkit.NewCouncil(w.network), machine.NewCounts()
		w.openS3()
		defer w.close()
		testkit.Must(t, w.startNodes())
		for _, n := range w.processes() {
			n.node.KeepCopies(0)
		}
		test(w)
		w.checkBudgets()
	})
}

func inHerd(t *testing.T, weights []float64, test func(h *herd)) {
	inFixedWorld(t, weights, func(w *world) {
		h := &herd{world: w, file: newFile(w.plan.random(3), len(w.files), herdBytes)}
		w.files = append(w.files, h.file)
		w.put(h.file, h.file.content("first", herdBytes))
		for _, n := range w.processes() {
			if n.link.rate.Store(linkRate); n.Name == n.ring.Load().Owners(h.file.key, 0)[0] {
				h.owner = n.host
			} else {
				h.readers = append(h.readers, n.host)
			}
		}
		test(h)
	})
}

var oneOwner = []float64{1, 0, 0, 0, 0, 0, 0, 0, 0}

func equalWeights() []float64 { return slices.Repeat([]float64{1}, herdNodes) }

// load lets each reader read the file in so many ranges at once, and returns how long each one took. change may alter a
// read, and may be nil. A read checks its bytes, and that its body is not cut.
func (h *herd) load(ranges int64, change func(reader int, x *read)) []time.Duration {
	var all sync.WaitGroup
	took := make([]time.Duration, len(h.readers))
	for i, reader := range h.readers {
		p := reader.process.Load()
		all.Go(func() {
			began := time.Now()
			var parts sync.WaitGroup
			for from := int64(0); from < herdBytes; from += herdBytes / ranges {
				x := read{file: h.file, method: http.MethodGet, form: closed, from: from, to: from + herdBytes/ranges}
				if change != nil {
					change(i, &x)
				}
				parts.Go(func() { h.read(p, x) })
			}
			parts.Wait()
			took[i] = time.Since(began)
		})
		time.Sleep(10 * time.Millisecond)
	}
	all.Wait()
	return took
}

func (h *herd) wantAtMost(took []time.Duration, most time.Duration, copies float64) {
	h.t.Helper()
	if got := slices.Max(took); got > most {
		h.t.Errorf("the readers took %v, want at most %v", took, most)
	}
	for _, host := range h.hosts {
		if got := float64(host.link.sent.Load()) / herdBytes; got > copies {
			h.t.Errorf("%s has sent the file %.2f times, want at most %g", host.Name, got, copies)
		}
	}
	if got := h.served(); got < len(took) {
		h.t.Errorf("got %d reads with a body, want at least %d: %v", got, len(took), h.log.counted())
	}
}

func TestAHerdTakesTwiceTheTimeOfOneReader(t *testing.T) {
	for name, weights := range map[string][]float64{
		"owners": equalWeights(), "nodes that own nothing": oneOwner, "both": {1, 1, 1, 0, 0, 0, 0, 0, 0},
	} {
		for _, ranges := range cases[int64](6, 1) {
			t.Run(name, func(t *testing.T) {
				inHerd(t, weights, func(h *herd) {
					h.wantAtMost(h.load(ranges, nil), oneTransfer*23/10, 2.1)
					h.checkFetches()
				})
			})
		}
	}
}

func TestNodesThatOwnNothingKeepWhatAHerdHasRead(t *testing.T) {
	inHerd(t, oneOwner, func(h *herd) {
		h.load(6, nil)
		time.Sleep(time.Minute)
		for _, host := range h.hosts {
			host.link.sent.Store(0)
		}
		h.wantAtMost(h.load(1, nil), time.Second, 0)
	})
}

func TestAFileThatIsLargerThanTheCopiesIsNotStored(t *testing.T) {
	inHerd(t, equalWeights(), func(h *herd) {
		for _, p := range h.processes() {
			p.node.KeepCopies(herdBytes - 1)
		}
		h.load(1, nil)
		for _, reader := range h.readers {
			if got := reader.process.Load().store.Stats().WrittenBytes; got > 0 {
				t.Errorf("%s has stored %d bytes, want none", reader.Name, got)
			}
		}
	})
}

// Without trees, the eight readers would take eight transfers.
func TestASickParentCostsItsChildrenAShortWait(t *testing.T) {
	testkit.Slow(t)
	const parent = 1
	for name, c := range map[string]struct {
		strike func(h *herd, sick *host) // a second after the start
		change func(x *read)             // the read of the parent's own client
	}{
		"a crash":      {strike: func(_ *herd, sick *host) { _ = sick.end() }},
		"a slow link":  {strike: func(_ *herd, sick *host) { sick.link.rate.Store(linkRate / 30) }},
		"a stuck link": {strike: func(_ *herd, sick *host) { sick.link.rate.Store(linkRate / 1000) }},
		"a vanished machine": {strike: func(h *herd, sick *host) {
			var others []string
			for _, other := range h.hosts {
				others = append(others, other.Name)
			}
			h.network.Split([]string{sick.Name}, slices.DeleteFunc(others, func(name string) bool { return name == sick.Name }))
		}},
		"a paused client": {change: func(x *read) { x.pauseAt, x.pause = 2*mib, 40*time.Second }},
		"a client leaves": {change: func(x *read) { x.leaveAt = 2 * mib }},
	} {
		for _, weights := range cases(equalWeights(), oneOwner) {
			t.Run(name, func(t *testing.T) {
				inHerd(t, weights, func(h *herd) {
					if c.strike != nil {
						defer time.AfterFunc(time.Second, func() { c.strike(h, h.readers[parent]) }).Stop()
					}
					took := h.load(1, func(reader int, x *read) {
						if reader == parent && c.change != nil {
							c.change(x)
						}
					})
					h.wantAtMost(slices.Delete(took, parent, parent+1), 3*oneTransfer+peerTimeout, 3.1)
				})
			})
		}
	}
}

// The first herd is still reading when the second one begins, so its relays and its copies have the first bytes.
func TestAParentPassesOnNoPurgedBytes(t *testing.T) {
	testkit.Slow(t)
	inHerd(t, oneOwner, func(h *herd) {
		var first sync.WaitGroup
		early, late := *h, *h
		early.readers, late.readers = h.readers[:4], h.readers[4:]
		first.Go(func() { early.load(1, nil) })
		time.Sleep(time.Second)
		h.purge(h.plan.random(5), h.file)
		purged := time.Now()
		for _, reader := range early.readers {
			request := &object.ReadRequest{
				Key: reader.process.Load().node.WithOriginID(h.file.key), Range: object.Range{Kind: object.FromTo, Last: 9},
				Pin: h.pin(), OnlyIfHave: true, Tree: object.TreeRequest{Role: object.TreeChild},
			}
			res, err := reader.process.Load().node.Perform(t.Context(), peerop.Read{ReadRequest: request})
			if !errors.Is(err, object.ErrNotHeld) {
				t.Errorf("%s as a parent: got %+v and error %v, want ErrNotHeld", reader.Name, res, err)
			}
		}
		late.load(1, nil)
		first.Wait()
		if !slices.ContainsFunc(h.file.gets, func(g *get) bool { return g.from == 0 && !g.sent.Before(purged) }) {
			t.Error("S3 got no GET for the first bytes after the purge, want one")
		}
	})
}

func (h *herd) pin() *object.Pin {
	etag := s3test.ETag(h.file.content("first", herdBytes))
	return &object.Pin{Version: object.VersionOf(etag, herdBytes), Size: herdBytes, ETag: etag}
}

// Each range is first requested from the key's owner. That node has copies of other extents from their trees.
func TestTheKeysOwnerFetchesNoOtherExtentForATree(t *testing.T) {
	testkit.Slow(t)
	inHerd(t, equalWeights(), func(h *herd) {
		const first = 2 * object.ExtentBytes
		owners := func(f *file, extent int64) string { return h.owner.process.Load().ring.Load().Owners(f.key, extent)[0] }
		var f *file
		for f == nil || owners(f, 0) == owners(f, 2) {
			f = newFile(h.plan.random(3), len(h.files), first+8*mib)
			h.files = append(h.files, f)
		}
		h.put(f, f.content("first", f.size))
		var keysOwner *process
		for _, p := range h.processes() {
			if p.node.KeepCopies(64 * mib); p.Name == owners(f, 0) {
				keysOwner = p
			}
		}
		keysOwner.link.rate.Store(10 * linkRate) // its readers would overtake it
		h.read(keysOwner, read{file: f, method: http.MethodHead})
		var all sync.WaitGroup
		others := slices.DeleteFunc(h.processes(), func(p *process) bool { return p == keysOwner || p.Name == owners(f, 2) })
		for i, p := range slices.Insert(others, 1, keysOwner) {
			pause := 10 * time.Millisecond
			if i == 1 { // the others come together, when it has stored a part
				pause = 1500 * time.Millisecond
			}
			all.Go(func() { h.read(p, read{file: f, method: http.MethodGet, form: closed, from: first, to: f.size}) })
			time.Sleep(pause)
		}
		all.Wait()
		// It would ask the extent's owner before S3, but wait for it only briefly.
		copied := keysOwner.metrics.GetOrCreateCounter(fmt.Sprintf("rookery_handed_over_bytes_total{bucket=%q}", f.key.Bucket))
		if copied.Get() > 0 || slices.ContainsFunc(f.gets, func(g *get) bool { return g.node != owners(f, 2) }) {
			t.Errorf("%s has fetched %d bytes from their owner, or some from S3; want none", keysOwner.Name, copied.Get())
		}
	})
}

func TestARangeDoesNotWaitForADownloadOnItsNode(t *testing.T) {
	for _, from := range cases[int64](12*mib, 16*mib+5, 21*mib) {
		inHerd(t, oneOwner, func(h *herd) {
			p := h.readers[0].process.Load()
			var download sync.WaitGroup
			defer download.Wait()
			download.Go(func() { h.read(p, read{file: h.file, method: http.MethodGet, form: whole}) })
			time.Sleep(200 * time.Millisecond)
			began := time.Now()
			h.read(p, read{file: h.file, method: http.MethodGet, form: closed, from: from, to: from + 2*mib})
			// The two reads share a link, so the range needs a second.
			if took := time.Since(began); took > 2*time.Second {
				h.t.Errorf("2 MiB from byte %d took %v, want at most 2s", from, took)
			}
		})
	}
}

func TestASlowClientDoesNotSetThePaceOfOthers(t *testing.T) {
	testkit.Slow(t)
	type clients struct {
		slow  int
		rate  int64
		apart time.Duration
	}
	for _, c := range cases([]clients{
		{slow: 2, rate: linkRate / 100, apart: time.Second},
		{slow: 2, rate: linkRate / 30, apart: 12 * time.Second},
		{slow: 3, rate: linkRate / 100, apart: 3 * time.Second},
		{slow: 4, rate: linkRate / 30, apart: time.Second},
		{slow: 5, rate: linkRate / 100, apart: 10 * time.Millisecond},
	}...) {
		inHerd(t, equalWeights(), func(h *herd) {
			var crawlers sync.WaitGroup
			defer crawlers.Wait()
			for _, reader := range h.readers[:c.slow] {
				x := read{file: h.file, method: http.MethodGet, form: whole, rate: c.rate, leaveAfter: time.Minute}
				crawlers.Go(func() { h.read(reader.process.Load(), x) })
				time.Sleep(c.apart)
			}
			time.Sleep(3 * time.Second)
			before := h.owner.link.sent.Load()
			took := h.readAll(h.readers[c.slow].process.Load(), h.file)
			sent := max(h.owner.link.sent.Load()-before, herdBytes) // the slow clients use the owner's link too
			if most := time.Duration(sent)*time.Second/linkRate + 250*time.Millisecond; took > most {
				h.t.Errorf("%+v: the fast client took %v, want at most %v", c, took, most)
			}
		})
	}
}

// A client that is slow from the start looks like one that pauses, so it may hold up the others once.
func TestASlowClientThatHasJustBegunIsDropped(t *testing.T) {
	testkit.Slow(t)
	for _, slow := range cases(2, 3, 4) {
		inHerd(t, equalWeights(), func(h *herd) {
			var crawlers sync.WaitGroup
			defer crawlers.Wait()
			for _, reader := range h.readers[:slow] {
				x := read{file: h.file, method: http.MethodGet, form: whole, rate: linkRate / 30, leaveAfter: time.Minute}
				crawlers.Go(func() { h.read(reader.process.Load(), x) })
				time.Sleep(100 * time.Millisecond)
			}
			if took, most := h.readAll(h.readers[slow].process.Load(), h.file), 2*oneTransfer; took > most {
				h.t.Errorf("beside %d slow clients a fast one took %v, want at most %v", slow, took, most)
			}
		})
	}
}

func TestAHealthyHerdDropsNobody(t *testing.T) {
	testkit.Slow(t)
	for _, rate := range cases[int64](0, linkRate/3, linkRate/10) {
		inHerd(t, equalWeights(), func(h *herd) {
			h.load(1, func(reader int, x *read) { x.rate = rate + rate*int64(reader)/8 })
			h.countTrees()
			if got := h.log.counted()[treeLine+"parents left"]; got != 0 {
				h.t.Errorf("with clients of %d bytes a second, %d referrals failed, want none", rate, got)
			}
		})
	}
}

func TestMachinesThatComeApartReadFromEachOther(t *testing.T) {
	inHerd(t, oneOwner, func(h *herd) {
		comeApart := func(readers []*host, wantCopies int64) {
			for _, reader := range readers {
				if took := h.readAll(reader.process.Load(), h.file); took > oneTransfer+400*time.Millisecond {
					h.t.Errorf("%s took %v, want about %v", reader.Name, took, oneTransfer)
				}
				time.Sleep(12 * time.Second)
			}
			if got := h.owner.link.sent.Load(); got != wantCopies*herdBytes {
				h.t.Errorf("the owner has sent %d bytes, want the file %d times", got, wantCopies)
			}
		}
		comeApart(h.readers[:4], 1)
		h.purge(h.plan.random(5), h.file)
		comeApart(h.readers[4:6], 2)
		testkit.Must(h.t, h.readers[5].end())
		comeApart(h.readers[6:], 2)
	})
}
