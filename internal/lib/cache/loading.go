package cache

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"sync/atomic"
	"time"
)

// Loading is a bounded cache whose entries expire. When it is full, it keeps the entries that are
// used most often (W-TinyLFU), so it may drop a new entry at once. It is safe for concurrent use.
// Callers pass the time, so that their tests can set it.
type Loading[K comparable, V any] struct {
	slots table
	hash  func(K) uint64
}

// slot is a value of the table. It has the key, because two keys can have the same hash.
type slot[K comparable, V any] struct {
	key K
	Entry[V]
}

// Entry is a value, and the time at which it expires.
type Entry[V any] struct {
	Value V
	Until time.Time
}

// Loader fetches an entry. Its context has the values of the first caller's, but never ends,
// because others may be waiting. So a Loader must limit its own time.
type Loader[V any] func(context.Context) (Entry[V], error)

// ErrPanicked is wrapped by the error that the callers get if their Loader panics.
var ErrPanicked = errors.New("the loader panicked")

// NewLoading returns a cache for at most size entries.
func NewLoading[K comparable, V any](size int) *Loading[K, V] {
	seed := maphash.MakeSeed()
	return &Loading[K, V]{slots: newTable(size), hash: func(key K) uint64 { return maphash.Comparable(seed, key) }}
}

// Get returns the value of key, unless it has expired by now.
func (c *Loading[K, V]) Get(key K, now time.Time) (value V, ok bool) {
	found, ok := c.slots.get(c.hash(key)).(slot[K, V])
	if ok && found.key == key && now.Before(found.Until) {
		return found.Value, true
	}
	return value, false
}

// Add stores an entry in place of any other for key.
func (c *Loading[K, V]) Add(key K, entry Entry[V]) { c.slots.set(c.hash(key), slot[K, V]{key, entry}) }

// Load returns the value of key, and calls load if it is missing or has expired by now. An error is
// not cached. Concurrent callers share one load. The caller that has started it waits for its
// result; the others return their context's error as soon as it ends.
func (c *Loading[K, V]) Load(ctx context.Context, key K, now time.Time, load Loader[V]) (V, error) {
	hash := c.hash(key)
	c.slots.removeIf(hash, func(found any) bool { return !now.Before(as[slot[K, V]](found).Until) })
	var (
		loaded  any
		err     error
		isFirst atomic.Bool
	)
	fetch := func(ctx context.Context) (any, error) {
		isFirst.Store(true)
		entry, err := load.recovering(ctx)
		return slot[K, V]{key, entry}, err
	}
	done := make(chan struct{})
	go func() { // the table's own wait ignores contexts
		defer close(done)
		endless := context.WithoutCancel(ctx)
		loaded, err = c.slots.load(endless, hash, fetch)
		if found, ok := loaded.(slot[K, V]); ok && found.key != key {
			loaded, err = fetch(endless)
		}
	}()
	select {
	case <-done:
	case <-ctx.Done():
		if !isFirst.Load() {
			var none V
			return none, ctx.Err()
		}
		<-done
	}
	return as[slot[K, V]](loaded).Value, err
}

// recovering turns a panic into an error. In the goroutine of a load it would end the process.
func (load Loader[V]) recovering(ctx context.Context) (_ Entry[V], err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: %v", ErrPanicked, cause)
		}
	}()
	return load(ctx)
}

// as returns a value that a library has kept untyped. It returns the zero value for nil.
func as[V any](untyped any) V {
	value, _ := untyped.(V)
	return value
}
