package purgesim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	// gossipDelay is how long gossip takes to report a machine that has failed.
	gossipDelay = 14 * time.Second
	// silentFor is how long the connections of a vanished machine stay open.
	silentFor = time.Minute
	// drainLimit is how long a draining node waits for another one to take its vote.
	drainLimit = 30 * time.Second
	// arrivalLimit is the longest time from the start of a departure to the arrival of the new machine.
	arrivalLimit = 30 * time.Second
	// slowSync is how long a sync takes on the slow disk.
	slowSync = 1500 * time.Millisecond
	// slowFor is how long the same disk stays slow. It is no multiple of the time between two replacements, so that the
	// two faults overlap in different ways.
	slowFor = 173 * time.Second
)

// role is a host's part in the council.
type role string

const (
	leaderRole role = "leader"
	voterRole  role = "voter"
	anyRole    role = "node"
)

// targets are the roles that faults strike in turn. In a large cluster, a random choice would rarely hit a voter.
var targets = []role{leaderRole, anyRole, voterRole, anyRole}

// departures are the ways in which machines leave, in turn. Their number has no common factor with that of the targets.
var departures = []struct {
	name      string
	isOrderly bool
	leave     func(*fleet, *host) error
}{
	{"vanished", false, (*fleet).vanish},
	{"killed", false, (*fleet).kill},
	{"drained", true, (*fleet).drain},
}

// fleet replaces the machines of a world, and keeps one disk slow.
type fleet struct {
	world   *world
	council *raftCouncil
	random  *rand.Rand
	spares  []string

	// Only the goroutine of churn uses these fields while it runs.
	replaced, slowed int
	// leaseWaits is how often purges may wait for a lease to end: once for each failure and each slow disk, and once
	// more if the fault strikes the leader.
	leaseWaits int

	mu      sync.Mutex // guards the fields below, and changes of the world's members
	staying []string   // the hosts that run and have not begun to leave
	slow    *host
}

// churn replaces a machine in the middle of each interval, and moves the slow disk, until ctx ends.
func (f *fleet) churn(ctx context.Context, interval time.Duration) {
	replacing, slowing := time.NewTicker(interval/2), time.NewTicker(slowFor)
	defer replacing.Stop()
	defer slowing.Stop()
	f.moveSlowDisk()
	for {
		select {
		case <-replacing.C:
			replacing.Reset(interval)
			f.replace()
		case <-slowing.C:
			f.moveSlowDisk()
		case <-ctx.Done():
			return
		}
	}
}

// pick returns a ready host with the wanted role, or any ready host if there is none. It never returns except.
func (f *fleet) pick(want role, except *host) *host {
	ready := slices.DeleteFunc(f.ready(), func(h *host) bool { return h == except })
	if len(ready) == 0 {
		f.world.fail(errors.New("no new node has got a lease, and the others are gone"))
		return nil
	}
	f.random.Shuffle(len(ready), func(i, k int) { ready[i], ready[k] = ready[k], ready[i] })
	if want == anyRole {
		return ready[0]
	}
	return ready[max(0, slices.IndexFunc(ready, func(h *host) bool { return roleOf(h) == want }))]
}

// ready returns the staying hosts that have had their first lease.
func (f *fleet) ready() (all []*host) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range f.staying {
		select {
		case <-seatOf(f.world.hosts[name]).Ready():
			all = append(all, f.world.hosts[name])
		default:
		}
	}
	return all
}

// seatOf returns the council's member on a running host.
func seatOf(h *host) *raftSeat { return h.running().seat.(*raftSeat) }

// roleOf returns the role of a running host, in its own view.
func roleOf(h *host) role {
	switch s := seatOf(h).Status(); {
	case s.Leader == h.Name:
		return leaderRole
	case slices.Contains(s.Voters, h.Name):
		return voterRole
	}
	return anyRole
}

// record counts and logs a fault that is about to strike a host.
func (f *fleet) record(what string, h *host, isOrderly bool) {
	r := roleOf(h)
	f.world.countTrouble(fmt.Sprintf("%s %s", what, r))
	f.world.logEvent(fmt.Sprintf("%s %s %s; the voters are %v", what, r, h.Name, seatOf(h).Status().Voters))
	if !isOrderly {
		f.leaseWaits++
		if r == leaderRole {
			f.leaseWaits++
		}
	}
}

// moveSlowDisk makes another host's disk the slow one.
func (f *fleet) moveSlowDisk() {
	h := f.pick(targets[f.slowed%len(targets)], f.slow)
	if h == nil {
		return
	}
	f.slowed++
	f.record("slow", h, false)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.slow != nil {
		f.slow.Disk.DelaySyncs(0)
	}
	f.slow = h
	h.Disk.DelaySyncs(slowSync)
}

// describe reports whether a host has not begun to leave, and whether its disk is the slow one.
func (f *fleet) describe(h *host) (stays, isSlow bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.staying, h.Name), h == f.slow
}

// replace starts the departure of one machine and the arrival of another.
func (f *fleet) replace() {
	w, how := f.world, departures[f.replaced%len(departures)]
	old := f.pick(targets[f.replaced%len(targets)], nil)
	if old == nil {
		return
	}
	next, delay := w.hosts[f.spares[f.replaced]], time.Duration(f.random.Int64N(int64(arrivalLimit)))
	f.replaced++
	f.record(how.name, old, how.isOrderly)
	f.mu.Lock()
	f.staying = without(f.staying, old)
	f.mu.Unlock()
	if old == f.slow {
		f.moveSlowDisk()
	}
	f.change(old, func() error { return errors.Join(how.leave(f, old), old.lose()) })
	f.change(next, func() error {
		time.Sleep(delay)
		return f.arrive(next)
	})
}

// change runs a departure or an arrival in the background.
func (f *fleet) change(h *host, do func() error) {
	f.world.striking.Go(func() {
		h.struck.Lock()
		defer h.struck.Unlock()
		if err := do(); err != nil {
			f.world.fail(fmt.Errorf("replace a machine: %s: %w", h.Name, err))
		}
	})
}

func (f *fleet) arrive(h *host) error {
	if err := h.start(); err != nil {
		return err
	}
	f.world.logEvent(h.Name + " arrives")
	f.mu.Lock()
	defer f.mu.Unlock()
	f.staying = append(f.staying, h.Name)
	f.world.setMembers(append(slices.Clone(f.world.members()), h.Name))
	return nil
}

// unlist takes a host off the ring.
func (f *fleet) unlist(h *host) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.world.setMembers(without(f.world.members(), h))
}

func without(names []string, h *host) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == h.Name })
}

// vanish lets a host stop responding without closing its connections.
func (f *fleet) vanish(h *host) error {
	f.council.FailAfter(h.Machine, gossipDelay)
	err := h.Gate.Stop()
	time.Sleep(gossipDelay)
	f.unlist(h)
	time.Sleep(silentFor - gossipDelay)
	h.Halt() // breaks the connections, so that the waiting messages are lost
	return errors.Join(err, h.Gate.Resume(), h.end())
}

// kill ends a host's process, so that its connections break at once.
func (f *fleet) kill(h *host) error {
	f.council.FailAfter(h.Machine, gossipDelay)
	err := h.end()
	time.Sleep(gossipDelay)
	f.unlist(h)
	return err
}

// drain lets a host pass on its vote, release its lease and stop.
func (f *fleet) drain(h *host) error {
	defer f.unlist(h) // clients keep reading through the host, so a lease that survived would cause a violation
	f.council.Drain(h.Machine)
	ctx, cancel := context.WithTimeout(context.Background(), drainLimit)
	defer cancel()
	if seatOf(h).Leave(ctx) != nil {
		f.world.countTrouble("vote not passed on")
	}
	return h.shutDown()
}
