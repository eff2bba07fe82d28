package council

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/wire"
)

// This file lets a leader tell later leaders which members hold no lease. Otherwise the first purges after each
// election would wait for all members that have left.
//
// The proof in docs/dev/purge.md relies on this: if tick t lists member X, then from that moment X has no lease with a
// tick up to t. There are three reasons:
//
//   - When the leader made the list, its wait for X had ended. So every lease of X that this leader or an earlier one
//     had granted, or had been asked for, had ended or was released.
//   - One goroutine proposes all ticks for leases, one after the other. It takes the waiting requests, and then makes
//     the list. So a request that the list does not reflect gets a tick after t.
//   - The list names the leader's term, and is void in an entry of another term. So no other leader was in office
//     between the list and t.
//
// A later leader uses only the list of the tick just before one of its own. All ticks of earlier terms are at or below
// that one. If that tick has no list, or is part of a snapshot, the full wait applies.

// memberSum is a hash of a member's raft id. The log entries that list members without a lease (ticks) store these
// hashes instead of the ids.
type memberSum uint64

func sumOfMember(id string) memberSum {
	sum := sha256.Sum256([]byte(id))
	return memberSum(binary.LittleEndian.Uint64(sum[:]))
}

// appendLeaseless appends the leader's term and the list of members without a lease to an encoded tick. A listed member
// holds no lease from this tick or from an earlier tick, and will never be granted a lease on the basis of those ticks.
//
// Only the goroutine that proposes the ticks for leases may call appendLeaseless, and it must first dequeue the lease
// requests that this tick serves. Any request that arrives afterwards is served by a later tick, so the list stays
// true.
func (f *leadership) appendLeaseless(tick []byte, members []raft.Server, largest time.Duration) []byte {
	tick = binary.LittleEndian.AppendUint64(tick, f.term)
	for _, m := range members {
		if id := string(m.ID); f.leaseLeft(id, f.contacts.now(), largest) == 0 {
			tick = binary.LittleEndian.AppendUint64(tick, uint64(sumOfMember(id)))
		}
	}
	return tick
}

// readLeaseless reads the list of members without a lease that appendLeaseless wrote. term is the term of the tick's
// log entry. The result is nil if the list was made in a different term.
func readLeaseless(r *wire.Reader, term uint64) (all []memberSum) {
	if r.Uint64() != term {
		return nil
	}
	for len(r.Rest()) >= 8 {
		all = append(all, memberSum(r.Uint64()))
	}
	return all
}

// inheritLeaseless records that the listed members hold no lease from an earlier leader. The list comes from the tick
// that precedes one of this leader's own ticks in the log. No earlier leader has a tick after that one, so the list
// covers the leases of all earlier leaders.
func (f *leadership) inheritLeaseless(leaseless []memberSum, members []raft.Server) {
	if len(leaseless) == 0 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range members {
		if id := string(m.ID); slices.Contains(leaseless, sumOfMember(id)) {
			f.grants.member(id).hasNoInherited = true
		}
	}
}
