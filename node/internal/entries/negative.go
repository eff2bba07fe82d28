package entries

import (
	"net/http"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// maxNegative limits the errors in the negative cache. Each needs about 300 bytes.
const maxNegative = 10_000

// Negative keeps 404s and 403s of S3 for a short time. Where the configuration file sets stale_if_error, it also keeps
// expired 404s, which only Stale returns. Safe for concurrent use.
type Negative struct {
	now      func() time.Time
	validity *validity.Rules

	mu    sync.Mutex
	byKey cache.LRU[object.Hash, cachedError]
}

// cachedError is one entry of the negative cache.
type cachedError struct {
	key        object.Key
	err        *object.OriginError
	purgeIndex object.PurgeIndex
	at, until  time.Time
	mayBeStale bool // the error may be served in an outage
}

// Get returns the key's cached error, or nil. It sets the error's field Remembered to how much longer the error stays
// cached. Get also returns the purge index that was read before the failed request was sent to S3.
func (c *Negative) Get(key object.Key) (*object.OriginError, object.PurgeIndex) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.byKey.Get(key.Hash())
	if !ok {
		return nil, object.PurgeIndex{}
	}
	left := e.until.Sub(c.now())
	if e.key != key || left <= 0 || c.validity.Bucket(key).HasFallenBack() {
		return nil, object.PurgeIndex{}
	}
	err := *e.err
	err.Remembered, err.PurgeIndex = left, new(e.purgeIndex)
	return &err, e.purgeIndex
}

// Stale returns the 404 that a read may get while S3 is down, or nil.
func (c *Negative) Stale(key object.Key) *object.OriginError {
	c.mu.Lock()
	e, _ := c.byKey.Get(key.Hash())
	c.mu.Unlock()
	if !e.mayBeStale || e.key != key {
		return nil
	}
	// The TTL is 0 while a followed bucket has fallen back.
	ttl := min(e.until.Sub(e.at), c.validity.Freshness(key).NegativeTTL(http.StatusNotFound))
	isTooOld := c.now().Sub(e.at) >= ttl+c.staleIfError(key)
	// The lease must be checked before the purge marks are read.
	if isTooOld || !c.validity.IsLeased(key) || c.validity.Purges.JudgeInOutage(key, nil, e.purgeIndex) != purge.Alive {
		return nil
	}
	err := *e.err
	err.Remembered = timing.Expired
	return &err
}

// staleIfError returns how long a key's 404 may be served stale. That needs a TTL and a stated window.
func (c *Negative) staleIfError(key object.Key) time.Duration {
	if f := c.validity.Freshness(key); f.HasTTL() {
		return f.StatedStaleIfError()
	}
	return 0
}

// Put caches an error, which is fresh for ttl. Even an error that is not cached ends a 404 that could be served stale.
func (c *Negative) Put(key object.Key, err *object.OriginError, purgeIndex object.PurgeIndex, ttl time.Duration) {
	isOwn404 := err.Status == http.StatusNotFound && err.PurgeIndex == nil
	isListable := key.Part == 0 && key.Version == "" // otherwise no list could end the 404
	now := c.now()
	e := cachedError{
		key: key, err: err, purgeIndex: purgeIndex, at: now, until: now.Add(ttl),
		mayBeStale: isOwn404 && isListable && c.staleIfError(key) > 0,
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if ttl > 0 || e.mayBeStale {
		c.byKey.Add(key.Hash(), e)
	} else if old, _ := c.byKey.Get(key.Hash()); old.mayBeStale {
		c.byKey.Remove(key.Hash())
	}
}

// Remove drops the error of a key.
func (c *Negative) Remove(key object.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKey.Remove(key.Hash())
}

// MarkListed is for a key that a list has shown. It drops an error that was copied from another node, which it
// recognizes by its PurgeIndex. The node's own error stays for Get, but is never served stale.
func (c *Negative) MarkListed(key object.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch e, ok := c.byKey.Get(key.Hash()); {
	case ok && e.err.PurgeIndex != nil:
		c.byKey.Remove(key.Hash())
	case e.mayBeStale:
		e.mayBeStale = false
		c.byKey.Add(key.Hash(), e)
	}
}

// Clear drops all errors.
func (c *Negative) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKey.Clear()
}
