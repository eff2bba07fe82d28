package copies

import (
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
)

// This file keeps copies of popular responses that have no body: responses to HEADs, empty objects, and 404s.

// whole records evidence that a key's owner has all bytes of a version. The evidence is that the owner has answered a
// client's HEAD from its cache, although S3 had not confirmed the version recently. An owner does that only if it has
// all bytes of the version, or if the bucket never requires S3 to confirm a HEAD.
type whole struct {
	version object.Version
	asked   time.Time
}

// KeepInfo takes a result without a body from the key's owner, and caches the result's info (the object's size and
// headers) if the key is popular. The argument asked is when the request was sent to the owner.
func (c *Set) KeepInfo(req *object.ReadRequest, res *object.Result, asked time.Time) {
	key, info := req.Key, &res.Info
	if res.Source != object.SourcePeer || !c.isReusable(key, res) || !c.isPopular(req) {
		return
	}
	if c.Info(key) == nil {
		c.setInfo(key, info, asked)
	}
	c.KeepWhole(req, res, asked)
}

// KeepWhole records a result of the key's owner if it is evidence that the owner has all bytes of the version.
func (c *Set) KeepWhole(req *object.ReadRequest, res *object.Result, asked time.Time) {
	wasUnconfirmed := asked.Sub(res.Info.Validated) >= timing.JustConfirmed
	if req.Purpose == object.ToOpen && res.Outcome == object.Hit && wasUnconfirmed {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.wholes.Add(req.Key.Hash(), whole{res.Info.Version, asked})
	}
}

// isWhole reports whether all bytes of a version are cached, on this node or on the owner. If they are, S3 need not
// confirm a client's HEAD. The owner may evict bytes, so its answer (kept in Set.wholes) is trusted only for
// timing.JustConfirmed.
func (c *Set) isWhole(key object.Key, info *object.Info) bool {
	c.mu.Lock()
	w, _ := c.wholes.Get(key.Hash())
	c.mu.Unlock()
	isWholeAtOwner := w.version == info.Version && c.Now().Sub(w.asked) < timing.JustConfirmed
	if isWholeAtOwner {
		return true
	}
	return c.Rings.KeepsAll(key) && c.entries.WasWhollyStored(key, info)
}

// isPopular counts a read whose response has no body, and reports whether the response is worth keeping.
func (c *Set) isPopular(req *object.ReadRequest) bool {
	return (req.CacheControl == nil || !req.CacheControl.NoStore) && !c.validity.Bucket(req.Key).Tiers.NoMemory &&
		c.popularKeys.countSmall(req.Key.Hash(), maxHeaderBytes, c.hotBytes) >= popularFrom
}

// KeepAbsence copies a 404 that the key's owner has cached into this node's negative cache, if the key is popular. The
// copy expires together with the owner's entry. The argument asked is when the request was sent to the owner, and the
// argument before is this node's purge index from before that request.
func (c *Set) KeepAbsence(req *object.ReadRequest, err error, before object.PurgeIndex, asked time.Time) {
	key := req.Key
	absent, ok := errors.AsType[*object.OriginError](err)
	if !ok || absent.Status != http.StatusNotFound || absent.PurgeIndex == nil || key.Variant != "" || key.Part != 0 ||
		!c.isPopular(req) {
		return
	}
	c.hasAbsences.Store(true)
	left := min(absent.Remembered, c.validity.Freshness(key).NegativeTTL(absent.Status)) - c.Now().Sub(asked)
	c.entries.Negative.Put(key, absent, purge.Lower(*absent.PurgeIndex, before), left)
	// Remove the 404 again if a recent listing may have shown that the key exists. This check must follow Put. A
	// listing is first recorded in Listed and then compared with the cache, so either this check finds a concurrent
	// listing, or that comparison finds the 404.
	if c.entries.Listed.MayHave(key, asked) {
		c.entries.Negative.Remove(key)
	}
}

// Absence returns the 404 that KeepAbsence has kept, or nil if the key's owner must be asked.
func (c *Set) Absence(req *object.ReadRequest) error {
	isDemanding := req.CacheControl.Strict() || req.Purpose == object.ToRecheck || req.Suspect != object.Version{}
	// The lease must be checked before the purge marks are read.
	if !c.hasAbsences.Load() || isDemanding || !c.validity.IsLeased(req.Key) {
		return nil
	}
	absent, index := c.entries.Negative.Get(req.Key)
	if absent == nil || absent.Status != http.StatusNotFound || c.Rings.Owns(req.Key, 0, 0) ||
		c.validity.CheckKey(req.Key, index) != purge.Alive {
		return nil
	}
	return absent
}

// DropAbsence is for a key that a list has shown. It drops the 404 that KeepAbsence has kept, and keeps the node's own
// 404 from being served stale.
func (c *Set) DropAbsence(key object.Key) { c.entries.Negative.MarkListed(key) }
