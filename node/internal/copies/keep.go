package copies

import (
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/store"
)

// This file stores copies of the bytes that this node is already receiving from other nodes for its own readers. Making
// these copies needs no extra request.

// Keeper returns a function that stores copies of the bytes in the range p, or nil if these bytes must not be stored.
// Each call of the function must pass whole blocks of a single chunk. p.Info comes from the key's owner, and the
// argument asked is when the request was sent to the owner. The bytes must have been requested with the purge mark
// p.PurgeMark, and are stored with that mark as their purge index.
//
// An object that is larger than the disk space for copies is not stored. Copying it would evict bytes that this node
// owns, and part of the object would still have to be read from other nodes.
func (c *Set) Keeper(p *flight.Part, asked time.Time) func(offset int64, data []byte) error {
	isTooLarge := !c.Rings.OwnsNothing && p.Pin.Size > c.MaxBytes.Load()
	if p.Info == nil || isTooLarge || c.validity.Bucket(p.Key).Tiers.NoDisk {
		return nil
	}
	isKnown := c.Rings.KeepsAll(p.Key) // if this node keeps all objects, Set.Update has already stored the info
	return func(offset int64, data []byte) error {
		length := int64(len(data))
		switch {
		case c.entries.IsStored(p.Key, p.Pin, offset, offset+length, p.PurgeMark):
			return nil
		case !c.hasRoom(p, length):
			return errNoRoom
		case purge.DeadUnder(p.PurgeMark, c.validity.PurgeMark(p.Key, p.Info)):
			return flight.ErrPurged // purged bytes must not replace newer ones
		}
		if err := c.Store.PutBlocks(p.Key, p.Pin.Version, p.Pin.Size, offset, p.PurgeMark, data); err != nil {
			return err
		}
		if c.disk.add(c.Store.Stats(), length); !isKnown {
			isKnown = true
			c.setInfo(p.Key, p.Info, asked)
		}
		return nil
	}
}

// KeepSmall stores a whole small object from another node, if this node keeps all objects (see Rings.KeepsAll).
// KeepSmall reads the whole body before the client gets any bytes, and closes the body if there is an error.
func (c *Set) KeepSmall(req *object.ReadRequest, res *object.Result) error {
	key, info := req.Key, &res.Info
	isWhole := res.Length == info.Size && res.Length > 0 && res.Length <= store.HotMax
	if !isWhole || res.Source != object.SourcePeer || !c.Rings.KeepsAll(key) || !c.IsCopyable(req, res) {
		return nil
	}
	return c.entries.ReadForHot(key, res, func(body []byte) {
		if c.validity.CheckPurges(key, info) == purge.Dead || c.entries.HasBytes(key, info, 0, info.Size) {
			return
		}
		if err := c.Store.PutChunk(key, info.Version, info.Size, 0, info.PurgeIndex, body); err != nil {
			c.Log.Debug("cannot store an object of another node", "key", key.String(), "err", err)
		}
	})
}

func (c *Set) storedInfo(key object.Key) *object.Info {
	if info, ok := c.Store.Info(key); ok {
		return &info
	}
	return nil
}

// storeInfo implements setInfo on a node that keeps all objects, where the info goes into the store.
func (c *Set) storeInfo(key object.Key, info *object.Info, asked time.Time) {
	own := *info
	if c.entries.Listed.MayContradict(key, info, asked) {
		own.Validated = time.Time{} // marks the info as suspect, so the next read asks the owner again
	}
	if c.entries.PutInfo(key, &own) && c.entries.Listed.MayContradict(key, info, asked) {
		c.entries.MarkSuspect(key, info.Version) // a contradicting listing has arrived since the first check
	}
}
