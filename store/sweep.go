package store

import (
	"bytes"
	"slices"
	"time"
)

const (
	// sweptPerEvicted is how many index entries the sweeper examines for each evicted record. With this ratio, in the
	// steady state, a quarter of the examined entries belong to evicted records. In the index as a whole, an eighth of
	// the entries do.
	sweptPerEvicted = 4
	// sweepPage is the largest number of entries that the sweeper examines without releasing reclaimer.mu.
	sweepPage = 256
	// sweepPause is how long the sweeper's background work pauses after each page of index entries, so that requests
	// can use the processor. Even with the pause, the sweeper keeps up with 50,000 evicted records a second. It stops
	// pausing while more than sweepsOwed entries are waiting to be examined.
	sweepPause, sweepsOwed = time.Millisecond, 4 << 20
)

// sweeper deletes the index entries of evicted records. Until an entry is deleted, lookups treat it as a miss. The
// sweeper scans the index in order and deletes in batches, which costs a tenth as much as one lookup and one commit per
// record. Only the reclaimer calls the sweeper, and it holds reclaimer.mu during the calls.
type sweeper struct {
	db       *database
	segments *segments

	owed int    // how many entries are still to be examined
	next []byte // the index key at which the sweep continues; nil means the start of the index
	// passes counts how often the sweep has reached the end of the index since the last eviction. After two passes, no
	// entry of an evicted record is left.
	passes int
}

// owe tells the sweeper how many records were just evicted. The sweeper will examine sweptPerEvicted more index entries
// for each of them.
func (s *sweeper) owe(records int) { s.owed, s.passes = s.owed+sweptPerEvicted*records, 0 }

// pause returns how long to wait before the next page.
func (s *sweeper) pause() time.Duration {
	if s.owed > sweepsOwed {
		return 0
	}
	return sweepPause
}

// sweepSome examines up to sweepPage index entries, and deletes those of evicted records. It returns false if there was
// no work to do.
func (s *sweeper) sweepSome() bool {
	ix := s.db.usable()
	if s.owed <= 0 || s.passes == 2 || ix == nil {
		s.owed = min(s.owed, 0)
		return false
	}
	dead, err := s.findDead(ix)
	for len(dead) > 0 && err == nil {
		n := 1
		for n < len(dead) && s.db.stripe(dead[n]) == s.db.stripe(dead[0]) {
			n++
		}
		dead, err = dead[n:], s.delete(ix, dead[:n])
	}
	// After an error, give up the remaining work. The index logs its own failure, and the scrubber will delete the
	// entries that are left.
	if err != nil {
		s.owed = 0
	}
	return true
}

// findDead reads the next page of index entries, and returns the keys of the entries whose segments no longer exist.
func (s *sweeper) findDead(ix *index) (dead [][]byte, err error) {
	s.next, err = ix.scan(s.next, sweepPage, func(e indexEntry) {
		if s.owed--; s.isDead(e.value) {
			dead = append(dead, bytes.Clone(e.key))
		}
	})
	if s.next == nil {
		s.passes++
	}
	return dead, err
}

func (s *sweeper) isDead(value []byte) bool {
	at, err := parseLocation(value)
	return err != nil || !s.segments.has(at.segment)
}

// delete deletes the index entries with the given keys. It first checks each entry again, and deletes it only if it is
// still malformed or still points to an evicted segment. The keys must be sorted, and must all have the same lock (see
// database.stripe).
func (s *sweeper) delete(ix *index, keys [][]byte) error {
	mu := s.db.stripe(keys[0])
	mu.Lock()
	defer mu.Unlock()
	err := ix.use(func(db engine) error {
		it, err := db.newIterator(nil, nil)
		if err != nil {
			return err
		}
		keys = slices.DeleteFunc(keys, func(key []byte) bool {
			return !it.SeekGE(key) || !bytes.Equal(it.Key(), key) || !s.isDead(it.Value())
		})
		return it.Close()
	})
	if err != nil || len(keys) == 0 {
		return err
	}
	return ix.delete(keys...)
}
