package entries

import (
	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// FailPrecaution records that S3 has not confirmed a usable info in time.
func (e *Cache) FailPrecaution(key object.Key) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unconfirmed.Add(key.Hash(), e.Now())
}

// SkipsPrecaution reports whether a request is a range that the cache serves at once, because a precaution for its key
// has just failed. Otherwise each of a player's ranges would wait for an S3 that hangs.
func (e *Cache) SkipsPrecaution(req *object.ReadRequest) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	failed, ok := e.unconfirmed.Get(req.Key.Hash())
	return ok && req.Range.Kind != object.Whole && e.Now().Sub(failed) < timing.PrecautionPause
}
