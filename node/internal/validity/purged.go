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

// IsLeased reports whether stored objects of the key's bucket may be served without asking S3. Call it after the read
// has arrived and before checking the purge marks. In this order, the read sees every purge that was complete before it
// began.
func (v *Rules) IsLeased(key object.Key) bool { return v.IsLeasedAt(v.Now(), key) }

// IsLeasedAt is like IsLeased for callers that already have the time. They must have read the clock after the read
// arrived.
func (v *Rules) IsLeasedAt(now time.Time, key object.Key) bool {
	return v.Purges.Leased(now) || v.Bucket(key).StaleWithoutLease
}

// PurgeIndex returns this node's position in the purge log.
func (v *Rules) PurgeIndex() object.PurgeIndex { return v.Purges.Note() }

// CheckKey checks an entry without tags, such as a cached 404, against the purges after the purge index since.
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

// CheckPurgesSince is like CheckPurges, but ignores purges after the reader arrived. arrival is this node's
// purge index at that time. Otherwise a steady stream of purges would restart the read again and again.
func (v *Rules) CheckPurgesSince(key object.Key, info *object.Info, arrival object.PurgeIndex) purge.Validity {
	if info.Note.Council == arrival.Council && info.Note.Applied >= arrival.Applied {
		return purge.Alive
	}
	return v.CheckPurges(key, info)
}

// IsAlive reports whether an object in the hot set is free of purges. Hits are frequent, so it caches a positive result
// in the object until the purge index changes.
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

// PurgeMark returns the mark of the newest purge that this node has applied and that covers the object. Bytes
// with a lower purge index are dead. If info is nil, purges by tag are ignored.
func (v *Rules) PurgeMark(key object.Key, info *object.Info) object.PurgeIndex {
	if info == nil {
		return v.Purges.Floor(key, nil)
	}
	return v.Purges.Floor(key, v.tags(key, info))
}

// tags returns an object's tags, or nil if it has none. That saves an allocation for most objects.
func (v *Rules) tags(key object.Key, info *object.Info) purge.Tags {
	headers := v.Bucket(key).TagHeaders
	for range info.Tags(headers) {
		return info.Tags(headers)
	}
	return nil
}

// AwaitPurge waits until this node has applied the purge that a request names.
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

// IsUnpurged reports whether both the info and the bytes of a hit are free of purges.
func (v *Rules) IsUnpurged(key object.Key, o *store.Hit) bool {
	return v.CheckPurges(key, &o.Info) == purge.Alive && !purge.DeadUnder(o.Note, v.PurgeMark(key, &o.Info))
}

// IsTrusted reports whether the info of a tier's record may be treated as if this cluster had cached it. An untrusted
// info is stored only after S3 has confirmed it. If S3 has another version instead, the node orders no purge, because a
// purge could not cover that info.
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

// ReaderMark returns the purge mark that a reader with this info applies to stored bytes. The mark does not exceed the
// info's purge index, because a later purge would invalidate the info itself.
func (v *Rules) ReaderMark(key object.Key, info *object.Info) object.PurgeIndex {
	return purge.Lower(v.PurgeMark(key, info), info.Note)
}
