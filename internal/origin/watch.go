package origin

import (
	"context"
	"time"
)

// maxCheckDelay is the longest time between two checks of a replica with a fault, in intervals of probes.
const maxCheckDelay = 5

// Watch checks each replica in the background, for Faults and the log: at once, whenever an answer suggests a
// fault, and again while there is a fault. Call it at most once, before Close. A check holds
// an element of slots, so that a node with many buckets does not send all checks at the same time.
func (o *Origin) Watch(slots chan struct{}) {
	for _, m := range o.members {
		o.probers.Go(func() { m.client.watch(o.probing, slots, o.probeEvery) })
	}
}

func (c *Client) watch(ctx context.Context, slots chan struct{}, every time.Duration) {
	for delay := every; ; {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		found := c.check(ctx)
		<-slots
		if ctx.Err() != nil {
			return
		}
		c.standing.checked(found)
		if found.Fault == nil {
			delay = every
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return
		}
		delay = min(2*delay, maxCheckDelay*every)
		if c.standing.current() != nil {
			continue
		}
		select {
		case <-c.standing.doubts:
		case <-ctx.Done():
			return
		}
	}
}

// Faults returns the faults that the replicas have now. Without Watch, these are only refusals of the node's signature.
func (o *Origin) Faults() (all []Fault) {
	for _, m := range o.members {
		if f := m.client.standing.current(); f != nil {
			all = append(all, *f)
		}
	}
	return all
}
