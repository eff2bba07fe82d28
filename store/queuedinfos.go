package store

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

const (
	// queuedInfoBytes limits the memory of the queued changes to infos. Above the limit, new infos and renewals wait or
	// are refused. Changes that invalidate an info are queued up to twice this limit.
	queuedInfoBytes = 2 << 20
	// changeBytes is the memory in bytes that a queued change uses, not counting its record.
	changeBytes = 256
)

// infoChange is a pending change to a key's info. If isDropped is set, the info is deleted. Otherwise entry replaces
// the info's index entry, and record, if it is not nil, replaces the info's record.
type infoChange struct {
	isDropped bool
	record    *newRecord // the new record, or nil; its key and payload are never modified
	entry     infoEntry
}

func (c *infoChange) bytes() int64 {
	if c.record == nil {
		return changeBytes
	}
	return 2*changeBytes + c.record.h.recordBytes()
}

// queuedInfo holds the latest change to a key's info until the change has been written to the disk.
type queuedInfo struct {
	infoChange
	of       *queuedInfos
	hash     object.Hash
	revision int  // incremented whenever a new change replaces the queued one
	begun    int  // the revision that is being written
	isHeld   bool // true if the change is not in the backlog, and waits for queuedInfos.release
}

// queuedInfos is an infoTable that writes in the background, through the backlog. Lookups see a change at once. Each
// key has at most one queued change, and a later change replaces the queued one, so changes cannot be reordered. If the
// index refuses a change, the change is kept until the index works again. A queuedInfos is safe for concurrent use.
//
// A change that only makes an info newer is held until the next tick of the maintenance loop, so an object that S3
// confirms for each read costs one write a second. If a crash loses such a change, the info looks older than it is.
type queuedInfos struct {
	stored  storedInfos
	backlog *backlog
	refusal func() error // returns an error while the store accepts no writes (Store.refusal)
	now     func() time.Time

	// queued counts the keys that have a queued change. written counts the changes that have been written. Both arrays
	// are indexed by the first byte of the key's hash.
	queued, written [256]atomic.Int64

	mu    sync.Mutex
	byKey map[object.Hash]*queuedInfo
	bytes int64
}

// has reports whether a key's info has a queued change. q may be nil.
func (q *queuedInfos) has(hash object.Hash) bool {
	_, ok := q.find(hash)
	return ok
}

// find returns the queued change of a key's info. q may be nil.
func (q *queuedInfos) find(hash object.Hash) (infoChange, bool) {
	if q == nil || q.queued[hash[0]].Load() == 0 {
		return infoChange{}, false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if one := q.byKey[hash]; one != nil {
		return one.infoChange, true
	}
	return infoChange{}, false
}

func (q *queuedInfos) get(key object.Key) (info object.Info, ok bool) {
	canonical, hash := appendKey(make([]byte, 0, 512), key)
	c, isQueued := q.find(hash)
	if c.isDropped {
		return object.Info{}, false
	}
	switch {
	case c.record == nil:
		info, ok = q.stored.get(key)
	case bytes.Equal(c.record.h.key, canonical):
		var err error
		info, err = object.DecodeInfo(c.record.payload)
		ok = err == nil
	}
	if isQueued && ok && info.Version == c.entry.version {
		info.Validated, info.PurgeIndex = c.entry.validated, c.entry.purgeIndex
	}
	return info, ok
}

// put queues an info. If the new info cannot be queued, put invalidates the key's previous info. If both infos have the
// same version, put only clears the previous info's validation time. Otherwise it drops the previous info.
func (q *queuedInfos) put(r *newRecord) error {
	err := q.refusal()
	if err == nil {
		err = q.awaitRoom()
	}
	if err != nil {
		q.invalidate(r.hash, func(c infoChange) {
			if c.entry.validated = (time.Time{}); c.entry.version != r.h.version {
				c = infoChange{isDropped: true}
			}
			q.setInvalid(r.hash, c)
		})
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.set(r.hash, infoChange{record: r, entry: r.info}, false)
	return nil
}

func (q *queuedInfos) renew(hash object.Hash, v object.Version, change func(*infoEntry) bool) error {
	if !q.has(hash) {
		if err := q.awaitRoom(); err != nil {
			return err
		}
	}
	return q.update(hash, func(c infoChange) error {
		if c.entry.version != v {
			return ErrMiss
		}
		if before := c.entry.validated; change(&c.entry) {
			q.set(hash, c, c.entry.validated.After(before) && q.bytes < queuedInfoBytes/2)
		}
		return nil
	})
}

func (q *queuedInfos) drop(hash object.Hash, v object.Version) error {
	q.invalidate(hash, func(c infoChange) {
		if isVersion(c.entry.version, v) {
			q.setInvalid(hash, infoChange{isDropped: true})
		}
	})
	return nil
}

// invalidate calls the function do with a key's current info, in the same way as the method update. Use it for changes
// that invalidate the info. Those changes must not be refused, so invalidate never waits for room in the queue. If the
// index cannot be read, invalidate drops the info instead of calling do.
func (q *queuedInfos) invalidate(hash object.Hash, do func(infoChange)) {
	err := q.update(hash, func(c infoChange) error {
		do(c)
		return nil
	})
	if errors.Is(err, ErrFull) {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.setInvalid(hash, infoChange{isDropped: true})
	}
}

// setInvalid queues a change that invalidates an info. If the queue has no memory left even for this change, setInvalid
// instead records an outage of the index (database.outage). After an outage all infos must be revalidated, including
// this one (see Store.Doubted). The caller holds mu.
func (q *queuedInfos) setInvalid(hash object.Hash, c infoChange) {
	if q.byKey[hash] == nil && q.bytes >= 2*queuedInfoBytes {
		q.stored.db.outage.Store(q.now().UnixNano() + 1)
		return
	}
	q.set(hash, c, false)
}

// awaitRoom returns at once while the queued changes take less than queuedInfoBytes. Otherwise it waits until those
// changes are written. If the disk cannot keep up with the writes or accepts no data, awaitRoom returns ErrFull instead
// of waiting.
func (q *queuedInfos) awaitRoom() error {
	q.mu.Lock()
	isFull := q.bytes >= queuedInfoBytes
	q.mu.Unlock()
	if !isFull {
		return nil
	}
	if giveUp := func() bool { return q.backlog.pace.isBehind() || q.refusal() != nil }; !giveUp() {
		done := make(chan struct{})
		q.backlog.add(func() { close(done) })
		if await(done, giveUp) {
			return nil
		}
	}
	return fmt.Errorf("%w: %w", ErrFull, errBehind)
}

// update calls the function do with the current state of a key's info, and holds mu during the call. The current state
// is the key's queued change or, if no change is queued, its index entry. update returns ErrMiss if there is no info,
// and ErrFull if the index cannot be read.
func (q *queuedInfos) update(hash object.Hash, do func(infoChange) error) error {
	var c infoChange
	var err error
	for lookedAt := int64(-1); ; {
		q.mu.Lock()
		one, written := q.byKey[hash], q.written[hash[0]].Load()
		if one != nil {
			c, err = one.infoChange, nil
		}
		// Stop if a change is queued, or if no change was written since this loop last read the index entry. Otherwise
		// the entry is unread or may be outdated, so read it.
		if one != nil || written == lookedAt {
			break
		}
		q.mu.Unlock()
		lookedAt = written
		c.entry, err = q.stored.reader.infoEntry(hash)
	}
	defer q.mu.Unlock()
	switch {
	case err != nil:
		return err
	case c.isDropped:
		return ErrMiss
	}
	return do(c)
}

// set queues a change. If mayHold is set, the change is held, unless it replaces one that is already in the backlog.
// The caller holds mu.
func (q *queuedInfos) set(hash object.Hash, c infoChange, mayHold bool) {
	one := q.byKey[hash]
	if one == nil {
		one = &queuedInfo{of: q, hash: hash, isHeld: true}
		q.byKey[hash], q.bytes = one, q.bytes+one.bytes()
		q.queued[hash[0]].Add(1)
	}
	q.bytes += c.bytes() - one.bytes()
	one.infoChange = c
	one.revision++
	if one.isHeld && !mayHold {
		one.schedule()
	}
}

// schedule adds the change to the backlog. Only a new record waits for a group. The caller holds queuedInfos.mu.
func (one *queuedInfo) schedule() {
	n := int64(groupBytes)
	if one.record != nil {
		n = one.record.h.recordBytes()
	}
	one.isHeld = false
	one.of.backlog.join(one, n)
}

// begin implements member. It writes a change without a record itself.
func (one *queuedInfo) begin() *newRecord {
	q := one.of
	q.mu.Lock()
	c := one.infoChange
	one.begun = one.revision
	q.mu.Unlock()
	switch {
	case c.record == nil && !c.isDropped:
		one.finish(q.stored.renew(one.hash, c.entry.version, func(e *infoEntry) bool {
			e.validated, e.purgeIndex = c.entry.validated, c.entry.purgeIndex
			return true
		}))
	case c.isDropped, q.backlog.isLate():
		one.finish(q.stored.drop(one.hash, object.Version{}))
	default:
		c.record.info = c.entry
		return c.record
	}
	return nil
}

// end implements member. If the record was not written, end deletes the key's previous info, which is now outdated.
func (one *queuedInfo) end(err error) {
	if err != nil {
		err = one.of.stored.drop(one.hash, object.Version{})
	}
	one.finish(err)
}

// finish removes the change from the queue, unless it was replaced during its write or the index has refused it.
func (one *queuedInfo) finish(err error) {
	q := one.of
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case one.revision != one.begun:
		one.schedule()
	case errors.Is(err, ErrFull):
		one.isHeld = true
	default:
		delete(q.byKey, one.hash)
		q.bytes -= one.bytes()
		q.written[one.hash[0]].Add(1)
		q.queued[one.hash[0]].Add(-1)
	}
}

// release adds the held changes to the backlog: the renewals, and the changes that the index has refused. q may be nil.
func (q *queuedInfos) release() {
	if q == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, one := range q.byKey {
		if one.isHeld {
			one.schedule()
		}
	}
}
