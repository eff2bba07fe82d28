package store

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// giveUpAfter is how long an extra disk may fail or hang before the store stops using it.
	giveUpAfter = time.Minute
	// spinUpTime is the timeout for a disk's operations while the store is opening the disk. It replaces the shorter
	// slowAfter, because a sleeping disk may have to spin up first.
	spinUpTime = 20 * time.Second
	// guardSlots limits the concurrent operations on an extra disk, and so the number of threads that the disk can
	// block.
	guardSlots = 32
)

// errExtraDisk wraps each error of an extra disk. Such an error must not stop the other disks.
var errExtraDisk = errors.New("extra disk")

// diskState is the state of an extra disk.
//
//	from      to        when
//	starting  working   its segments are open
//	working   suspect   an operation fails or is slow
//	suspect   working   a probe succeeds
//	any       givenUp   it cannot be opened, or has failed or hung for giveUpAfter; this lasts until the next start
type diskState int32

const (
	starting diskState = iota
	working
	// suspect means that the disk recently failed or was slow. The store still reads from the disk, but neither creates
	// nor evicts segments on it.
	suspect
	givenUp
)

// guard runs the operations of an extra disk, and records its faults. It is safe for concurrent use.
type guard struct {
	runner
	state atomic.Int32 // a diskState

	mu           sync.Mutex // guards the fields below, and changes of state
	fault        error      // the latest error, or the reason why the disk was given up
	faultAt      time.Time
	failingSince time.Time // when the first error after the last successful test of the disk occurred, or zero
}

func newGuard(opt *Options, d Disk) *guard {
	g := &guard{runner: runner{now: opt.Now, after: d.after, slots: make(chan struct{}, guardSlots)}}
	// An operation that has timed out has no caller left to receive its error, so only record the error.
	g.late = func(err error) { _ = g.record(err) }
	if g.after == nil {
		g.after = time.After
	}
	return g
}

func (g *guard) is(s diskState) bool { return diskState(g.state.Load()) == s }

// enter changes the state, unless the disk was given up.
func (g *guard) enter(s diskState, fault error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.is(givenUp) {
		g.state.Store(int32(s))
		g.fault, g.failingSince = fault, time.Time{}
	}
}

// lastFault returns the last error of the disk, and its time.
func (g *guard) lastFault() (time.Time, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.faultAt, g.fault
}

// guarded runs op on an extra disk with a timeout (see within). If op fails or times out, guarded marks the disk as
// suspect (see diskState), and returns the error wrapped in errExtraDisk.
func guarded[T any](g *guard, op func() (T, error)) (none T, _ error) {
	patience := slowAfter
	switch {
	case g.is(givenUp):
		return none, g.record(errSlow)
	case g.is(starting):
		// Use a longer timeout at the start, when no client waits yet and a sleeping disk may have to spin up.
		patience = spinUpTime
	}
	result, err := within(&g.runner, patience, op)
	return result, g.record(err)
}

// do calls guarded with an operation that returns only an error.
func (g *guard) do(op func() error) error {
	_, err := guarded(g, func() (struct{}, error) { return struct{}{}, op() })
	return err
}

// close runs an operation that frees a resource. Unlike the method do, it starts op even if the disk is unresponsive.
// On an unresponsive disk it does not wait for op to return.
func (g *guard) close(op func() error) {
	once := sync.OnceValue(op)
	if errors.Is(g.do(once), errSlow) {
		g.start(once)
	}
}

// record handles the result of a disk operation. If err is not nil, it puts the disk into the state suspect, and
// returns err wrapped in errExtraDisk.
func (g *guard) record(err error) error {
	if err == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.is(working) || g.is(suspect) {
		g.state.Store(int32(suspect))
		g.fault, g.faultAt = err, g.now()
		if isDefect(err) && g.failingSince.IsZero() {
			g.failingSince = g.faultAt
		}
	}
	return fmt.Errorf("%w: %w", errExtraDisk, err)
}

// isDefect reports whether an error may come from a broken disk. A busy or full disk is not broken.
func isDefect(err error) bool {
	return err != nil && !errors.Is(err, errSlow) && !isOutOfSpace(err) && !isOutOfFiles(err)
}

func isOutOfSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

func isOutOfFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// recordProbe records that a test of the disk (a probe) has succeeded, which ends the disk's period of failures. A
// probe counts even if it ended after its timeout.
func (g *guard) recordProbe() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failingSince = time.Time{}
}

// isBroken reports whether the disk has hung or failed for giveUpAfter.
func (g *guard) isBroken() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	hasDefect := !g.failingSince.IsZero() && isDefect(g.fault)
	hasFailedForLong := hasDefect && g.faultAt.Sub(g.failingSince) >= giveUpAfter
	return g.hasHungFor(giveUpAfter) || hasFailedForLong
}
