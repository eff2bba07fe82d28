package writes

import (
	"context"
	"maps"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

const (
	// claimLingers is how long a claim outlasts the last write, so that steady writes need no further one.
	claimLingers = 10 * time.Second
	// renewClaimAfter is when a claim is made again. That brings it to nodes that were upgraded meanwhile. A write
	// relies on a claim for twice as long, which is far less than the time after which a leader drops it.
	renewClaimAfter = time.Minute
	// maxClaims limits the claims on single buckets, because clients choose the names under the entry "*".
	maxClaims = 64
	// tendWait limits the wait for the council in the background, and when the node stops.
	tendWait = 2 * time.Second
)

// Register stores a node's claims in the council, as council.Register describes.
type Register interface {
	Claim(ctx context.Context, bucket string) error
	Claims() map[string]uint64
	DropClaims(ctx context.Context, claims map[string]uint64) error
	Settle(ctx context.Context) error
	PurgeWritten(
		ctx context.Context, buckets []string, orders []purge.Order, wait time.Duration,
	) (reports []*council.Report, isCovered bool, err error)
}

// claims keeps a claim on each bucket whose readers rely on an unfinished entry of the journal. The journal is lost
// with its machine, and the claims then tell the leader which buckets S3 must confirm. Safe for concurrent use.
type claims struct {
	register Register
	state    *purge.State
	now      func() time.Time

	mu       sync.Mutex
	byBucket map[string]*claim
}

type claim struct {
	entries  int       // unfinished ones
	finished time.Time // of the last entry
	made     time.Time // zero until the council has the claim
	council  [16]byte
}

// retain counts an entry for its buckets, until release. Beyond maxClaims it replaces a bucket by object.Every.
func (c *claims) retain(buckets []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, bucket := range buckets {
		if c.byBucket[bucket] == nil && len(c.byBucket) >= maxClaims {
			bucket, buckets[i] = object.Every, object.Every
		}
		if c.byBucket[bucket] == nil {
			c.byBucket[bucket] = new(claim)
		}
		c.byBucket[bucket].entries++
	}
}

func (c *claims) release(buckets []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, bucket := range buckets {
		c.byBucket[bucket].entries--
		c.byBucket[bucket].finished = c.now()
	}
}

// ensure returns nil once the council has a claim on each of the retained buckets that is younger than maxAge.
func (c *claims) ensure(ctx context.Context, buckets []string, maxAge time.Duration) error {
	for _, bucket := range buckets {
		now, council := c.now(), c.state.PurgeIndex().Council
		c.mu.Lock()
		own := c.byBucket[bucket]
		isValid := own.council == council && now.Sub(own.made) < maxAge
		c.mu.Unlock()
		if isValid {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, purgeWait)
		err := c.register.Claim(bounded, bucket)
		cancel()
		if err != nil {
			return err
		}
		c.mu.Lock()
		own.made, own.council = now, council
		c.mu.Unlock()
	}
	return nil
}

// tend drops the claims that have had no entry for the time idle, and renews the others. The entries of the former
// process must have been retained. Only one goroutine at a time may call it.
func (c *claims) tend(ctx context.Context, idle time.Duration) error {
	// The numbers are read first. A write that finds its claim removed below makes one with a higher number.
	unused := c.register.Claims()
	var used []string
	c.mu.Lock()
	maps.DeleteFunc(c.byBucket, func(_ string, own *claim) bool {
		return own.entries == 0 && c.now().Sub(own.finished) >= idle
	})
	for bucket := range c.byBucket {
		used = append(used, bucket)
		delete(unused, bucket)
	}
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, tendWait)
	defer cancel()
	if err := c.ensure(ctx, used, renewClaimAfter); err != nil || len(unused) == 0 {
		return err
	}
	return c.register.DropClaims(ctx, unused)
}
