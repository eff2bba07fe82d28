package flight

import (
	"context"

	"rookery/internal/object"
)

// missing is the bytes [from, to) that a reader lacks of one version.
type missing struct {
	target
	ctx      context.Context // the reader's
	s3       *S3
	info     *object.Info       // nil except on the key's owner
	kind     object.RequestKind // of the requests for the bytes
	from, to int64
	// refetch: the byte at from is stored but cannot be read.
	refetch bool
	// sequential: the reader reads one range after the other.
	sequential bool
	// exact is Part.Exact.
	exact bool
	// stall is the reader's. A new fetch continues it if the reader's last one has stalled.
	stall stall
	// awaited is Part.CallRun.
	awaited *ChunkFetch
}

func (m *missing) version() versionKey { return versionKey{m.key.Hash(), m.pin.Version} }

// entry is how a reader entered a fetch.
type entry uint8

const (
	// lookAgain: the reader entered no fetch. The bytes have arrived since the reader looked, and are now in
	// the store or in memory.
	lookAgain entry = iota
	// startedFetch: the fetch was started for this reader.
	startedFetch
	// joinedFetch: another reader started the fetch.
	joinedFetch
)

// join adds the reader to the fetch that covers the byte at m.from. If there is none, it starts one (see
// plan). The reader calls Leave when it needs nothing more from the fetch. The fetch is nil with lookAgain.
func (t *Table) join(m missing) (f *ChunkFetch, how entry, err error) {
	v := m.version()
	t.mu.Lock()
	f, fetched := t.joinFetch(&m), t.isFetched(v, m.mark, m.from)
	least, most := t.fitBetweenFetches(&m, 0, m.pin.Size) // these fetches may end before the store is read
	inMemory, failure := t.unstored.get(v, m.from, m.mark) != nil, m.awaited.failure(m.from)
	t.mu.Unlock()
	switch {
	case f != nil:
		return f, joinedFetch, nil
	case inMemory:
		return nil, lookAgain, nil
	case !m.refetch && t.canOpen(&m.target, m.from):
		return nil, lookAgain, nil
	case failure != nil:
		return nil, lookAgain, failure
	case !m.pin.Strong(): // its only GET has ended, or is past these bytes
		t.node.DropInfo(m.key, m.pin.Version)
		return nil, lookAgain, object.ErrGone
	}
	from, to := t.plan(&m)

	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.joinFetch(&m); f != nil { // another reader has started it meanwhile
		return f, joinedFetch, nil
	}
	if !fetched && t.isFetched(v, m.mark, m.from) { // it has arrived meanwhile
		return nil, lookAgain, nil
	}
	if err := m.awaited.failure(m.from); err != nil {
		return nil, lookAgain, err
	}
	f = t.newFetch(&m, max(from, least), min(to, most))
	f.info, f.refetch, f.readers = m.info, m.refetch, 1
	if err := t.start(m.ctx, f); err != nil {
		return nil, lookAgain, err
	}
	return f, startedFetch, nil
}

// newFetch returns a fetch for the byte at m.from. It covers as much of [from, to) as no other fetch does.
// The caller holds mu.
func (t *Table) newFetch(m *missing, from, to int64) *ChunkFetch {
	from, to = t.fitBetweenFetches(m, from, to)
	f := &ChunkFetch{target: m.target, version: m.version(), s3: m.s3, first: from, next: from, end: to, needed: m.from}
	f.watch.Priority.Set(m.kind)
	if m.stall.hasFailed {
		f.watch.stall = m.stall
	}
	return f
}

// Await waits until no fetch of a version is in progress.
func (t *Table) Await(key object.Key, v object.Version) {
	for {
		t.mu.Lock()
		fetches := t.fetches[versionKey{key.Hash(), v}]
		t.mu.Unlock()
		if len(fetches) == 0 {
			return
		}
		fetches[0].Wait()
	}
}

// maxLead is how many chunks a reader may be ahead of a fetch and still wait for it. Beyond that, another GET
// is faster. A paused fetch would read the bytes between only for this reader.
const maxLead, maxPausedLead = 8, 1

// joinFetch adds a reader to the fetch that will reach the byte at m.from soon, or returns nil. A fetch that
// is still far from this byte is cut short there, because the reader starts its own. The caller holds mu.
func (t *Table) joinFetch(m *missing) *ChunkFetch {
	for _, f := range t.fetches[m.version()] {
		if !f.covers(m.from, m.mark) {
			continue
		}
		if f.isFarFrom(m.from) {
			f.end = object.BlockStart(m.from)
			f.changed()
			continue
		}
		f.readers++
		f.endExpecting()
		f.watch.Priority.Raise(m.kind)
		return f
	}
	return nil
}

// isFarFrom reports whether a reader of the byte at offset should not wait for the fetch. The caller holds Table.mu.
func (f *ChunkFetch) isFarFrom(offset int64) bool {
	lead := object.ChunkOf(offset) - object.ChunkOf(f.next)
	mayStop := f.isIdle && offset >= f.runsTo() && f.end-f.next > f.table.finishBytes
	return !f.singleGet && (lead > maxLead || mayStop && lead > maxPausedLead)
}

// joinAny adds a reader of the bytes [from, to) to a fetch that will reach some of them, so that the fetch
// continues while the reader is still at earlier bytes. It returns nil if there is no such fetch.
func (t *Table) joinAny(v versionKey, mark object.PurgeIndex, from, to int64) *ChunkFetch {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range t.fetches[v] {
		if f.isComing(mark) && f.next < to && f.end > from {
			f.readers++
			f.endExpecting()
			return f
		}
	}
	return nil
}

// findFetch returns the fetch that will reach the byte at offset, however late, or nil. The caller holds mu.
func (t *Table) findFetch(v versionKey, mark object.PurgeIndex, offset int64) *ChunkFetch {
	for _, f := range t.fetches[v] {
		if f.covers(offset, mark) {
			return f
		}
	}
	return nil
}

// isFetched reports whether a fetch in progress has already passed the byte at offset. The caller holds mu.
func (t *Table) isFetched(v versionKey, mark object.PurgeIndex, offset int64) bool {
	for _, f := range t.fetches[v] {
		if f.first <= offset && offset < f.next && !f.isDead(mark) {
			return true
		}
	}
	return false
}

// HasBegun reports whether a fetch in progress began with the first byte of a version.
func (t *Table) HasBegun(key object.Key, v object.Version) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range t.fetches[versionKey{key.Hash(), v}] {
		if f.first == 0 {
			return true
		}
	}
	return false
}
