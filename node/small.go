package node

import (
	"bytes"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/store"
)

// openSmall answers a read of a small object with one read from the disk. It returns nil unless the answer is a plain
// hit: the object is stored, is fresh, and no purge may cover it. All other cases are left to openAsOwner.
func (n *Node) openSmall(ask *object.Ask) *object.Answer {
	if ask.HeadOnly || !n.isLeased(ask.Key) { // the lease is checked before the floors
		return nil
	}
	changes := n.changes.now(ask.Key)
	var ttl time.Duration
	var from, to int64
	o := n.store.ReadSmall(ask.Key, func(o *store.Small) bool {
		var err error
		from, to, err = ask.Range.Resolve(o.Info.Size)
		ttl = n.freshFor(ask, &o.Info, n.now())
		return err == nil && from < to && ttl > 0 && n.isUnpurged(ask.Key, o)
	})
	if o == nil {
		return nil
	}
	if n.store.IsWorthHot(ask.Key, &o.Info) && n.spread.owns(ask.Key, 0, o.Info.Size) {
		n.putHot(ask.Key, &o.Info, bytes.Clone(o.Body), changes)
	}
	a := ask.NewAnswer()
	a.Info, a.Source, a.Outcome, a.TTL = o.Info, object.SourceDisk, object.Hit, ttl
	a.SetBorrowedBytes(from, o.Body[from:to], o)
	n.policy(ask.Key).count.answer(a)
	return a
}

// isUnpurged reports whether no purge covers a small object's info or its bytes.
func (n *Node) isUnpurged(key object.Key, o *store.Small) bool {
	return n.verdict(key, &o.Info) == purge.Alive && !purge.DeadUnder(o.Note, n.floor(key, &o.Info))
}

// setSmallBody reads a small object from disk, answers with it, and offers it to the hot set. It
// returns false if the object is not small or not stored.
func (n *Node) setSmallBody(key object.Key, f *found, a *object.Answer) bool {
	info := f.info
	if info.Size > store.HotMax {
		return false
	}
	body, err := n.smallBody(key, info)
	if err != nil {
		return false
	}
	if n.store.IsWorthHot(key, info) && n.spread.owns(key, 0, info.Size) {
		n.putHot(key, info, body, f.changes)
	}
	a.Source, a.Stored = object.SourceDisk, false
	a.SetBytes(a.Offset, body[a.Offset:a.Offset+a.Length])
	return true
}

// smallBody reads an object of one chunk from disk. It returns an error if the object is not stored, or was
// purged.
func (n *Node) smallBody(key object.Key, info *object.Info) ([]byte, error) {
	chunk, err := n.store.Chunk(key, info.Version, 0)
	if err != nil {
		return nil, err
	}
	defer chunk.Close()
	if purge.DeadUnder(chunk.Note(), n.floor(key, info)) {
		return nil, object.ErrNotHeld
	}
	body := make([]byte, info.Size)
	_, err = chunk.ReadAt(body, 0)
	return body, err
}
