package entries

import (
	"bytes"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
	"rookery/store"
)

// ReadDiskHit answers a read of a small object, or of a short range, with one read from the disk. It handles only
// simple hits: the bytes are stored, the info is fresh, and no purge may cover the bytes or the info. In all other
// cases it returns nil, and leaves the read to owner.readCurrent.
func (e *Cache) ReadDiskHit(req *object.ReadRequest) *object.Result { return e.OpenDiskHit(req, nil) }

// OpenDiskHit is like ReadDiskHit, but may leave the bytes in their file for the kernel to send. It does so only for a
// whole object of at least one block or a short range, and only if the server that handles the request can send from
// files. If reading the file fails, the Resumer rest supplies the remaining bytes. With a nil Resumer, the bytes are
// always read into memory.
func (e *Cache) OpenDiskHit(req *object.ReadRequest, rest Resumer) *object.Result {
	if req.HeadOnly || !e.validity.IsLeased(req.Key) { // check the lease before any purges; see IsLeased
		return nil
	}
	var ttl time.Duration
	var from, to int64
	accept := func(o *store.Hit) bool {
		var err error
		from, to, err = req.Range.Resolve(o.Info.Size)
		ttl = e.validity.FreshFor(req, &o.Info, e.Now(), func() bool { return e.WasWhollyStored(req.Key, &o.Info) })
		return err == nil && from < to && ttl > 0 && e.validity.IsUnpurged(req.Key, o)
	}
	var o *store.Hit
	mayOpen, isWhole := rest != nil && req.Relayed, req.Range.Kind == object.Whole
	if !isWhole {
		o = e.Store.ReadShortRange(req.Key, req.Range, mayOpen, accept)
	}
	if o == nil {
		o = e.readSmall(req.Key, mayOpen && isWhole, accept)
	}
	if o == nil {
		return nil
	}
	res := req.NewAnswer()
	res.Info, res.Source, res.Outcome, res.TTL = o.Info, object.SourceDisk, object.Hit, ttl
	if o.File != nil {
		res.Offset, res.Length = from, to-from
		res.Body = &fileBody{key: req.Key, hit: o, rest: rest, pos: from, end: to}
	} else {
		res.SetBorrowedBytes(from, o.Body[from-o.Offset:to-o.Offset], o)
	}
	e.validity.Bucket(req.Key).Count.Result(res)
	return res
}

// readSmall reads a small object from the disk, if the callback accept returns true for the object. If mayOpen is set,
// readSmall may only open the file, and leave the bytes unread. If the object is likely to be read again, readSmall
// also passes a copy to the hot set.
func (e *Cache) readSmall(key object.Key, mayOpen bool, accept func(*store.Hit) bool) (o *store.Hit) {
	changes := e.Changes(key)
	if o = e.Store.ReadSmall(key, mayOpen, accept); o == nil {
		return nil
	}
	isForHot := e.Store.IsWorthHot(key, &o.Info) && e.Rings.Stores(key, o.Info.Size)
	// Load the bytes now if the hot set needs them, or if the object has no strong ETag. Without a strong ETag, the
	// remaining bytes could not be fetched from S3 if the file failed in the middle of the response.
	if o.File != nil && (isForHot || !o.Info.Strong()) && o.Load() != nil {
		o.Release()
		return nil
	}
	if isForHot {
		e.PutHot(key.Clone(), &o.Info, bytes.Clone(o.Body), changes)
	}
	return o
}

// SetSmallBody reads a small object from memory or from the disk, and sets the requested range as the body of res. It
// may also add the object to the hot set, or renew it there. It returns false if the object is not small or not stored.
func (e *Cache) SetSmallBody(key object.Key, f *validity.Found, res *object.Result) bool {
	info := f.Info
	if info.Size > store.HotMax {
		return false
	}
	if f.Hot != nil {
		res.Source, res.Stored = object.SourceHot, false
		res.SetBytes(res.Offset, f.Hot.Body[res.Offset:res.Offset+res.Length])
		return true
	}
	source, body := object.SourceHot, e.confirmedHotBody(key, f)
	if body == nil {
		var err error
		if body, err = e.SmallBody(key, info); err != nil {
			return false
		}
		source = object.SourceDisk
	}
	if (source == object.SourceHot || e.Store.IsWorthHot(key, info)) && e.Rings.Owns(key, 0, info.Size) {
		e.PutHot(key, info, body, f.Changes)
	}
	res.Source, res.Stored = source, false
	res.SetBytes(res.Offset, body[res.Offset:res.Offset+res.Length])
	return true
}

// confirmedHotBody returns the bytes of a version that S3 has just revalidated, if they are in the hot set and no purge
// covers them. Otherwise it returns nil.
func (e *Cache) confirmedHotBody(key object.Key, f *validity.Found) []byte {
	if f.Outcome != object.Revalidated {
		return nil
	}
	hot, ok := e.Store.Hot(key)
	if !ok || !IsSameObject(&hot.Info, f.Info) || e.validity.CheckPurges(key, &hot.Info) != purge.Alive {
		return nil
	}
	return hot.Body
}

// SmallBody reads an object of one chunk from disk. It returns an error if the object is not stored, or was
// purged.
func (e *Cache) SmallBody(key object.Key, info *object.Info) ([]byte, error) {
	chunk, err := e.Store.Chunk(key, info.Version, 0)
	if err != nil {
		return nil, err
	}
	defer chunk.Close()
	if purge.DeadUnder(chunk.PurgeIndex(), e.validity.PurgeMark(key, info)) {
		return nil, object.ErrNotHeld
	}
	body := make([]byte, info.Size)
	_, err = chunk.ReadAt(body, 0)
	return body, err
}

// NameSource changes a result's Source from SourceDisk to SourceHot if the bucket is configured not to use the disk.
// The store keeps such a bucket's data in memory, so SourceDisk would be misleading.
func (e *Cache) NameSource(key object.Key, res *object.Result) {
	if res.Source == object.SourceDisk && e.validity.Bucket(key).Tiers.NoDisk {
		res.Source = object.SourceHot
	}
}

// IsStored reports whether the bytes [from, to) of the version that pin names are all stored and still valid. mark is
// the position of the newest purge that covers the object; bytes that were fetched before that purge are invalid.
func (e *Cache) IsStored(key object.Key, pin object.Pin, from, to int64, mark object.PurgeIndex) bool {
	return e.flights.StoredEnd(key, pin, mark, from, to) == to
}

// HasBytes reports whether the bytes [from, to) of the version that info describes are all stored and still valid.
// Bytes are invalid if this node has applied a purge that covers them.
func (e *Cache) HasBytes(key object.Key, info *object.Info, from, to int64) bool {
	return e.IsStored(key, info.Pin(), from, to, e.validity.PurgeMark(key, info))
}

// IsWhollyStored reports whether this node has all bytes of an object. It always returns false for an object that is
// larger than one extent (object.ExtentBytes), because other nodes may own the further extents.
func (e *Cache) IsWhollyStored(key object.Key, info *object.Info) bool {
	return info.Size <= object.ExtentBytes && e.HasBytes(key, info, 0, info.Size)
}

// whole records that all bytes of a version were stored at some time.
type whole struct {
	key     object.Hash
	version object.Version
	at      time.Time
}

// WasWhollyStored is like IsWhollyStored, but relies on a positive result for timing.JustConfirmed. Otherwise each hit
// of a short range would look up all chunks of its object.
func (e *Cache) WasWhollyStored(key object.Key, info *object.Info) bool {
	hash, now := key.Hash(), e.Now()
	slot := &e.wholes[slotOf(hash, len(e.wholes))]
	w := slot.Load()
	if w != nil && w.key == hash && w.version == info.Version && now.Sub(w.at) < timing.JustConfirmed {
		return true
	}
	if !e.IsWhollyStored(key, info) {
		return false
	}
	slot.Store(&whole{hash, info.Version, now})
	return true
}

// HasSomeChunk reports whether a whole chunk of the object's first extent is stored.
func (e *Cache) HasSomeChunk(key object.Key, info *object.Info) bool {
	mark := e.validity.PurgeMark(key, info)
	for c := range min(object.Chunks(info.Size), object.ExtentChunks) {
		if e.flights.Has(key, info.Version, c, mark) {
			return true
		}
	}
	return false
}

// IsUsable reports whether a reader can use a stored info. The info is unusable if the current configuration forbids
// storing the object. An info without a strong ETag has a further condition if the reader needs the body (needsBytes):
// all bytes must be stored. Without a strong ETag, missing bytes cannot be fetched, because they might belong to
// another version.
func (e *Cache) IsUsable(key object.Key, info *object.Info, needsBytes bool) bool {
	if !e.validity.Lifetime(key, info).Keep {
		return false
	}
	return info.Strong() || !needsBytes || e.HasBytes(key, info, 0, info.Size)
}
