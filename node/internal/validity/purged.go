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

// IsLeased reports whether stored objects of the bucket may be served without asking S3. It must be called
// after the read has arrived and before the purge marks are read. Then the read misses no purge that was
// complete before it began.
func (v *Rules) IsLeased(key object.Key) bool { return v.IsLeasedAt(v.Now(), key) }

// IsLeasedAt is like IsLeased, but takes a time that the caller has read since the read arrived.
func (v *Rules) IsLeasedAt(now time.Time, key object.Key) bool {
	return v.Purges.Leased(now) || v.Bucket(key).StaleWithoutLease
}

// PurgeIndex returns this node's position in the purge log.
func (v *Rules) PurgeIndex() object.PurgeIndex { return v.Purges.Note() }

// CheckKey checks something without tags, such as a 404, against the purges since a purge index.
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

// IsAlive reports whether no purge covers an object in the hot set. It keeps the result with the
// object until the next purge, because hits are frequent.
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

// tags returns an object's tags. Most objects have none. For these it returns nil, which needs no allocation.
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

// IsUnpurged reports whether no purge covers a hit's info or its bytes.
func (v *Rules) IsUnpurged(key object.Key, o *store.Hit) bool {
	return v.CheckPurges(key, &o.Info) == purge.Alive && !purge.DeadUnder(o.Note, v.PurgeMark(key, &o.Info))
}

// IsTrusted reports whether a record's info counts as cached by this cluster. Other infos are not stored before S3
// has confirmed them, and no purge follows if S3 has another version: a purge could not cover them.
func (v *Rules) IsTrusted(key object.Key, info *object.Info) bool {
	return !IsSuspect(info) && v.CheckPurges(key, info) < purge.Suspect
}

// IsLater reports whether a purge index was certainly read after another one, which may be of an earlier council.
func (v *Rules) IsLater(purgeIndex, other object.PurgeIndex) bool {
	if purgeIndex.Council != other.Council {
		return purgeIndex.Council == v.PurgeIndex().Council
	}
	return purgeIndex.Applied > other.Applied
}

// ReaderMark returns the purge mark for the bytes of a reader that has this info. Purges after the info's purge index
// are left out: the info would be dead too.
func (v *Rules) ReaderMark(key object.Key, info *object.Info) object.PurgeIndex {
	return purge.Lower(v.PurgeMark(key, info), info.Note)
}
