package trace

import (
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"
)

// Phase is a kind of wait.
type Phase uint8

// The phases. Waits for a slot are part of those for S3.
const (
	Unmeasured Phase = iota
	Slot             // for a slot among the requests to S3
	S3               // for S3, until the first bytes
	Peer             // for another node, until the first bytes, without its own waits for S3
	phases
)

// kind returns the kind of the phase's spans: those for requests to another node or to S3 are a
// client's.
func (p Phase) kind() trace.SpanKind {
	if p == Peer {
		return trace.SpanKindClient
	}
	return trace.SpanKindInternal
}

// Times adds up how long a read has waited, by phase. Safe for concurrent use.
type Times struct {
	spent     [phases]atomic.Int64 // ns
	slotTaken atomic.Int64         // when the last wait for a slot ended, in ns since 1970
}

// Of returns the time that was spent in a phase.
func (t *Times) Of(p Phase) time.Duration { return time.Duration(t.spent[p].Load()) }

// Add adds to the time that was spent in a phase.
func (t *Times) Add(p Phase, d time.Duration) {
	t.spent[p].Add(int64(d))
	if p == Slot {
		t.slotTaken.Store(time.Now().UnixNano())
	}
}

// slotWaitSince returns how much of the time since began was spent waiting for a slot.
func (t *Times) slotWaitSince(began time.Time) time.Duration {
	return max(0, min(t.Of(Slot), time.Duration(t.slotTaken.Load()-began.UnixNano())))
}
