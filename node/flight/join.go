package flight

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/retry"
)

// missing describes the bytes [from, to) of one version that a reader needs and that are not stored.
type missing struct {
	target
	ctx      context.Context // the reader's context
	s3       *S3
	info     *object.Info       // the object's info; set only on the node that owns the key
	kind     object.RequestKind // the priority of the requests
	reader   *object.Priority   // Part.Priority, for a GET that only this reader waits for
	from, to int64
	// refetch is true if the first byte is stored but cannot be read, and so must be fetched again.
	refetch bool
	// sequential is true if the reader reads one range after the other.
	sequential bool
	// exact limits the fetch to the blocks that the reader needs; see Part.Exact.
	exact bool
	// readAhead is true for a prefetch: no reader has asked for the bytes yet.
	readAhead bool
	// mayLeaveEarly is as in Part, and holds says that a new fetch is a held one (see hold.go).
	mayLeaveEarly, holds bool
	// stored holds the stored blocks of the chunk in which the missing bytes begin. The method plan sets it.
	stored blockSet
	// stall records how long the reader has waited without progress. If the reader's last fetch has reached
	// Retry.StallLimit, a new fetch starts with this waiting time instead of zero.
	stall retry.Stall
	// awaited is the chunk fetch that the reader's info fetch started, or nil; see Part.CallRun.
	awaited *ChunkFetch
}

func (m *missing) version() versionKey { return versionKey{m.key.Hash(), m.pin.Version} }

// entry says whether a reader has started a fetch, joined one, or done neither.
type entry uint8

const (
	// noFetch: the reader has neither started nor joined a fetch. When Table.join returns noFetch, the bytes have
	// arrived since the reader checked, and are now in the store or in memory.
	noFetch entry = iota
	// startedFetch: the fetch was started for this reader.
	startedFetch
	// joinedFetch: another reader started the fetch.
	joinedFetch
)

// join adds the reader to the fetch that covers the byte at m.from. If no fetch covers that byte, join starts a fetch
// (see plan). The reader calls Leave when it needs nothing more from the fetch. If the return value how is noFetch, f
// is nil.
func (t *Table) join(m missing) (f *ChunkFetch, how entry, err error) {
	v := m.version()
	t.mu.Lock()
	f, fetched := t.joinFetch(&m), t.isFetched(v, m.mark, m.from)
	// The new fetch must not overlap the neighbouring fetches. Read their bounds now, because these fetches may end and
	// leave the table while plan is running.
	least, most := m.fit(t.underWay(&m), 0, m.pin.Size)
	inMemory, failure := t.unstored.get(v, m.from, m.mark) != nil, m.awaited.failure(m.from)
	t.mu.Unlock()
	switch {
	case f != nil:
		return f, joinedFetch, nil
	case inMemory:
		return nil, noFetch, nil
	case !m.refetch && t.canOpen(&m.target, m.from):
		return nil, noFetch, nil
	case failure != nil:
		return nil, noFetch, failure
	case !m.pin.Strong():
		// Without a strong ETag, a version can be read by only one GET, and that GET has ended or is past these bytes.
		// Report the version as gone.
		t.node.DropInfo(m.key, m.pin.Version)
		return nil, noFetch, object.ErrGone
	}
	from, to := t.plan(&m)

	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.joinFetch(&m); f != nil { // another reader has started a fetch for the byte meanwhile
		return f, joinedFetch, nil
	}
	if !fetched && t.isFetched(v, m.mark, m.from) { // the byte has arrived meanwhile
		return nil, noFetch, nil
	}
	if err := m.awaited.failure(m.from); err != nil {
		return nil, noFetch, err
	}
	if f, err = t.startFor(&m, max(from, least), min(to, most)); err != nil {
		return nil, noFetch, err
	}
	return f, startedFetch, nil
}

// plan calls missing.plan with the bytes that this node has stored or is fetching. The caller must not hold mu.
func (t *Table) plan(m *missing) (from, to int64) {
	return m.plan(t.blocksOf(&m.target), func() spans {
		t.mu.Lock()
		defer t.mu.Unlock()
		return t.underWay(m)
	})
}

// Plan returns the bytes [from, to) that a new fetch would get for a part whose first byte is missing. The range is
// empty if a fetch in progress will deliver that byte.
func (t *Table) Plan(p Part) (from, to int64) {
	m := missing{target: target{p.Key, p.Pin, p.PurgeMark}, from: p.From, to: p.To, exact: p.Exact}
	from, to = t.plan(&m)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.findFetch(m.version(), m.mark, m.from) != nil {
		return 0, 0
	}
	return m.fit(t.underWay(&m), from, to)
}

// startFor starts a fetch for the byte at m.from. The fetch covers [from, to), trimmed so that it overlaps no other
// fetch. The caller holds mu.
func (t *Table) startFor(m *missing, from, to int64) (*ChunkFetch, error) {
	from, to = m.fit(t.underWay(m), from, to)
	ctx, span := trace.Share(t.ctx, m.ctx, "fetch chunks")
	f := newChunkFetch(t, order{
		target: m.target, ctx: ctx, span: span, version: m.version(), s3: m.s3, info: m.info,
		first: from, needed: m.from, refetch: m.refetch, readAhead: m.readAhead, holds: m.holds,
	}, to)
	f.watch.Priority.Set(m.kind)
	f.watch.Inherit(m.stall)
	return f, t.start(f)
}

// underWay returns the ranges of m's version that fetches in progress have yet to deliver. The caller holds mu.
func (t *Table) underWay(m *missing) (all spans) {
	for _, f := range t.byKey[m.key.Hash()] {
		if f.pin.Version == m.pin.Version && f.isComing(m.mark) {
			all = append(all, span{f.next, f.end})
		}
	}
	return all
}

// Await waits until no fetch of a version is in progress.
func (t *Table) Await(key object.Key, v object.Version) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for {
		f := t.find(versionKey{key.Hash(), v}, func(*ChunkFetch) bool { return true })
		if f == nil {
			return
		}
		_ = f.changed.await(context.Background(), &t.mu)
	}
}

// joinFetch adds a reader to the fetch that will soon reach the byte at m.from, and returns the fetch or nil. If a
// fetch is still far from this byte, joinFetch makes that fetch end before the byte's block, because the reader will
// start its own fetch. The caller holds mu.
func (t *Table) joinFetch(m *missing) *ChunkFetch {
	f := t.find(m.version(), func(f *ChunkFetch) bool { return f.covers(m.from, m.mark) && !f.cutBefore(m.from) })
	if f != nil {
		f.addReader()
		f.watch.Priority.Raise(m.kind)
	}
	return f
}

// joinAny adds a reader of the bytes [from, to) to a fetch that will reach some of them, so that the fetch keeps
// running while the reader is still reading earlier bytes. It returns nil if there is no such fetch.
func (t *Table) joinAny(v versionKey, mark object.PurgeIndex, from, to int64) *ChunkFetch {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.find(v, func(f *ChunkFetch) bool { return f.isComing(mark) && f.next < to && f.end > from })
	if f != nil {
		f.addReader()
	}
	return f
}

// findFetch returns the fetch that will deliver the byte at offset, however far from that byte the fetch still is. It
// returns nil if there is no such fetch. The caller holds mu.
func (t *Table) findFetch(v versionKey, mark object.PurgeIndex, offset int64) *ChunkFetch {
	return t.find(v, func(f *ChunkFetch) bool { return f.covers(offset, mark) })
}

// isFetched reports whether a fetch in progress has already passed the byte at offset. The caller holds mu.
func (t *Table) isFetched(v versionKey, mark object.PurgeIndex, offset int64) bool {
	return t.find(v, func(f *ChunkFetch) bool { return f.first <= offset && offset < f.next && !f.isDead(mark) }) != nil
}
