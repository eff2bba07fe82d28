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
// election would wait for all members that have left. docs/dev/purge.md has the proof.

// memberSum is a hash of a raft id. Ticks list members by this hash.
type memberSum uint64

func sumOfMember(id string) memberSum {
	sum := sha256.Sum256([]byte(id))
	return memberSum(binary.LittleEndian.Uint64(sum[:]))
}

// appendLeaseless appends to a tick the leader's term and the list of members without a lease. A listed member holds no
// lease from this tick or an earlier one, and will never be granted one on the basis of those ticks. Older releases
// ignore these bytes.
//
// appendLeaseless may be called only by the goroutine that proposes the ticks for leases, and only after that goroutine
// has dequeued the lease requests that this tick serves. All requests that arrive afterwards are then served by later
// ticks, so the list stays true.
func (f *leadership) appendLeaseless(tick []byte, members []raft.Server, largest time.Duration) []byte {
	tick = binary.LittleEndian.AppendUint64(tick, f.term)
	for _, m := range members {
		if id := string(m.ID); f.leaseLeft(id, f.contacts.now(), largest) == 0 {
			tick = binary.LittleEndian.AppendUint64(tick, uint64(sumOfMember(id)))
		}
	}
	return tick
}

// readLeaseless reads the list that appendLeaseless wrote. term is the term of the tick's log entry. It returns nil if
// the list was made in a different term.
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
// just before one of this leader's own ticks, and so covers all ticks of earlier leaders.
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
