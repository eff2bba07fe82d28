package s3client

import (
	"context"
	"time"
)

// maxCheckDelay is the longest time between two checks of a replica with a fault, as a multiple of the probe interval.
const maxCheckDelay = 5

// Watch checks the bucket's settings until ctx ends, and reports the results through Client.Fault and the log. It runs
// one check at the start, another whenever a response suggests a fault, and repeated checks while a fault lasts. The
// parameter every is the shortest time between two checks. slots is a semaphore that limits concurrent checks.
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

// Fault returns the replica's current fault, or nil. Most faults are detected only while Watch is running. Without
// Watch, the Client detects only that S3 refuses the node's signature.
func (c *Client) Fault() *Fault { return c.standing.current() }
