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

// IsLeased reports whether stored objects of the key's bucket may be served without asking S3. They may if this node
// holds a lease (a short-lived permission from the leader), or if the bucket needs no lease. Call IsLeased after the
// read has arrived, and before checking the object against purges. In this order, the read sees every purge that
// completed before the read began.
func (v *Rules) IsLeased(key object.Key) bool { return v.IsLeasedAt(v.Now(), key) }

// IsLeasedAt is like IsLeased, for callers that already have the current time. now must have been taken after the
// client's request arrived.
func (v *Rules) IsLeasedAt(now time.Time, key object.Key) bool {
	return v.Purges.Leased(now) || v.Bucket(key).StaleWithoutLease
}

// PurgeIndex returns this node's position in the purge log.
func (v *Rules) PurgeIndex() object.PurgeIndex { return v.Purges.PurgeIndex() }

// CheckKey checks whether a purge covers a cache entry that has no tags, such as a cached 404. The parameter since is
// the entry's position in the purge log, and only later purges count.
func (v *Rules) CheckKey(key object.Key, since object.PurgeIndex) purge.Validity {
	return v.Purges.Judge(key, nil, since)
}

// CheckPurgesFrom is like CheckPurges, but uses the given purge index instead of the info's.
func (v *Rules) CheckPurgesFrom(key object.Key, info *object.Info, since object.PurgeIndex) purge.Validity {
	return v.Purges.Judge(key, v.tags(key, info), since)
}

// CheckPurges checks an info against the purges that this node has applied.
func (v *Rules) CheckPurges(key object.Key, info *object.Info) purge.Validity {
	return v.Purges.Judge(key, v.tags(key, info), info.PurgeIndex)
}

// CheckPurgesInOutage is like CheckPurges, for an info that S3 has failed to revalidate. It ignores the merged marks of
// writers that have purged their writes since.
func (v *Rules) CheckPurgesInOutage(key object.Key, info *object.Info) purge.Validity {
	return v.Purges.JudgeInOutage(key, v.tags(key, info), info.PurgeIndex)
}

// CheckPurgesSince is like CheckPurges, but lets a reader ignore the purges that came after the reader arrived. arrival
// is this node's position in the purge log at that moment. An info that was fetched at or after that position is always
// accepted. If later purges counted too, a steady stream of purges would restart the read again and again.
func (v *Rules) CheckPurgesSince(key object.Key, info *object.Info, arrival object.PurgeIndex) purge.Validity {
	if info.PurgeIndex.Council == arrival.Council && info.PurgeIndex.Applied >= arrival.Applied {
		return purge.Alive
	}
	return v.CheckPurges(key, info)
}

// IsAlive reports whether an object in the hot set is still valid, which means that no purge covers it. Hits are
// frequent, so IsAlive caches a true result in the object. The cached result is used until this node's position in the
// purge log changes.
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

// PurgeMark returns the object's purge mark: the log position of the newest hard purge that covers the object, among
// the purges that this node has applied. Stored bytes whose purge index is lower than the mark must not be served. If
// info is nil, purges by tag are ignored.
func (v *Rules) PurgeMark(key object.Key, info *object.Info) object.PurgeIndex {
	if info == nil {
		return v.Purges.PurgeMark(key, nil)
	}
	return v.Purges.PurgeMark(key, v.tags(key, info))
}

// tags returns an iterator over an object's tags. Most objects have no tags, and for these objects it returns nil to
// save an allocation.
func (v *Rules) tags(key object.Key, info *object.Info) purge.Tags {
	headers := v.Bucket(key).TagHeaders
	for range info.Tags(headers) {
		return info.Tags(headers)
	}
	return nil
}

// AwaitPurge waits until this node has applied the purge log up to the position mark, but at most for timing.PurgeWait.
// It is for requests from other nodes that require this position.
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

// IsUnpurged reports whether a cache hit is still valid: no purge may cover its info or its bytes.
func (v *Rules) IsUnpurged(key object.Key, o *store.Hit) bool {
	return v.CheckPurges(key, &o.Info) == purge.Alive && !purge.DeadUnder(o.PurgeIndex, v.PurgeMark(key, &o.Info))
}

// IsTrusted reports whether an info from an external cache tier may be treated as if this cluster had cached it. An
// untrusted info is stored only after S3 has confirmed it. If S3 turns out to have another version, the node would
// usually purge the old version. For an untrusted info the node skips that purge, because a purge could not invalidate
// the info.
func (v *Rules) IsTrusted(key object.Key, info *object.Info) bool {
	return !IsSuspect(info) && v.CheckPurges(key, info) < purge.Suspect
}

// IsLater reports whether purgeIndex is certainly a later position in the purge log than the parameter other. Positions
// from different councils (the voters that keep the log) cannot be compared by number. In that case purgeIndex counts
// as later only if it is from the current council.
func (v *Rules) IsLater(purgeIndex, other object.PurgeIndex) bool {
	if purgeIndex.Council != other.Council {
		return purgeIndex.Council == v.PurgeIndex().Council
	}
	return purgeIndex.Applied > other.Applied
}

// ReaderMark returns the purge mark (see PurgeMark) for a reader that uses this info. The reader must not use stored
// bytes whose purge index is below the mark. The mark is capped at the info's own purge index. A later purge would
// invalidate the info itself, and the info is checked separately.
func (v *Rules) ReaderMark(key object.Key, info *object.Info) object.PurgeIndex {
	return purge.Lower(v.PurgeMark(key, info), info.PurgeIndex)
}
