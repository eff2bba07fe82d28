package cluster

import (
	"context"
	"math/rand/v2"
	"sync"
)

// This file has the part of the joiner that sends this node's metadata to live members.

// tellDirectly is how many nodes get a change of this node's metadata directly. They pass
// it on. In a cluster of up to four nodes these are all others.
const tellDirectly = 3

// audience is the set of nodes that get one version of this node's metadata directly. Each change starts a new
// audience, so an exchange that began before the change does not count for it. The zero value is empty. Safe for
// concurrent use.
type audience struct {
	mu       sync.Mutex
	informed map[string]bool // the addresses that have got the metadata
	senders  int             // goroutines that each look for one more node
}

// size returns how many nodes have got the metadata.
func (a *audience) size() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.informed)
}

func (a *audience) has(address string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.informed[address]
}

func (a *audience) add(address string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.informed == nil {
		a.informed = map[string]bool{}
	}
	a.informed[address] = true
}

// addSenders returns how many more senders are needed. Each of them must call removeSender when it ends.
func (a *audience) addSenders() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	needed := max(0, tellDirectly-len(a.informed)-a.senders)
	a.senders += needed
	return needed
}

func (a *audience) removeSender() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.senders--
}

// inform exchanges the state with random live nodes in the background, until tellDirectly nodes have this node's latest
// metadata or each has been tried once.
func (j *joiner) inform(ctx context.Context, present []string) {
	a := j.audience.Load()
	candidates := make(chan string, len(present))
	for _, i := range rand.Perm(len(present)) {
		candidates <- present[i]
	}
	close(candidates)
	for range a.addSenders() {
		j.work.Go(func() {
			defer a.removeSender()
			j.informOne(ctx, a, candidates)
		})
	}
}

// informOne tries candidates until one more of them has the metadata, or the metadata has changed again.
func (j *joiner) informOne(ctx context.Context, a *audience, candidates <-chan string) {
	for address := range candidates {
		if a.has(address) {
			continue
		}
		var err error
		j.pace.inform.do(ctx, func() {
			if j.audience.Load() == a {
				err = j.exchange(a, address)
			}
		})
		if err == nil {
			return
		}
		j.log.DebugContext(ctx, "cannot send this node's state to a node", "address", address, "error", err)
	}
}
