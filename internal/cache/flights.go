package cache

import (
	"context"
	"errors"
	"fmt"

	"github.com/golang/groupcache/singleflight"
)

// Flights lets concurrent callers with the same key share one call of a function. The zero value
// is ready, and is safe for concurrent use.
type Flights[K ~string, V any] struct{ group singleflight.Group }

// ErrPanicked is wrapped by the error that the callers get if their shared function panics.
var ErrPanicked = errors.New("the shared function panicked")

// Do returns the result of f, or of the function that is already running for key. A caller
// returns ctx's error as soon as ctx ends. f continues then, because others may be waiting for it:
// its context has the values of the first caller's, but never ends. So f must limit its own time.
func (g *Flights[K, V]) Do(ctx context.Context, key K, f func(context.Context) (V, error)) (V, error) {
	type result struct {
		value any
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := g.group.Do(string(key), func() (_ any, err error) {
			// After a panic the library would never release the key.
			defer func() {
				if cause := recover(); cause != nil {
					err = fmt.Errorf("%w: %v", ErrPanicked, cause)
				}
			}()
			return f(context.WithoutCancel(ctx))
		})
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return as[V](r.value), r.err
	case <-ctx.Done():
		var none V
		return none, ctx.Err()
	}
}
