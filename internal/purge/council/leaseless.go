package council

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/wire"
)

// This file passes on to later leaders which members hold no lease. Without it, the first purges after each election
// would wait for all members that have left. docs/dev/purge.md has the proof.

// memberSum stands for a raft id in a tick.
type memberSum uint64

func sumOfMember(id string) memberSum {
	sum := sha256.Sum256([]byte(id))
	return memberSum(binary.LittleEndian.Uint64(sum[:]))
}

// appendLeaseless appends to a tick the members that hold no lease with that tick or an earlier one, and never will.
// Older releases ignore these bytes. Only the goroutine that proposes the ticks for leases may call it, after it has
// taken their requests: no tick with a lower index can then be granted later.
func (f *leadership) appendLeaseless(tick []byte, members []raft.Server, largest time.Duration) []byte {
	tick = binary.LittleEndian.AppendUint64(tick, f.term)
	for _, m := range members {
		if id := string(m.ID); f.leaseLeft(id, f.contacts.now(), largest) == 0 {
			tick = binary.LittleEndian.AppendUint64(tick, uint64(sumOfMember(id)))
		}
	}
	return tick
}

// readLeaseless reads what appendLeaseless wrote. The list is void if the tick was appended in another term than that
// of its leadership.
func readLeaseless(r *wire.Reader, term uint64) (all []memberSum) {
	if r.Uint64() != term {
		return nil
	}
	for len(r.Rest()) >= 8 {
		all = append(all, memberSum(r.Uint64()))
	}
	return all
}

// inheritLeaseless takes the list of the tick before one of this leadership. It covers all ticks of earlier leaders.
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
