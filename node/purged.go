package node

import (
	"context"
	"fmt"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
	"rookery/store"
)

// isLeased reports whether stored objects of the bucket may be served without asking S3. It must be called
// after the read has arrived and before the purge marks are read. Then the read misses no purge that was
// complete before it began.
func (v *validity) isLeased(key object.Key) bool { return v.isLeasedAt(v.now(), key) }

// isLeasedAt is like isLeased, but takes a time that the caller has read since the read arrived.
func (v *validity) isLeasedAt(now time.Time, key object.Key) bool {
	return v.purges.Leased(now) || v.bucket(key).StaleWithoutLease
}

// purgeIndex returns this node's position in the purge log.
func (v *validity) purgeIndex() object.PurgeIndex { return v.purges.Note() }

// isPurgePending reports whether an object was written through this node, and is not purged everywhere yet.
func (v *validity) isPurgePending(key object.Key) bool { return v.purges.IsPending(key) }

// checkKey checks something without tags, such as a 404, against the purges since a purge index.
func (v *validity) checkKey(key object.Key, since object.PurgeIndex) purge.Validity {
	return v.purges.Judge(key, nil, since)
}

// checkPurgesFrom is like checkPurges, but uses the given purge index instead of the info's.
func (v *validity) checkPurgesFrom(key object.Key, info *object.Info, since object.PurgeIndex) purge.Validity {
	return v.purges.Judge(key, v.tags(key, info), since)
}

// checkPurges checks an info against the purges that this node has applied.
func (v *validity) checkPurges(key object.Key, info *object.Info) purge.Validity {
	return v.purges.Judge(key, v.tags(key, info), info.Note)
}

// checkPurgesSince is like checkPurges, but ignores purges after the reader arrived. arrival is this node's
// purge index at that time. Otherwise a steady stream of purges would restart the read again and again.
func (v *validity) checkPurgesSince(key object.Key, info *object.Info, arrival object.PurgeIndex) purge.Validity {
	if info.Note.Council == arrival.Council && info.Note.Applied >= arrival.Applied {
		return purge.Alive
	}
	return v.checkPurges(key, info)
}

// isAlive reports whether no purge covers an object in the hot set. It keeps the result with the
// object until the next purge, because hits are frequent.
func (v *validity) isAlive(key object.Key, hot *store.HotObject) bool {
	known := v.purges.Known()
	if hot.Alive.Load() == known {
		return true
	}
	if v.checkPurges(key, &hot.Info) != purge.Alive {
		return false
	}
	hot.Alive.Store(known)
	return true
}

// purgeMark returns the mark of the newest purge that this node has applied and that covers the object. Bytes
// with a lower purge index are dead. If info is nil, purges by tag are ignored.
func (v *validity) purgeMark(key object.Key, info *object.Info) object.PurgeIndex {
	if info == nil {
		return v.purges.Floor(key, nil)
	}
	return v.purges.Floor(key, v.tags(key, info))
}

// tags returns an object's tags. Most objects have none. For these it returns nil, which needs no allocation.
func (v *validity) tags(key object.Key, info *object.Info) purge.Tags {
	headers := v.bucket(key).TagHeaders
	for range info.Tags(headers) {
		return info.Tags(headers)
	}
	return nil
}

// awaitPurge waits until this node has applied the purge that a request names.
func (v *validity) awaitPurge(ctx context.Context, mark object.PurgeIndex) error {
	if mark.Applied == 0 {
		return nil
	}
	if now := v.purgeIndex(); now.Council == mark.Council && now.Applied >= mark.Applied {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.PurgeWait)
	defer cancel()
	if err := v.purges.Await(ctx, mark); err != nil {
		return fmt.Errorf("wait for purge %d: %w: %w", mark.Applied, err, object.ErrUnreachable)
	}
	return nil
}

// isUnpurged reports whether no purge covers a hit's info or its bytes.
func (v *validity) isUnpurged(key object.Key, o *store.Hit) bool {
	return v.checkPurges(key, &o.Info) == purge.Alive && !purge.DeadUnder(o.Note, v.purgeMark(key, &o.Info))
}

// isTrusted reports whether a record's info counts as cached by this cluster. Other infos are not stored before S3
// has confirmed them, and no purge follows if S3 has another version: a purge could not cover them.
func (v *validity) isTrusted(key object.Key, info *object.Info) bool {
	return !isSuspect(info) && v.checkPurges(key, info) < purge.Suspect
}

// isLater reports whether a purge index was certainly read after another one, which may be of an earlier council.
func (v *validity) isLater(purgeIndex, other object.PurgeIndex) bool {
	if purgeIndex.Council != other.Council {
		return purgeIndex.Council == v.purgeIndex().Council
	}
	return purgeIndex.Applied > other.Applied
}
