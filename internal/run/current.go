package run

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/config/reliance"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
	"rookery/internal/serve"
)

// current holds the generation in use. Its methods look a value up at each call, so the callbacks that other packages
// keep follow reloads. Safe for concurrent use.
type current struct {
	generation atomic.Pointer[generation]
}

func newCurrent(first generation) *current {
	c := new(current)
	c.set(first)
	return c
}

func (c *current) get() *generation { return c.generation.Load() }

// set puts a copy of g into use, so the start can go on filling in its draft.
func (c *current) set(g generation) { c.generation.Store(&g) }

func (c *current) config() *config.Config { return c.get().cfg }

// origin returns the origin of the bucket that clients know by a name; nil if a reload has removed it.
func (c *current) origin(bucket string) *origin.Origin { return c.get().origin(bucket) }

// withOrigins returns the configuration and its origins, by bucket name.
func (c *current) withOrigins() (*config.Config, map[string]*origin.Origin) {
	g := c.get()
	return g.cfg, g.origins
}

// hasEvents reports whether the bucket that clients know by a name has events.
func (c *current) hasEvents(bucket string) bool {
	b := c.config().Bucket(bucket)
	return b != nil && b.Events
}

// isExclusive reports whether the bucket that clients know by a name has the profile exclusive.
func (c *current) isExclusive(bucket string) bool {
	b := c.config().Bucket(bucket)
	return b != nil && b.WritePolicy().IsExclusive
}

// servesWithoutLease reports whether the bucket that clients know by a name has stale_without_lease.
func (c *current) servesWithoutLease(bucket string) bool {
	b := c.config().Bucket(bucket)
	return b != nil && b.StaleWithoutLease
}

// reliesOnPurges reports whether a reader of an object could miss its write until that is purged.
func (c *current) reliesOnPurges(key object.Key) bool {
	b := c.config().Bucket(key.Bucket)
	return b == nil || reliance.OfName(b, key.Name)
}

// twins returns an object under its names in all buckets that show it.
func (c *current) twins(of object.Key) []object.Key {
	g := c.get()
	if few, ok := g.twinViews[of.Bucket]; ok {
		return few.Twins(of)
	}
	return g.views.Twins(of)
}

// prices returns the prices in use and their currency.
func (c *current) prices() (savings.Prices, string) {
	p := &c.config().Prices
	return pricesOf(p), p.Currency
}

// sharedSize returns the size of the largest objects that have one owner for all zones, with
// cluster.spread: auto. The prices may change at any time.
func (c *current) sharedSize() int64 {
	prices, _ := c.prices()
	return prices.SharedSize()
}

// operatorTokens returns the operators of the current configuration, whose own tokens are
// accepted in addition to the admin token.
func (c *current) operatorTokens() admin.Operators {
	if o := c.get().guards.Operators(); o != nil {
		return o
	}
	return nil
}

// permittedByS3 sends a client's own request to the bucket's S3.
func (c *current) permittedByS3(ctx context.Context, w *object.Write) (*object.Permission, error) {
	at := c.origin(w.Key.Bucket)
	if at == nil { // a reload has removed the bucket
		return nil, object.ErrUnknownBucket
	}
	return at.Permit(ctx, w)
}

// isOwnedBy asks S3 whether an account owns the bucket.
func (c *current) isOwnedBy(ctx context.Context, bucket, account string) (bool, error) {
	at := c.origin(bucket)
	if at == nil { // a reload has removed the bucket
		return false, object.ErrUnknownBucket
	}
	is, err := at.OwnedBy(ctx, bucket, account)
	if errors.Is(err, s3client.ErrOwnerUnknown) {
		err = fmt.Errorf("%w: %w", serve.ErrOwnerUnknown, err)
	}
	return is, err
}

// bucketsOfS3 returns a function that lists the buckets of an endpoint; nil for a single bucket.
func (c *current) bucketsOfS3(b *config.Bucket) func(context.Context) ([]string, error) {
	if b.Name != object.Every {
		return nil
	}
	return func(ctx context.Context) ([]string, error) {
		at := c.get().origins[object.Every]
		if at == nil { // a reload has removed it
			return nil, object.ErrUnknownBucket
		}
		return at.Buckets(ctx)
	}
}

// existsAtS3 returns a function that reports whether an endpoint has a bucket; nil for a single bucket.
func (c *current) existsAtS3(b *config.Bucket) func(context.Context, string) (bool, error) {
	if b.Name != object.Every {
		return nil
	}
	return func(ctx context.Context, bucket string) (bool, error) {
		at := c.get().origins[object.Every]
		if at == nil { // a reload has removed it
			return false, object.ErrUnknownBucket
		}
		return at.Exists(ctx, bucket)
	}
}

// corsOfS3 returns a function that asks S3 for its CORS fields; nil if the bucket does not use S3's rules.
func (c *current) corsOfS3(b *config.Bucket) func(context.Context, object.CORSQuery, object.Key) []object.Field {
	if !b.S3CORS {
		return nil
	}
	return func(ctx context.Context, q object.CORSQuery, key object.Key) []object.Field {
		at := c.get().origins[b.Name]
		if at == nil { // a reload has removed the bucket
			return nil
		}
		return at.CORS(ctx, q, key)
	}
}

// sizeWait is how long a write's purge waits for the size in its event.
const sizeWait = time.Second

// sizeAtS3 implements writes.Events.SizeOf. S3's responses to copies and to completed uploads have no size.
func (c *current) sizeAtS3(ctx context.Context, key object.Key, etag string) (int64, bool) {
	at := c.origin(key.Bucket)
	if at == nil {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, sizeWait)
	defer cancel()
	info, err := at.Head(ctx, key, object.Attempt{})
	if err != nil || strings.Trim(info.ETag, `"`) != etag {
		return 0, false
	}
	return info.Size, true
}
