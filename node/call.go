package node

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// request is the kind of request to S3 that a reader needs.
type request uint8

const (
	// headRequest: the reader needs only the info.
	headRequest request = iota
	// getRequest: the reader needs the whole object. If a HEAD is in progress, it joins that, and
	// fetches the bytes afterwards.
	getRequest
	// getOnly: the reader needs a GET, even if a HEAD is in progress. The answer to a HEAD does
	// not identify the bytes of a version without a strong ETag.
	getOnly
)

// need is what a reader needs from a call.
type need struct {
	bucket  *bucket // whose S3 is asked; a call asks that of its first reader
	request request
	// part is the range that a GET may fetch instead of the HEAD; zero for none. See coldRange.
	part object.Range
	// complete: a partial info will not do.
	complete bool
	arrived  uint64 // requestClock when the reader arrived
	// seen is when S3 confirmed the stored info that the reader could not use; zero if none was
	// stored.
	seen time.Time
	// absentAt is the key's number of changes before the reader found no info in the store; 0 if
	// it found one or did not look.
	absentAt uint64
	// offeredBy is a leaving node that offers its info. There is no reader then, and S3 is not
	// asked.
	offeredBy string
	// afterArrival: the reader needs an answer that S3 gives after the reader arrived. This node
	// may have missed a purge, or the client demands it.
	afterArrival bool
}

// isNewer reports whether the reader needs an answer to a later request than those that were
// sent before it arrived.
func (w *need) isNewer() bool { return w.afterArrival || !w.seen.IsZero() }

// requestClock is a logical clock that counts requests to S3. It tells whether a reader arrived
// before a request was sent, which a real clock cannot tell exactly. It begins with 1.
type requestClock struct{ sent atomic.Uint64 }

func (c *requestClock) now() uint64  { return c.sent.Load() + 1 }
func (c *requestClock) tick() uint64 { return c.sent.Add(1) + 1 }

// call is one request to S3 about a key that several readers share: a HEAD, or a GET whose
// body becomes a run. Its states are:
//
//	waiting   Not sent yet, perhaps because of the previous call. All readers join. The call is
//	          changed to meet their needs too.
//	sent      Readers join unless they need a later answer. Those start the next call, which
//	          waits for this one.
//	answered  done is closed. Readers join only while the run lasts.
//	removed   The answer is in the store. The next reader that needs S3 starts a new call.
//
// callEntry lists how a reader enters a call in each state.
type call struct {
	ctx   context.Context // the node's, with fetch as the parent of new spans
	fetch *trace.Fetch
	done  chan struct{} // closed when info, run, bypass, status and err are set
	prev  *call         // the call to wait for; nil if there is none
	isGet bool          // guarded by Node.mu until the call is sent

	info   *object.Info
	err    error
	status int                // S3's answer to a revalidation, 304 or 200; 0 for other calls
	run    *flight.ChunkFetch // fetches the bytes of a GET, and has a place for the call
	bypass *flight.Get        // a GET whose bytes must not be stored; guarded by Node.mu

	// fetchesRun: the run is of a small object, and the call's goroutine fetches it.
	fetchesRun bool
	changes    uint64 // the key's number of changes when the info was stored; 0 if it was not

	// isUnstored: the info is not in the store before the run has ended, so the call is not
	// removed before that. Set before done is closed.
	isUnstored bool
	// fromFormer: the info came from a former owner and may be stale. S3 was not asked.
	fromFormer bool
	// inBackground: no reader waits for the call. The run of a small object continues
	// nevertheless. Guarded by Node.mu until the call is sent.
	inBackground bool

	// storing is held while the answer is compared with listed and stored.
	storing sync.Mutex

	// Guarded by Node.mu:

	listed *listedEntry // nil if no list has named the key since the last request was sent
	need                // of all readers that joined before the call was sent
	// sent is requestClock when S3 or a former owner was asked; 0 if the call is waiting, and 1
	// if it was answered from the store.
	sent     uint64
	note     object.PurgeIndex // taken before the last request to S3
	refs     int               // readers, and the goroutine of the call
	released bool              // refs was 0, and the call's place in the run was given back
}

// share is a reader's part in a call.
type share struct {
	*call
	joined   bool // another reader started the call
	predates bool // the call was sent before the reader arrived
}

// fetchInfo returns a call that S3, or a former owner, has answered. It joins the call in
// progress if possible. The reader releases the call when it no longer needs the call's run.
func (n *Node) fetchInfo(ctx context.Context, key object.Key, w need) (share, error) {
	if err := n.gate.Enter(); err != nil {
		return share{}, err
	}
	defer n.gate.Leave()
	w.bucket = n.from(ctx, key)
	arrival := n.purges.Note()
	for {
		c, err := n.enterCall(ctx, key, w)
		if err != nil {
			return share{}, err
		}
		if err := c.await(ctx); err != nil {
			n.release(c.call)
			return share{}, err
		}
		switch {
		case errors.Is(c.err, errNoOffer):
		case n.isOldAbsence(key, c), c.joined && n.isOlderThanList(c.call, w.arrived):
			w.afterArrival = true
		case c.err != nil:
			n.release(c.call)
			return share{}, c.err
		case w.complete && c.info.Partial:
		case c.fromFormer && w.isNewer(): // the reader has seen this info already
		case c.joined && n.verdictSince(key, c.info, arrival) >= purge.Suspect: // purged by a tag, which was not known before
		default:
			return c, nil
		}
		n.release(c.call)
	}
}

// await waits until the call is answered.
func (c share) await(ctx context.Context) error {
	wait := c.fetch.Await(ctx, c.joined)
	defer wait.End()
	select {
	case <-c.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// isOldAbsence reports whether the call found no object, before the reader arrived, and this
// answer is not cached.
func (n *Node) isOldAbsence(key object.Key, c share) bool {
	if !c.predates || !isAbsent(c.err) {
		return false
	}
	cached, _ := n.absences.get(key)
	return cached == nil
}

func (n *Node) isOlderThanList(c *call, arrived uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return c.isOlderThanList(arrived)
}

// isAbsent reports whether S3 has answered that there is no such object, or that it is
// forbidden.
func isAbsent(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && (refused.Status == http.StatusNotFound || refused.Status == http.StatusForbidden)
}

// callEntry is how a reader enters a call.
type callEntry uint8

const (
	// startCall: there is no call that can serve the reader. It starts one.
	startCall callEntry = iota
	// startNextCall: the call was sent before the reader arrived, and the reader needs a later
	// answer. It starts the next call, which waits for this one.
	startNextCall
	// joinWaiting: the call is not sent. The reader joins, and adds its needs to the call's.
	joinWaiting
	// joinSent: the answer will do.
	joinSent
)

// entryTo decides how a reader enters the key's call. The caller holds Node.mu.
func (n *Node) entryTo(c *call, key object.Key, w *need) callEntry {
	switch {
	case c == nil, n.isOver(c, key), w.request == getOnly && !c.isGet, w.complete && c.isPartial(), c.isOlderThanList(w.arrived):
		return startCall
	case c.sent == 0:
		return joinWaiting
	case n.isPurgedSince(c, key):
		return startCall
	case w.isNewer() && c.sent <= w.arrived:
		return startNextCall
	}
	return joinSent
}

// enterCall gives a reader its share in the key's call, or in a new one. The reader releases the
// call.
func (n *Node) enterCall(ctx context.Context, key object.Key, w need) (share, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.calls[key.Hash()]
	switch n.entryTo(c, key, &w) {
	case startCall:
		return n.startCall(ctx, key, w, nil)
	case startNextCall:
		return n.startCall(ctx, key, w, c)
	case joinWaiting:
		c.add(&w)
	}
	c.refs++
	return share{call: c, joined: true, predates: c.sent != 0 && c.sent <= w.arrived}, nil
}

// add makes a waiting call meet another reader's needs. The caller holds Node.mu.
func (c *call) add(w *need) {
	c.isGet = c.isGet || w.request != headRequest
	c.afterArrival, c.complete = c.afterArrival || w.afterArrival, c.complete || w.complete
	if w.offeredBy == "" {
		c.offeredBy = ""
	}
	if w.seen.After(c.seen) {
		c.seen = w.seen
	}
}

// startCall starts a call for the reader of ctx. If prev is not nil, the call waits for it. The
// caller holds Node.mu.
func (n *Node) startCall(ctx context.Context, key object.Key, w need, prev *call) (share, error) {
	if n.ctx.Err() != nil {
		return share{}, flight.ErrClosed
	}
	c := &call{done: make(chan struct{}), prev: prev, isGet: w.request != headRequest, need: w, refs: 2}
	c.ctx, c.fetch = trace.Share(n.ctx, ctx, "fetch")
	n.calls[key.Hash()] = c
	n.work.Go(func() { growStack(); n.answer(c, key) })
	return share{call: c}, nil
}

// isOver reports whether a call can serve no more readers: its run has ended, or has taken so
// long that the info is stale.
func (n *Node) isOver(c *call, key object.Key) bool {
	select {
	case <-c.done:
		return c.run != nil && (c.run.HasEnded() || n.ttl(n.now(), c.info, n.lifetime(key, c.info)) <= 0)
	default:
		return false
	}
}

// isPartial reports whether a call is answered, with a partial info.
func (c *call) isPartial() bool {
	select {
	case <-c.done:
		return c.info != nil && c.info.Partial
	default:
		return false
	}
}

// isPurgedSince reports whether a purge that covers the key has been applied since the call was
// sent, or may have been. The caller holds Node.mu.
func (n *Node) isPurgedSince(c *call, key object.Key) bool {
	select {
	case <-c.done:
		if c.info != nil { // whose tags are known
			return n.verdict(key, c.info) >= purge.Suspect
		}
	default:
	}
	return n.purges.Judge(key, nil, c.note) >= purge.Suspect
}

// isLatest reports whether no later call has replaced this one, except one that waits for its
// answer. Only the latest call may change what is stored.
func (n *Node) isLatest(c *call, key object.Key) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.calls[key.Hash()]
	return now == c || now != nil && now.prev == c
}

// removeCall removes a call, so that the next reader starts a new one.
func (n *Node) removeCall(c *call, key object.Key) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := key.Hash(); n.calls[h] == c {
		delete(n.calls, h)
	}
}

// release gives back one reference to a call. After the last one, the call leaves its run, in
// which later readers get places of their own. A body that no reader took is closed.
func (n *Node) release(c *call) {
	n.mu.Lock()
	c.refs--
	isLast := c.refs == 0 && !c.released
	c.released = c.released || isLast
	bypass := c.bypass
	if isLast {
		c.bypass = nil
	}
	n.mu.Unlock()
	if !isLast {
		return
	}
	if c.run != nil {
		c.run.Leave()
	}
	if bypass != nil {
		bypass.Close()
	}
}

// takeBypass returns the body that must not be stored to the first reader for which it fits. For
// others, and without a call, it returns nil.
func (n *Node) takeBypass(c *call, fits func(*flight.Get) bool) *flight.Get {
	if c == nil { // the object was stored, and must not be stored any more after a reload
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	body := c.bypass
	if body == nil || !fits(body) {
		return nil
	}
	c.bypass = nil
	return body
}
