package purgesim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/simkit"
	"rookery/ring"
)

// world is everything that is simulated.
type world struct {
	record   history.Recorder
	memoryS3 *memoryS3
	tier     *memoryTier // nil for none
	network  *simkit.Network
	hosts    map[string]*host         // also those that have not arrived yet, or are gone
	listed   atomic.Pointer[[]string] // see members
	council  assembly
	keys     []object.Key
	lake     []object.Key
	rings    []*ring.Snapshot // one for each set of members; the last has all of hostNames

	left      atomic.Int64 // the number of remaining operations
	serial    atomic.Int64 // numbers the purges
	isHealthy atomic.Bool
	counts    counts
	failing   sync.Once
	// striking waits for the faults in progress.
	striking sync.WaitGroup
	defect   atomic.Pointer[error] // a bug in the simulation, or a node that fails to start
}

// counts holds the statistics that the history does not record.
type counts struct {
	mu       sync.Mutex
	refused  int             // GETs that got no answer, or an error
	answered map[string]int  // by outcome and source
	troubles map[string]int  // by name
	took     []time.Duration // how long each purge took to complete
	events   []event         // for debugging a violation
}

// event is something that happened to the world.
type event struct {
	at   history.Moment
	time time.Time
	what string
}

func newWorld(seed uint64, s setting) (*world, error) {
	w := &world{network: simkit.NewNetwork(seed), hosts: make(map[string]*host)}
	w.memoryS3 = &memoryS3{record: &w.record, versions: make(map[object.Key][]*version), unsent: make(map[*object.ListEntry]*history.Page)}
	w.counts.answered, w.counts.troubles = make(map[string]int), make(map[string]int)
	w.council = s.council(w)
	if s.hasTier {
		w.tier = &memoryTier{records: make(map[object.Key][]byte)}
	}
	for set := 1; set < 1<<len(hostNames); set++ {
		var members []string
		for i, name := range hostNames {
			if set&(1<<i) != 0 {
				members = append(members, name)
			}
		}
		w.rings = append(w.rings, ring.Build(members))
	}
	w.keys, w.lake = keys(), lakeKeys()
	w.memoryS3.keys = slices.Concat(w.keys, w.lake)
	r := rand.New(rand.NewPCG(seed, 0))
	for _, key := range w.memoryS3.keys {
		w.overwrite(r, key)
	}
	var errs []error
	for _, name := range slices.Concat(s.hosts, s.spares) {
		h := &host{Machine: simkit.NewMachine(name, 0.96+0.08*r.Float64()), world: w, written: newOwed()}
		w.hosts[name] = h
	}
	w.setMembers(s.hosts)
	for _, name := range s.hosts {
		errs = append(errs, w.hosts[name].start())
	}
	time.Sleep(5 * lease) // waits until the council is founded
	return w, errors.Join(errs...)
}

// members returns the hosts that get the requests of clients and the announcements of lists. The caller must not
// change the slice.
func (w *world) members() []string { return *w.listed.Load() }

// setMembers changes the members, and the ring of each host.
func (w *world) setMembers(names []string) {
	to := ring.Build(names)
	for _, h := range w.hosts {
		h.ring.Store(to)
	}
	w.listed.Store(&names)
}

// close ends all processes.
func (w *world) close() error {
	w.network.Heal()
	var errs []error
	for _, h := range w.hosts {
		h.struck.Lock()
		errs = append(errs, h.Gate.Resume(), h.end())
		h.struck.Unlock()
	}
	return errors.Join(errs...)
}

// fail keeps the first defect, and ends the run.
func (w *world) fail(err error) {
	w.failing.Do(func() { w.defect.Store(&err) })
	w.left.Store(0)
}

// run executes the operations with concurrent clients. It injects faults meanwhile, unless the cluster is to stay
// healthy.
func (w *world) run(seed uint64, operations, clients int, isHealthy bool) error {
	w.left.Store(int64(operations))
	w.isHealthy.Store(isHealthy)
	ctx, cancel := context.WithCancel(context.Background())
	var working, troubling sync.WaitGroup
	if !isHealthy {
		troubling.Go(func() { w.trouble(ctx, rand.New(rand.NewPCG(seed, 1))) })
	}
	for i := range clients {
		r := rand.New(rand.NewPCG(seed, uint64(i)+2))
		working.Go(func() {
			for w.left.Add(-1) >= 0 {
				w.one(r)
			}
		})
	}
	working.Wait()
	cancel()
	troubling.Wait()
	if err := w.defect.Load(); err != nil {
		return *err
	}
	return w.calm(rand.New(rand.NewPCG(seed, 2)))
}

// calm runs after the last fault. It checks that each node has purged what it wrote. Then it purges everything,
// and reads it through every node.
func (w *world) calm(r *rand.Rand) error {
	w.network.Heal()
	w.memoryS3.prompt.Store(true)
	time.Sleep(settled)
	for _, name := range w.members() {
		if err := w.hosts[name].written.check(name); err != nil {
			return err
		}
	}
	w.purge(r, w.members()[0], everything, false)
	for _, key := range w.memoryS3.keys {
		for _, name := range w.members() {
			// The quorum may be lost. A read then waits half a second for an owner that lacks a purge, and asks another node.
			if err := w.readWithin(lease, name, randomRequest(r, key)); err != nil {
				return fmt.Errorf("%s gives no answer about %s after all trouble: %w", name, key, err)
			}
		}
	}
	return nil
}
