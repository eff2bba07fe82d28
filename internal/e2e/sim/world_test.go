package sim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/machine"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/simkit"
)

// settled is the time after which all timeouts and retries are over.
const settled = 100 * time.Second

// world is everything that one schedule simulates.
type world struct {
	t      *testing.T
	plan   plan
	config *config.Config
	log    *eventLog
	record history.Recorder
	// transitions are those of the fetches on all nodes.
	transitions *machine.Counts

	network   *simkit.Network
	council   *simkit.Council
	hosts     []*host // the last one is a spare, which may join
	s3        *s3test.Server
	s3Machine *simkit.Machine
	files     []*file

	areFaultsOn atomic.Bool
	isRefusing  atomic.Int32                // above 0 while S3 refuses all requests
	outage      atomic.Pointer[s3test.Stub] // the response to all requests, probes included; nil for none
	lastOutage  atomic.Pointer[time.Time]   // when S3 last was out of some node's reach, or will be
	objectDelay atomic.Int64                // how much later S3 responds to all requests but probes, in nanoseconds
	failures    atomic.Int32
	reads       atomic.Int32
}

// simulate runs one schedule in the bubble of t, and returns what happened how often.
func simulate(t *testing.T, p plan) tally {
	w := &world{t: t, plan: p, log: &eventLog{began: time.Now(), counts: tally{}}, network: simkit.NewNetwork(p.seed)}
	w.council, w.transitions = simkit.NewCouncil(w.network), machine.NewCounts()
	w.openS3()
	defer w.countTransitions() // closing ends fetches too
	defer w.close()
	if err := w.startNodes(); err != nil {
		t.Fatalf("%v: %v", p, err)
	}
	w.load()
	w.countTrees()
	w.readAfterFaults()
	w.checkBudgets()
	w.checkHistory()
	if p.weather < stormy {
		w.checkSources()
	}
	if p.weather == still {
		w.checkFetches()
		w.closeDuringARead()
	}
	w.log.count("schedule: " + p.weather.String())
	return w.log.counted()
}

func (w *world) openS3() {
	w.s3Machine = simkit.NewMachine("s3.test", 1)
	w.s3Machine.Boot()
	w.s3 = s3test.Serve(w.network.Listen(w.s3Machine, "80"))
	w.s3.Limit(w.plan.s3Rate)
	w.s3.Choose(w.respond)
	w.s3.Accept(w.accept)
	r := w.plan.random(1)
	for i := range pick(r, 3, 6, 12) {
		size := pick(r, sizes...)
		if i == 0 && w.plan.weights != nil { // trees need a large object
			size = max(size, 9*mib)
		}
		f := newFile(r, i, size)
		w.files = append(w.files, f)
		w.put(f, f.content("first", f.size))
	}
}

// startNodes returns when all nodes have a lease and the same ring.
func (w *world) startNodes() (err error) {
	if w.config, err = newConfig(w.plan.lifetime); err != nil {
		return err
	}
	for i := range w.plan.nodes + 1 {
		w.hosts = append(w.hosts, &host{Machine: simkit.NewMachine(fmt.Sprint("rook-", i), 1), world: w, weight: w.plan.weight(i)})
	}
	for _, h := range w.hosts[:w.plan.nodes] {
		h.Disk.Delay.Store(int64(w.plan.diskTakes))
		if err := h.start(); err != nil {
			return err
		}
	}
	return w.awaitLeases()
}

func (w *world) awaitLeases() error {
	for _, p := range w.processes() {
		for began := time.Now(); !p.state.Leased(p.Now()); time.Sleep(time.Second) {
			if time.Since(began) > settled {
				return fmt.Errorf("%s has no lease after %v without faults, want one", p.Name, settled)
			}
		}
	}
	time.Sleep(gossipEvery)
	return nil
}

func (w *world) processes() (all []*process) {
	for _, h := range w.hosts {
		if p := h.process.Load(); p != nil {
			all = append(all, p)
		}
	}
	return all
}

// load runs the clients and the faults, and returns when all are over.
func (w *world) load() {
	ctx, cancel := context.WithCancel(context.Background())
	var clients, faults sync.WaitGroup
	w.areFaultsOn.Store(w.plan.weather >= badS3)
	if w.plan.weather >= badS3 {
		faults.Go(func() { w.injectFaults(ctx, w.plan.random(2)) })
	}
	for i := range w.plan.clients {
		clients.Go(func() { w.runClient(w.plan.random(10 + uint64(i))) })
	}
	clients.Wait()
	cancel()
	faults.Wait()
	w.areFaultsOn.Store(false)
	for _, p := range w.processes() {
		p.maintenance.Reset(time.Hour) // its scrub would take half of the real time
	}
}

// close ends all processes. The bubble then fails if a goroutine is left.
func (w *world) close() {
	var err error
	for _, h := range w.hosts {
		err = errors.Join(err, h.end())
	}
	if err != nil {
		w.fail(nil, "closing the nodes: %v", err)
	}
	w.s3.Close()
	time.Sleep(settled)
}

// fail reports a broken rule, with the history of the object. f is nil if the rule is about no object.
func (w *world) fail(f *file, format string, args ...any) { w.failAt(time.Now(), f, format, args...) }

// failAt is like fail for something that happened earlier. Only the first three failures of a schedule are printed.
func (w *world) failAt(at time.Time, f *file, format string, args ...any) {
	subject := ""
	if f != nil {
		subject = f.key.Name
	}
	if w.failures.Add(1) <= 3 {
		w.t.Errorf("%s\n%v\n%s", fmt.Sprintf(format, args...), w.plan, w.log.history(subject, at))
	}
}

const confirmedAfterChange = "checked: confirmed reads that were the first after a change"

// checkHistory checks that no read was older than a purge, a write or a list before it, and that the confirmed reads
// are linearisable.
func (w *world) checkHistory() {
	summary, err := w.record.Check()
	if err != nil {
		w.fail(nil, "the history is not valid: %v", err)
		return
	}
	for _, v := range summary.Violations {
		at, _ := time.Parse(time.RFC3339Nano, v.Get.Via)
		w.failAt(at, w.fileOf(v.Get.Key.Name), "%v", v)
	}
	w.log.countMany("checked: reads after a purge or write of a new version", summary.Newer)
	w.log.countMany("checked: reads after a list", summary.Lists.Checked)
	w.log.countMany("checked: confirmed reads", summary.Confirmed.Checked)
	w.log.countMany("checked: confirmed reads of deleted objects", summary.Confirmed.Absent)
	w.log.countMany(confirmedAfterChange, summary.Confirmed.Changed)
}
