package flight

import (
	"time"

	"rookery/internal/lib/machine"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// This file defines the states of a chunk fetch and all transitions. Only the fetch's goroutine changes the state.

// state is what a chunk fetch is doing.
type state uint8

const (
	// starting: the fetch is in the table, so readers can join it. It has not asked any source.
	starting state = iota
	// asking: the fetch waits for a former owner, a tier or S3 to begin a response.
	asking
	// streaming: the fetch reads chunks and stores them, and decides after each one what to do next.
	streaming
	// retrying: a request has failed. The fetch waits for its next attempt, if the rules allow one.
	retrying
	// paused: no reader needs the next chunk yet. The GET stays open.
	paused
	// idle: the pause has lasted for timing.LongPause, so other requests may take the GET's connection.
	idle
	// done: the fetch has read all its chunks, or no reader needs the remaining ones.
	done
	// failed: the fetch has ended with an error.
	failed
)

var fetchStates = machine.Diagram[state]{Name: "chunk fetch", States: []machine.State[state]{
	starting:  {Name: "starting", Next: []state{asking, streaming, done}},
	asking:    {Name: "asking", Next: []state{streaming, retrying}},
	streaming: {Name: "streaming", Next: []state{asking, retrying, paused, done, failed}},
	retrying:  {Name: "retrying", Next: []state{asking, failed}},
	paused:    {Name: "paused", Next: []state{streaming, idle}},
	idle:      {Name: "idle", Next: []state{streaming}},
	done:      {Name: "done"},
	failed:    {Name: "failed"},
}}

func (s state) isPaused() bool { return s == paused || s == idle }
func (s state) isOver() bool   { return s == done || s == failed }

// enter changes the state. The caller holds Table.mu.
func (f *ChunkFetch) enter(next state) { fetchStates.Move(&f.state, next, f.table.transitions) }

// ask enters the state asking, and returns the end of the range to request.
func (f *ChunkFetch) ask() (end int64) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.enter(asking)
	return f.end
}

// beginBody records that a response has begun, and wakes the readers that wait for the response. The parameter to is
// the offset at which the response's body ends. supplier is SourceOrigin for S3, SourcePeer for a former owner, or
// SourceRedis for the external cache.
func (f *ChunkFetch) beginBody(supplier object.Source, to int64, socket object.Socket, sent time.Time) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.enter(streaming)
	f.supplier, f.get.to, f.get.socket, f.get.sent = supplier, to, socket, sent
	f.isRefused = false
	if supplier != object.SourceOrigin {
		// Bytes from another cache may have left S3 before this fetch began. They are only known to be newer than the
		// purge at f.mark, so lower their purge index to f.mark.
		f.purgeIndex = purge.Lower(f.mark, f.purgeIndex)
	}
	f.changed.raise()
}

// endBody records that no response body is open. It does not change f.state; the fetch's next step does.
func (f *ChunkFetch) endBody() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.get.to, f.get.socket = 0, nil
}

// failRequest records that a request has failed.
func (f *ChunkFetch) failRequest() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.enter(retrying)
}

// pauseIfAhead pauses a fetch that is ahead of its readers. The returned channel wake is closed at the fetch's next
// change, and isExpecting is true if a future reader is expected (see expect). If the fetch is not ahead or the node is
// closing, pauseIfAhead ends the pause and returns a nil channel.
func (f *ChunkFetch) pauseIfAhead(isLong bool) (wake <-chan struct{}, isExpecting bool) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	switch {
	case f.nextAction() != awaitReader || f.table.ctx.Err() != nil:
		f.enter(streaming)
		return nil, false
	case !isLong:
		f.enter(paused)
	case f.state != idle:
		f.enter(idle)
		f.changed.raise()
	}
	return f.changed.next(), len(f.demand.expected) > 0 || f.isHeld()
}

// finish ends the fetch, removes it from the table, and wakes its readers.
func (f *ChunkFetch) finish(err error) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.err = err; err == nil {
		f.enter(done)
	} else {
		f.enter(failed)
	}
	if f.filling != nil {
		f.filling.fail(err)
		f.filling = nil
	}
	f.table.remove(f)
	f.changed.raise()
}
