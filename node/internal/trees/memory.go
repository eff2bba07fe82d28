package trees

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/host"
	"rookery/node/internal/timing"
)

const (
	// leastPieces is the minimum number of buffers (pieces) that should fit in the memory for relays. Many relays may
	// run at once, because clients such as aws-cli read ten ranges in parallel.
	leastPieces = 32
	// maxRemembered limits how many relays, running or ended, are listed for one extent.
	maxRemembered = 128
)

// piece is one buffer of a relay. It holds whole blocks of a single chunk.
type piece struct {
	span
	data []byte
	refs int // reference count; the relay holds one, as does a goroutine that fills or stores the piece
	free func()
}

// relays holds all relays of a node, and divides the memory among them. A relay buffers bytes from a parent node for
// this node's clients and children. Safe for concurrent use.
type relays struct {
	host.Host
	flights    *flight.Table
	memory     *flight.RelayMemory
	pieceBytes int64     // size of a full piece; a power of two
	buffers    sync.Pool // holds *[]byte of length pieceBytes
	sentBytes  *metrics.Counter
	droppedAt  atomic.Pointer[time.Time] // when this node last dropped a slow child; nil if it never has

	mu sync.Mutex // also guards all relays, their pieces and their readers
	// byExtent lists the relays of each extent. It includes relays that have ended, so that a child that comes too late
	// is refused at once, instead of waiting for a relay to start.
	byExtent cache.LRU[extent, []*relay]
	changed  signal // notified when a relay is added, receives its first bytes, or ends
	// asked records when this node last asked an owner for each key. Only a node that owns no keys fills it.
	asked    cache.LRU[object.Hash, time.Time]
	holding  []*relay // the relays that may have pieces, the oldest first
	running  int64    // the number of relays that are receiving bytes
	received int64    // the bytes that all relays have received
}

func newRelays(h host.Host, flights *flight.Table) *relays {
	s := &relays{
		Host: h, flights: flights, memory: flights.NewRelayMemory(),
		sentBytes: h.Metrics.NewCounter("rookery_tree_sent_bytes_total"),
		byExtent:  cache.LRU[extent, []*relay]{Max: maxExtents},
		asked:     cache.LRU[object.Hash, time.Time]{Max: maxExtents},
	}
	fitting := uint64(min(max(s.memory.Max()/leastPieces, object.BlockBytes), object.ChunkBytes))
	s.pieceBytes = 1 << (bits.Len64(fitting) - 1)
	s.buffers.New = func() any { return new(make([]byte, s.pieceBytes)) }
	return s
}

// hasRelayed reports whether this node has recently received bytes of the extent e through a distribution tree.
func (s *relays) hasRelayed(e extent) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, _ := s.byExtent.Get(e)
	return len(known) > 0 && time.Since(known[len(known)-1].began) < timing.HerdFor
}

// noteAsked records that this node is asking an owner for bytes of an object. Only a node that owns no keys needs the
// record (see mayBeReferred).
func (s *relays) noteAsked(key object.Key) {
	if !s.Rings.OwnsNothing {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked.Add(key.Hash(), time.Now())
}

// mayBeReferred reports whether this node may be about to start a relay for an object, because the owner's referral may
// still be on its way here. If so, a child that asks for the bytes should wait for that relay.
//
// A node that owns keys always assumes so. A node that owns no keys assumes so only if it has recently asked for the
// object. Such a node may also get children because it stored the bytes in an earlier tree. If it has evicted the bytes
// since then, it must refuse these children at once.
func (s *relays) mayBeReferred(key object.Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, _ := s.asked.Get(key.Hash())
	return !s.Rings.OwnsNothing || time.Since(at) < timing.TreeFor
}

// The callers of the methods below hold mu.

// add registers a relay that begins to receive bytes.
func (s *relays) add(r *relay) {
	e := extentOf(r.part.Key, r.part.Pin.Version, r.from)
	known, _ := s.byExtent.Get(e)
	isObsolete := func(old *relay) bool { return old.hasEnded && old.span == r.span && !old.canReplace(r, r.part) }
	known = slices.DeleteFunc(known, isObsolete)
	s.byExtent.Add(e, append(known[max(0, len(known)+1-maxRemembered):], r))
	s.holding = append(s.holding, r)
	s.running++
	s.changed.notify()
}

// window returns how many bytes the slowest reader of a relay may fall behind. Half of the memory is divided among the
// running relays for this purpose. The other half keeps older bytes for children that join late.
func (s *relays) window() int64 {
	return max(s.memory.Max()/2/max(s.running, 1), 2*leadPieces*s.pieceBytes)
}

// newPiece allocates a relay's next buffer, which begins at the byte offset in the parameter from. To make room, it
// drops the oldest pieces that no reader needs. It returns nil if readers need all of the memory.
func (s *relays) newPiece(from, limit int64) *piece {
	p := &piece{span: span{from, min(from-from%s.pieceBytes+s.pieceBytes, limit)}, refs: 1}
	for {
		if p.free = s.memory.TryHold(p.to - p.from); p.free != nil {
			break
		}
		i := slices.IndexFunc(s.holding, (*relay).hasSparePiece)
		if i < 0 {
			return nil
		}
		s.holding[i].dropFirstPiece()
	}
	if p.to-p.from < s.pieceBytes {
		p.data = make([]byte, p.to-p.from)
	} else if buffer, ok := s.buffers.Get().(*[]byte); ok {
		p.data = *buffer
	}
	return p
}

// release removes one reference to a piece.
func (s *relays) release(p *piece) {
	if p.refs--; p.refs > 0 {
		return
	}
	if p.free(); int64(len(p.data)) == s.pieceBytes {
		s.buffers.Put(new(p.data))
	}
}

// signal wakes the goroutines that wait for a change. relays.mu guards it.
type signal struct{ changed chan struct{} }

func (s *signal) notify() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// await releases mu and waits until the given signal is notified, done is closed, or the deadline passes. It locks mu
// again before it returns. A zero deadline means no deadline.
func (s *relays) await(on *signal, done <-chan struct{}, deadline time.Time) {
	if on.changed == nil {
		on.changed = make(chan struct{})
	}
	changed := on.changed
	s.mu.Unlock()
	defer s.mu.Lock()
	var timeout <-chan time.Time
	if !deadline.IsZero() {
		timer := time.NewTimer(time.Until(deadline))
		defer timer.Stop()
		timeout = timer.C
	}
	select {
	case <-changed:
	case <-done:
	case <-timeout:
	}
}
