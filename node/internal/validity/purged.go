package validity

import (
	"context"
	"fmt"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
	"rookery/store"
)

// IsLeased reports whether stored objects of the key's bucket may be served without asking S3, because this node holds
// a lease or the bucket needs none. Call it after the read has arrived and before checking the purge marks. In this
// order, the read sees every purge that completed before the read began.
func (v *Rules) IsLeased(key object.Key) bool { return v.IsLeasedAt(v.Now(), key) }

// IsLeasedAt is like IsLeased for callers that already have the time. They must have read the clock after the read
// arrived.
func (v *Rules) IsLeasedAt(now time.Time, key object.Key) bool {
	return v.Purges.Leased(now) || v.Bucket(key).StaleWithoutLease
}

// PurgeIndex returns this node's position in the purge log.
func (v *Rules) PurgeIndex() object.PurgeIndex { return v.Purges.Note() }

// CheckKey checks a cache entry without tags, such as a cached 404, against the purges that are later than the purge
// index since.
func (v *Rules) CheckKey(key object.Key, since object.PurgeIndex) purge.Validity {
	return v.Purges.Judge(key, nil, since)
}

// CheckPurgesFrom is like CheckPurges, but uses the given purge index instead of the info's.
func (v *Rules) CheckPurgesFrom(key object.Key, info *object.Info, since object.PurgeIndex) purge.Validity {
	return v.Purges.Judge(key, v.tags(key, info), since)
}

// CheckPurges checks an info against the purges that this node has applied.
func (v *Rules) CheckPurges(key object.Key, info *object.Info) purge.Validity {
	return v.Purges.Judge(key, v.tags(key, info), info.Note)
}

// CheckPurgesSince is like CheckPurges, but accepts an info whose purge index has reached arrival, which is this node's
// purge index when the reader arrived. If later purges counted too, a steady stream of purges would restart the read
// again and again.
func (v *Rules) CheckPurgesSince(key object.Key, info *object.Info, arrival object.PurgeIndex) purge.Validity {
	if info.Note.Council == arrival.Council && info.Note.Applied >= arrival.Applied {
		return purge.Alive
	}
	return v.CheckPurges(key, info)
}

// IsAlive reports whether no purge covers an object in the hot set. Hits are frequent, so IsAlive caches a positive
// result in the object until this node's purge index changes.
func (v *Rules) IsAlive(key object.Key, hot *store.HotObject) bool {
	known := v.Purges.Known()
	if hot.Alive.Load() == known {
		return true
	}
	if v.CheckPurges(key, &hot.Info) != purge.Alive {
		return false
	}
	hot.Alive.Store(known)
	return true
}

// PurgeMark returns the mark of the newest purge that this node has applied and that covers the object. Stored bytes
// whose purge index is lower than the mark must not be served. If info is nil, purges by tag are ignored.
func (v *Rules) PurgeMark(key object.Key, info *object.Info) object.PurgeIndex {
	if info == nil {
		return v.Purges.Floor(key, nil)
	}
	return v.Purges.Floor(key, v.tags(key, info))
}

// tags returns an iterator over an object's tags. If the object has no tags, as most objects do, it returns nil to save
// an allocation.
func (v *Rules) tags(key object.Key, info *object.Info) purge.Tags {
	headers := v.Bucket(key).TagHeaders
	for range info.Tags(headers) {
		return info.Tags(headers)
	}
	return nil
}

// AwaitPurge waits up to timing.PurgeWait until this node has applied the purge at mark, which another node's request
// requires.
func (v *Rules) AwaitPurge(ctx context.Context, mark object.PurgeIndex) error {
	if mark.Applied == 0 {
		return nil
	}
	if now := v.PurgeIndex(); now.Council == mark.Council && now.Applied >= mark.Applied {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.PurgeWait)
	defer cancel()
	if err := v.Purges.Await(ctx, mark); err != nil {
		return fmt.Errorf("wait for purge %d: %w: %w", mark.Applied, err, object.ErrUnreachable)
	}
	return nil
}

// IsUnpurged reports whether no purge covers the info or the bytes of a hit.
func (v *Rules) IsUnpurged(key object.Key, o *store.Hit) bool {
	return v.CheckPurges(key, &o.Info) == purge.Alive && !purge.DeadUnder(o.Note, v.PurgeMark(key, &o.Info))
}

// IsTrusted reports whether the info of a tier's record may be treated as if this cluster had cached it. An untrusted
// info is stored only after S3 has confirmed it. If S3 has another version instead, the node does not purge the old
// version as it usually would, because a purge could not invalidate the untrusted info.
func (v *Rules) IsTrusted(key object.Key, info *object.Info) bool {
	return !IsSuspect(info) && v.CheckPurges(key, info) < purge.Suspect
}

// IsLater reports whether purgeIndex was certainly read after other. If their councils differ, only an index of the
// current council counts as later.
func (v *Rules) IsLater(purgeIndex, other object.PurgeIndex) bool {
	if purgeIndex.Council != other.Council {
		return purgeIndex.Council == v.PurgeIndex().Council
	}
	return purgeIndex.Applied > other.Applied
}

// ReaderMark returns the purge mark against which a reader with this info checks stored bytes. The mark is capped at
// the info's purge index, because a later purge would invalidate the info itself, and the info is checked separately.
func (v *Rules) ReaderMark(key object.Key, info *object.Info) object.PurgeIndex {
	return purge.Lower(v.PurgeMark(key, info), info.Note)
}
