package store

import (
	"errors"
	"fmt"

	"rookery/internal/object"
)

// infoTable stores the infos of the keys that may use the disk. Its methods return the same errors as the corresponding
// methods of Store.
type infoTable interface {
	get(key object.Key) (object.Info, bool)
	put(r *newRecord) error
	// renew calls change with the entry of an info of version v, and stores the entry if change returns true.
	renew(hash object.Hash, v object.Version, change func(*infoEntry) bool) error
	// drop deletes an info if it is of version v. The zero version matches any version.
	drop(hash object.Hash, v object.Version) error
}

// storedInfos is an infoTable that writes each change to the disk before it returns.
type storedInfos struct {
	db       *database
	reader   *reader
	inserter *inserter
}

func (s storedInfos) get(key object.Key) (object.Info, bool) { return s.reader.info(key, false) }

func (s storedInfos) put(r *newRecord) error { return s.inserter.put(r) }

func (s storedInfos) renew(hash object.Hash, v object.Version, change func(*infoEntry) bool) error {
	return s.change(hash, func(ix *index, entryKey []byte, e infoEntry) error {
		switch {
		case e.version != v || !s.reader.segments.has(e.segment):
			return ErrMiss
		case !change(&e):
			return nil
		}
		var first location
		if ix.filter.mayBeJoint(entryKey) {
			first, _ = s.reader.indexed(hash, v, 0)
		}
		return ix.renew(entryKey, &e, first)
	})
}

func (s storedInfos) drop(hash object.Hash, v object.Version) error {
	err := s.change(hash, func(ix *index, entryKey []byte, e infoEntry) error {
		if !isVersion(e.version, v) {
			return nil
		}
		return ix.drop(entryKey)
	})
	if errors.Is(err, ErrMiss) {
		return nil
	}
	return err
}

// isVersion reports whether v equals wanted. If wanted is zero, every version matches.
func isVersion(v, wanted object.Version) bool { return v == wanted || wanted == object.Version{} }

// change calls the function do with the index entry of an info, and holds the entry's lock (see database.stripe) during
// the call. change returns ErrMiss if there is no entry, or if the function returns ErrMiss. It wraps any other error
// in ErrFull.
func (s storedInfos) change(hash object.Hash, do func(*index, []byte, infoEntry) error) error {
	ix := s.db.usable()
	if ix == nil {
		return fmt.Errorf("%w: %w", ErrFull, errIndexClosed)
	}
	entryKey := infoKey(make([]byte, 0, maxEntryKey), hash)
	mu := s.db.stripe(entryKey)
	mu.Lock()
	defer mu.Unlock()
	e, ok := ix.heads.infoEntry(entryKey)
	if !ok {
		value, err := ix.get(make([]byte, 0, maxEntryBytes), entryKey)
		if err != nil && !errors.Is(err, errAbsent) {
			s.db.counts.readErrors.Inc()
			return fmt.Errorf("%w: %w", ErrFull, err)
		}
		if e, err = parseInfoEntry(value); err != nil {
			return ErrMiss
		}
	}
	err := do(ix, entryKey, e)
	if err != nil && !errors.Is(err, ErrMiss) {
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	return err
}
