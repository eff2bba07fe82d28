package entries

import (
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

// maxNegative limits the errors in the negative cache. Each needs about 300 bytes.
const maxNegative = 10_000

// Negative keeps 404s and 403s of S3 for a short time. Safe for concurrent use.
type Negative struct {
	now func() time.Time

	mu    sync.Mutex
	byKey cache.LRU[object.Hash, cachedError]
}

// cachedError is one entry of the negative cache.
type cachedError struct {
	key        object.Key
	err        *object.OriginError
	purgeIndex object.PurgeIndex
	until      time.Time
}

// Get returns S3's cached error, with its remaining lifetime in Remembered, and the purge index from before
// S3 was asked. The error is nil if none is cached.
func (c *Negative) Get(key object.Key) (*object.OriginError, object.PurgeIndex) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.byKey.Get(key.Hash())
	if !ok {
		return nil, object.PurgeIndex{}
	}
	left := e.until.Sub(c.now())
	if e.key != key || left <= 0 {
		return nil, object.PurgeIndex{}
	}
	err := *e.err
	err.Remembered = left
	return &err, e.purgeIndex
}

// Put caches an error for ttl.
func (c *Negative) Put(key object.Key, err *object.OriginError, purgeIndex object.PurgeIndex, ttl time.Duration) {
	if ttl <= 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKey.Add(key.Hash(), cachedError{key, err, purgeIndex, c.now().Add(ttl)})
}

// Remove drops the error of a key.
func (c *Negative) Remove(key object.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKey.Remove(key.Hash())
}

// Clear drops all errors.
func (c *Negative) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKey.Clear()
}
