package s3client

import (
	"context"
	"time"
)

// maxCheckDelay is the longest time between two checks of a replica with a fault, in intervals of probes.
const maxCheckDelay = 5

// Watch checks the bucket until ctx ends, for Fault and the log: at once, whenever an answer suggests a fault, and
// again while there is a fault. every is the shortest time between two checks. A check holds an element of slots.
func (c *Client) Watch(ctx context.Context, slots chan struct{}, every time.Duration) {
	for delay := every; ; {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		found := c.Check(ctx)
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

// Fault returns the present fault, or nil. Without Watch, only a refusal of the node's signature is one.
func (c *Client) Fault() *Fault { return c.standing.current() }
