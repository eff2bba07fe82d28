package store

import (
	"errors"
	"fmt"
	"time"

	"rookery/internal/object"
)

// Info returns the info of the key's current version, after verifying its checksum. The info's Validated time and purge
// index reflect the last call of Renew. Every failure is a miss.
func (s *Store) Info(key object.Key) (object.Info, bool) {
	if s.tiers.isOffDisk(key) {
		info, ok := s.hot.info(key)
		if !ok {
			s.unindex(key)
		}
		return info, ok
	}
	return s.infos.get(key)
}

// HasInfo reports whether the store may have an info for the key. The result can be true even while the method Info
// cannot read that info.
func (s *Store) HasInfo(key object.Key) bool {
	if c, ok := s.reader.queued.find(key.Hash()); ok || s.tiers.isOffDisk(key) {
		return ok && !c.isDropped
	}
	e, err := s.reader.infoEntry(key.Hash())
	if err != nil {
		return errors.Is(err, ErrFull)
	}
	return s.segments.has(e.segment)
}

// LacksInfo reports whether the key certainly has no info. It reads only memory, so it is far cheaper than Info for
// keys that are probably not stored. A result of false does not prove that the key has an info.
func (s *Store) LacksInfo(key object.Key) bool {
	ix, hash := s.db.readable(), key.Hash()
	var scratch [infoKeyBytes]byte
	// Check the write queue before the Bloom filter. An info is added to the filter before it leaves the queue, so this
	// order cannot miss an info that is being written.
	return ix != nil && !s.tiers.isOffDisk(key) && !s.reader.queued.has(hash) &&
		!ix.filter.mayHave(infoKey(scratch[:0], hash))
}

// Doubted reports whether an info that S3 last confirmed at the given time may be outdated. The result is true if the
// index has failed since that time. A failed index stores nothing until it is reopened, so a newer info may have been
// lost.
func (s *Store) Doubted(validated time.Time) bool {
	outage := s.db.outage.Load()
	return outage != 0 && validated.UnixNano() < outage
}

// PutInfo stores the key's info and replaces the previous one. The error is ErrFull or
// object.ErrInfoTooLarge.
func (s *Store) PutInfo(key object.Key, info *object.Info) error {
	r, err := newInfoRecord(key, info)
	if err != nil {
		return fmt.Errorf("store: info of %v: %w", key, err)
	}
	if s.tiers.isOffDisk(key) {
		s.unindex(key)
		return s.hot.putInfo(key, *info)
	}
	return s.infos.put(r)
}

// Renew records that S3 confirmed the info of version v at the given time. It writes only the index entry, and returns
// ErrMiss if no info of version v is stored. With Options.Background, that write may be delayed by a second.
//
// The caller must have read purgeIndex before it sent the request to S3. Renew stores purgeIndex with the info, but
// keeps the stored purge index if that one is from the same council and is newer.
func (s *Store) Renew(key object.Key, v object.Version, validated time.Time, purgeIndex object.PurgeIndex) error {
	if !s.tiers.isOffDisk(key) && !s.reader.queued.has(key.Hash()) {
		s.reader.keepHeads(key)
	}
	return s.renewInfo(key, v, func(e *infoEntry) bool {
		e.confirm(validated, purgeIndex)
		return true
	})
}

// Suspect clears the validation time of the key's info, so that the info counts as unconfirmed until the next Renew. It
// returns the same errors as Renew.
func (s *Store) Suspect(key object.Key, v object.Version) error {
	return s.renewInfo(key, v, func(e *infoEntry) bool {
		e.validated = time.Time{}
		return true
	})
}

// Extend moves the validation time of the key's info forward. Callers use it instead of Renew when their evidence is
// weaker than a response from S3 about the object itself. Extend keeps the purge index and never moves the time back.
// It does nothing if the method Suspect has cleared the time.
func (s *Store) Extend(key object.Key, v object.Version, validated time.Time) error {
	return s.renewInfo(key, v, func(e *infoEntry) bool {
		if e.validated.IsZero() || !validated.After(e.validated) {
			return false
		}
		e.validated = validated
		return true
	})
}

// renewInfo calls change with the index entry of the key's info, and stores the entry if change returns true. It
// returns the same errors as Renew.
func (s *Store) renewInfo(key object.Key, v object.Version, change func(*infoEntry) bool) error {
	if s.tiers.isOffDisk(key) {
		return s.hot.changeInfo(key, v, change)
	}
	return s.infos.renew(key.Hash(), v, change)
}

// DropInfo deletes the key's info if it is of version v, and does nothing otherwise. The zero version matches any
// version. DropInfo does not delete the version's chunks. Without the info nobody requests them, and they are evicted
// with their segments.
func (s *Store) DropInfo(key object.Key, v object.Version) error {
	if s.tiers.isOffDisk(key) {
		s.unindex(key)
		s.hot.dropInfo(key, v)
		return nil
	}
	return s.infos.drop(key.Hash(), v)
}

// unindex deletes a key's info from the disk's index. It is called for keys whose bucket may use only memory, because
// an old info may remain from a time when the bucket used the disk. The node is about to get newer information about
// the object, so the old info must not reappear if the bucket is allowed to use the disk again.
func (s *Store) unindex(key object.Key) {
	if s.db.usable() != nil && s.infos.drop(key.Hash(), object.Version{}) != nil {
		s.counts.writeErrors.Inc()
	}
}
