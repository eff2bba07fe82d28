package flight

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// This file checks, before the response to a client begins, that S3 still has a version that is only partly cached. The
// evidence is the GET for the first missing bytes, which the reader needs anyway.

// maxConfirmed limits how many gaps (ranges of missing bytes) a confirmation tries to fetch. Normally the GET for the
// first gap confirms the version. But a gap may be filled by a former owner, or by a GET that was sent long before the
// reader arrived. Neither shows that S3 still has the version, so the confirmation then tries the next gap.
const maxConfirmed = 16

// Confirm checks that S3 still has the body's version, by waiting until S3 has answered a GET for bytes that are not
// cached. It waits at most timing.PrecautionWait, and reports whether S3 was asked. The error is object.ErrGone if S3
// no longer has the version. After other errors the body is unchanged.
func (b *Body) Confirm(ctx context.Context) (asked bool, err error) {
	lacksNothing := b.end >= b.part.To && b.fetch == nil
	if lacksNothing || b.startedAtS3() {
		return b.startedAtS3(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.PrecautionWait)
	defer cancel()
	m := b.missingFrom(b.pos)
	// The response to the client has not begun, because the response waits for this GET. So give the GET the reader's
	// own priority, and not b.kind, which is the priority for a response that has begun.
	m.kind = m.reader.Kind()
	return b.table.confirm(ctx, m, b.arrived, func(f *ChunkFetch, how entry) {
		b.addFetch(f)
		joinsAnother := how == joinedFetch && f != b.fetch
		b.joined, b.confirmedBy = b.joined || joinsAnother, how
		if f.IsHeld() {
			b.confirmedBy = startedFetch // its GET or a probe confirms the whole version for this reader
		} else {
			b.window.isOpen = true
		}
	})
}

// Confirm does the same as Body.Confirm, but for a reader that will open the part later. The caller limits the wait
// through ctx. The fetch waits for that reader until Release is called with the same request ID.
func (t *Table) Confirm(ctx context.Context, p Part, requestID string) (asked bool, err error) {
	m := missing{
		target: target{p.Key, p.Pin, p.PurgeMark}, ctx: ctx, s3: p.S3, from: p.From, to: p.To,
		reader: p.Priority, mayLeaveEarly: p.MayLeaveEarly,
	}
	return t.confirm(ctx, m, t.now(), func(f *ChunkFetch, _ entry) {
		f.expect(requestID)
		f.Leave()
	})
}

// confirm joins or starts the fetch for the first missing bytes of m, and waits for S3's response. It calls the
// function keep with each fetch that it joins. keep becomes responsible for calling Leave on that fetch.
func (t *Table) confirm(
	ctx context.Context, m missing, arrived time.Time, keep func(*ChunkFetch, entry),
) (asked bool, err error) {
	for range maxConfirmed {
		if m.from = t.firstGap(ctx, &m); m.from >= m.to || ctx.Err() != nil {
			break
		}
		m.holds = m.mayLeaveEarly && m.from >= FarGap
		f, how, err := t.join(m)
		if err != nil {
			return true, err
		}
		if how == noFetch {
			m.from = object.ChunkEnd(m.from, m.to)
			continue
		}
		keep(f, how)
		certainTo, err := f.awaitEvidence(ctx, &m, arrived)
		if endsEarly := 0 < certainTo && certainTo < m.pin.Size; endsEarly && f.IsHeld() {
			certainTo, err = 0, f.probe(ctx, m.from, m.reader)
		}
		if errors.Is(err, object.ErrGone) {
			t.node.DropInfo(m.key, m.pin.Version)
		}
		if err != nil || certainTo == 0 {
			return true, err
		}
		m.from = certainTo
	}
	return false, ctx.Err()
}

// firstGap returns the offset of the first missing byte, or m.to if none is missing. Detecting purged bytes requires
// reading each chunk's header, so firstGap does that only for the first object.ExtentBytes. For later bytes it consults
// only the store's index, and so counts purged bytes as stored.
func (t *Table) firstGap(ctx context.Context, m *missing) int64 {
	at, g := m.from, m.target
	for end := at; at == end && at < m.to && ctx.Err() == nil; g.mark = (object.PurgeIndex{}) {
		end = min(at+object.ExtentBytes, m.to)
		at = t.storedEnd(&g, at, end)
	}
	return at
}

// awaitEvidence waits until it is known where the fetch gets the byte at m.from. It returns 0 if the byte comes from a
// GET that confirms that S3 still has the version. Otherwise it returns the offset up to which the fetch will deliver
// bytes even if S3 has replaced the version.
func (f *ChunkFetch) awaitEvidence(ctx context.Context, m *missing, arrived time.Time) (certainTo int64, err error) {
	t, offset, to := f.table, m.from, m.to
	t.mu.Lock()
	defer t.mu.Unlock()
	if !m.holds || !f.isHeld() {
		f.raiseWanted(offset + 1)
	}
	for !f.isDecided(offset) {
		if err := f.changed.await(ctx, &t.mu); err != nil {
			return 0, err
		}
	}
	switch {
	case f.err != nil:
		return 0, f.err
	case !f.goneAt.IsZero(), f.isRefused:
		return 0, object.ErrGone
	case f.isEvidence(to, arrived), m.holds && arrived.Sub(f.probed) < timing.RecentGet:
		return 0, nil
	case f.state.isOver() || f.get.to == 0:
		return max(f.next, offset+1), nil
	case f.get.to < f.end:
		f.endAtBody()
	}
	return f.end, nil
}

// isEvidence reports whether the fetch's last GET shows that S3 still has the version, for a reader that arrived at the
// given time and reads up to the offset to. The caller holds Table.mu.
func (f *ChunkFetch) isEvidence(to int64, arrived time.Time) bool {
	isRecent := f.end >= to && arrived.Sub(f.get.sent) < timing.RecentGet
	return f.supplier == object.SourceOrigin && (!f.get.sent.Before(arrived) || isRecent)
}

// isDecided reports whether awaitEvidence can stop waiting for the byte at offset. An open GET normally ends the wait.
// But the wait continues while a hedged (second) request for the same bytes is pending, because the hedged request may
// find that the version is gone. The caller holds Table.mu.
func (f *ChunkFetch) isDecided(offset int64) bool {
	if f.state.isOver() || f.next > offset || f.unstored || f.isRefused {
		return true
	}
	return f.get.to > 0 && f.get.unanswered.Load() == 0
}

// refuse records a 412 that may not be the store's last word. The readers that wait for evidence start again at once,
// and have the version revalidated. Otherwise the store's further request could outlast their wait, and they would
// begin a body that cannot end.
func (f *ChunkFetch) refuse() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.isRefused = true
	f.changed.raise()
}
