package council

import (
	"encoding/binary"
	"maps"
	"slices"

	"rookery/internal/lib/wire"
)

// fact is one record about a bucket. There are two kinds. If the field member is set, the fact is a claim:
// it says that the member may have writes to the bucket in progress. Otherwise the fact says that the bucket is
// exclusive, and that the nodes have been told to revalidate everything that they cached from the bucket before it
// became exclusive.
type fact struct {
	member string // the raft id of the writing member; "" unless the fact is a claim
	bucket string
	origin uint64 // the bucket's origin ID; 0 if the fact is a claim
}

// register holds the facts (records) about buckets. It maps each fact to the index of the log entry that last
// set the fact. The register is a part of the state machine.
//
// Changes to the register are stored in the Extensions of log entries that have no data. In a snapshot, the
// encoded register is stored as if it were the oldest purge id.
type register map[fact]uint64

// registerID is the prefix of the pseudo id that holds the encoded register in a snapshot's list of purge ids. No real
// id begins with this byte, because ids are UTF-8.
const registerID = "\xff"

// edit sets or drops a fact (a record about a bucket). A drop has no effect if the fact was set after the
// log index dropUpTo, so a delayed drop cannot remove a newer fact.
type edit struct {
	fact
	dropUpTo uint64 // 0 means that the edit sets the fact instead of dropping it
}

func appendFact(b []byte, f fact, number uint64) []byte {
	b = wire.AppendText(wire.AppendText(b, f.member), f.bucket)
	return binary.AppendUvarint(binary.LittleEndian.AppendUint64(b, f.origin), number)
}

// readFacts decodes the facts that appendFact has written, and calls the callback each for every fact. It stops at the
// first malformed fact.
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

// with applies the edits of one log entry to a copy of the register, and returns the copy. index is the log index of
// that entry. r itself does not change, so readers can keep using r without a lock.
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

// claims returns only the claims, which are the records that a member may be writing to a bucket.
func (r register) claims() register {
	claims := maps.Clone(r)
	maps.DeleteFunc(claims, func(f fact, _ uint64) bool { return f.member == "" })
	return claims
}

// hasClaims reports whether a member has announced writes (see Register.Claim) to every one of the buckets.
func (r register) hasClaims(member string, buckets []string) bool {
	return !slices.ContainsFunc(buckets, func(b string) bool { return r[fact{member: member, bucket: b}] == 0 })
}

// before returns the list of purge ids to store in a snapshot. It encodes the register as one extra id and puts it
// before the given ids. An empty register adds nothing.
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
