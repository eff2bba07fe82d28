package council

import (
	"encoding/binary"
	"maps"
	"slices"

	"rookery/internal/lib/wire"
)

// fact is an entry of the register. With a member it is a claim: that member may have writes to the bucket under way.
// Without one it says that the bucket has had a merged mark since it became exclusive.
type fact struct {
	member string // raft id
	bucket string
	origin uint64 // the origin ID; 0 in a claim
}

// register has the facts about exclusive buckets, each with the index of the entry that has last set it. It is a part
// of the state machine.
//
// Nodes of 0.5.0 must pass over it. So its edits are the Extensions of entries without data, and a snapshot has it in
// place of its oldest purge id.
type register map[fact]uint64

// registerID begins the register in a snapshot. No purge id begins so, because ids are UTF-8.
const registerID = "\xff"

// edit sets a fact, or drops it unless it was set after an index. So a drop that arrives late has no effect.
type edit struct {
	fact
	dropUpTo uint64 // 0 sets the fact
}

func appendFact(b []byte, f fact, number uint64) []byte {
	b = wire.AppendText(wire.AppendText(b, f.member), f.bucket)
	return binary.AppendUvarint(binary.LittleEndian.AppendUint64(b, f.origin), number)
}

// readFacts calls each for the facts that appendFact has written, up to the first malformed one.
func readFacts(b []byte, each func(f fact, number uint64)) {
	for r := wire.NewReader(b); !r.Done(); {
		f, number := fact{member: r.Text(), bucket: r.Text(), origin: r.Uint64()}, r.Uvarint()
		if r.Failed() {
			return
		}
		each(f, number)
	}
}

func encodeEdits(edits ...edit) (b []byte) {
	for _, e := range edits {
		b = appendFact(b, e.fact, e.dropUpTo)
	}
	return b
}

// with returns a new register with the edits of the entry at an index. Readers keep the old one without a lock.
func (r register) with(edits []byte, index uint64) register {
	next := register{}
	maps.Copy(next, r)
	readFacts(edits, func(f fact, dropUpTo uint64) {
		if dropUpTo == 0 {
			next[f] = index
		} else if next[f] <= dropUpTo {
			delete(next, f)
		}
	})
	return next
}

// claims returns the facts that are claims.
func (r register) claims() register {
	claims := maps.Clone(r)
	maps.DeleteFunc(claims, func(f fact, _ uint64) bool { return f.member == "" })
	return claims
}

// hasClaims reports whether a member has a claim on each of the buckets.
func (r register) hasClaims(member string, buckets []string) bool {
	return !slices.ContainsFunc(buckets, func(b string) bool { return r[fact{member: member, bucket: b}] == 0 })
}

// before returns the ids for a snapshot: the register, unless it is empty, and then those of purges.
func (r register) before(ids []string) []string {
	if len(r) == 0 {
		return ids
	}
	b := []byte(registerID)
	for f, number := range r {
		b = appendFact(b, f, number)
	}
	return slices.Concat([]string{string(b)}, ids)
}
