package cache

import (
	"context"
	"time"

	"github.com/maypok86/otter/v2"
)

// Loading is a bounded cache whose entries expire. When it is full, it keeps the entries that are
// used most often (W-TinyLFU), so it may drop a new entry at once. It is safe for concurrent use,
// and has no goroutine of its own. Callers pass the time, so that their tests can set it.
type Loading[K comparable, V any] struct{ entries *otter.Cache[K, Entry[V]] }

// Entry is a value, and the time at which it expires.
type Entry[V any] struct {
	Value V
	Until time.Time
}

// NewLoading returns a cache for at most size entries.
func NewLoading[K comparable, V any](size int) *Loading[K, V] {
	return &Loading[K, V]{otter.Must(&otter.Options[K, Entry[V]]{
		MaximumSize: size,
		Executor:    func(maintain func()) { maintain() },
		Logger:      &otter.NoopLogger{},
	})}
}

// Get returns the value of key, unless it has expired by now.
func (c *Loading[K, V]) Get(key K, now time.Time) (value V, ok bool) {
	if found, ok := c.entries.GetIfPresent(key); ok && now.Before(found.Until) {
		return found.Value, true
	}
	return value, false
}

// Add stores value under key until the given time.
func (c *Loading[K, V]) Add(key K, value V, until time.Time) {
	c.entries.Set(key, Entry[V]{value, until})
}

// Load returns the value of key, and calls load if it is missing or has expired by now. Concurrent
// callers share one call, which gets the first caller's ctx; the others wait until it returns,
// even if their own ctx ends. An error is not cached.
func (c *Loading[K, V]) Load(
	ctx context.Context, key K, now time.Time, load func(context.Context) (Entry[V], error),
) (V, error) {
	if found, ok := c.entries.GetIfPresent(key); ok {
		if now.Before(found.Until) {
			return found.Value, nil
		}
		c.removeExpired(key, now)
	}
	loader := func(ctx context.Context, _ K) (Entry[V], error) { return load(ctx) }
	loaded, err := c.entries.Get(ctx, key, otter.LoaderFunc[K, Entry[V]](loader))
	return loaded.Value, err
}

// removeExpired leaves an entry that another caller has loaded in the meantime.
func (c *Loading[K, V]) removeExpired(key K, now time.Time) {
	c.entries.ComputeIfPresent(key, func(found Entry[V]) (Entry[V], otter.ComputeOp) {
		if now.Before(found.Until) {
			return found, otter.CancelOp
		}
		return found, otter.InvalidateOp
	})
}

// Remove removes the entry of key, if there is one.
func (c *Loading[K, V]) Remove(key K) { c.entries.Invalidate(key) }

// Len returns the number of entries, those that have expired included.
func (c *Loading[K, V]) Len() int {
	c.entries.CleanUp()
	return c.entries.EstimatedSize()
}
