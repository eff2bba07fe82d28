package flight

import (
	"context"

	"rookery/internal/object"
)

// want is what a reader lacks of one version: the bytes [from, to).
type want struct {
	target
	ctx      context.Context // the reader's
	s3       *S3
	info     *object.Info // nil except on the key's owner
	from, to int64
	// refetch: the byte at from is stored but cannot be read.
	refetch bool
	// sequential: the reader reads one range after the other.
	sequential bool
	// callRun is Part.CallRun.
	callRun *ChunkFetch
}

func (w *want) version() versionKey { return versionKey{w.key.Hash(), w.pin.Version} }

// entry is how a reader got its place in a run.
type entry uint8

const (
	// lookAgain: the reader has no place. The bytes have arrived since the reader looked, and
	// are now in the store or in memory.
	lookAgain entry = iota
	// startedRun: the run was started for this reader.
	startedRun
	// joinedRun: another reader started the run.
	joinedRun
)

// join gives the reader a place in the run that fetches the byte at w.from. If there is none,
// it starts one (see plan). The reader calls Leave when it needs nothing more from the run.
// The run is nil with lookAgain.
func (t *Table) join(w want) (r *ChunkFetch, how entry, err error) {
	v := w.version()
	t.mu.Lock()
	r, fetched := t.joinRun(&w), t.isFetched(v, w.floor, w.from)
	least, most := t.fitBetweenRuns(&w, 0, w.pin.Size) // these runs may end before the store is read
	inMemory, failure := t.unstored.get(v, w.from, w.floor) != nil, w.callRun.failure(w.from)
	t.mu.Unlock()
	switch {
	case r != nil:
		return r, joinedRun, nil
	case inMemory:
		return nil, lookAgain, nil
	case !w.refetch && t.canOpen(&w.target, w.from):
		return nil, lookAgain, nil
	case failure != nil:
		return nil, lookAgain, failure
	case !w.pin.Strong(): // its only GET has ended, or is past these bytes
		t.node.DropInfo(w.key, w.pin.Version)
		return nil, lookAgain, object.ErrGone
	}
	from, to := t.plan(&w)

	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.joinRun(&w); r != nil { // another reader has started it meanwhile
		return r, joinedRun, nil
	}
	if !fetched && t.isFetched(v, w.floor, w.from) { // a run has fetched it meanwhile
		return nil, lookAgain, nil
	}
	if err := w.callRun.failure(w.from); err != nil {
		return nil, lookAgain, err
	}
	r = t.newRun(&w, max(from, least), min(to, most))
	r.info, r.refetch, r.readers = w.info, w.refetch, 1
	if err := t.start(w.ctx, r); err != nil {
		return nil, lookAgain, err
	}
	return r, startedRun, nil
}

// newRun returns a run for the byte at w.from. It fetches as much of [from, to) as no other run
// will. The caller holds mu.
func (t *Table) newRun(w *want, from, to int64) *ChunkFetch {
	from, to = t.fitBetweenRuns(w, from, to)
	return &ChunkFetch{target: w.target, version: w.version(), s3: w.s3, first: from, next: from, end: to, needed: w.from}
}

// Await waits until no run fetches a version.
func (t *Table) Await(key object.Key, v object.Version) {
	for {
		t.mu.Lock()
		runs := t.runs[versionKey{key.Hash(), v}]
		t.mu.Unlock()
		if len(runs) == 0 {
			return
		}
		runs[0].Wait()
	}
}

// maxLead is how many chunks a reader may be ahead of a run and still wait for it. Beyond
// that, another GET is faster.
const maxLead = 8

// joinRun gives the caller a place in the run that will fetch the byte at w.from soon, or
// returns nil. It ends a run that is still far away there, where the reader starts its own.
// The caller holds mu.
func (t *Table) joinRun(w *want) *ChunkFetch {
	for _, r := range t.runs[w.version()] {
		if !r.willFetch(w.from, w.floor) {
			continue
		}
		if object.ChunkOf(w.from)-object.ChunkOf(r.next) > maxLead && !r.singleGet {
			r.end = object.BlockStart(w.from)
			r.changed()
			continue
		}
		r.readers++
		return r
	}
	return nil
}

// joinAny gives a reader of the bytes [from, to) a place in a run that will fetch some of them,
// so that the run continues while the reader is still at earlier bytes. It returns nil if
// there is no such run.
func (t *Table) joinAny(v versionKey, floor object.PurgeIndex, from, to int64) *ChunkFetch {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.runs[v] {
		if r.isComing(floor) && r.next < to && r.end > from {
			r.readers++
			return r
		}
	}
	return nil
}

// findRun returns the run that will fetch the byte at offset, however late, or nil. The caller
// holds mu.
func (t *Table) findRun(v versionKey, floor object.PurgeIndex, offset int64) *ChunkFetch {
	for _, r := range t.runs[v] {
		if r.willFetch(offset, floor) {
			return r
		}
	}
	return nil
}

// isFetched reports whether a run in progress has already fetched the byte at offset. The
// caller holds mu.
func (t *Table) isFetched(v versionKey, floor object.PurgeIndex, offset int64) bool {
	for _, r := range t.runs[v] {
		if r.first <= offset && offset < r.next && !r.isDead(floor) {
			return true
		}
	}
	return false
}

// HasBegun reports whether a run in progress began with the first byte of a version.
func (t *Table) HasBegun(key object.Key, v object.Version) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.runs[versionKey{key.Hash(), v}] {
		if r.first == 0 {
			return true
		}
	}
	return false
}
