package council

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
)

// Disk is the council's durable storage. In production it is a key space in the node's Pebble database. The caller owns
// the keys and values that Get returns. A Disk is safe for concurrent use; its owner closes it after the Council.
type Disk interface {
	// Get returns nil if the key does not exist.
	Get(key []byte) ([]byte, error)
	// Scan calls the callback each for every key with from <= key < to, in ascending order, until the callback returns
	// false. The slices passed to the callback are valid only during that call.
	Scan(from, to []byte, each func(key, value []byte) bool) error
	// Write first deletes the keys r[0] <= key < r[1] for each range r in drop. Then it sets the key e[0] to the value
	// e[1] for each e in set. The write is atomic, and has been synced when Write returns.
	Write(drop, set [][2][]byte) error
}

// The keys on the disk. Keys that begin with raftKeys belong to one council, and are deleted when the node leaves that
// council. All other keys belong to the node.
const (
	diskKey    = "disk"    // the random id of the disk, unless Options.DiskID is set
	councilKey = "council" // the ids of the node's council and of that council's predecessors
	voteKey    = "vote"    // the node's vote for a founder, as JSON
	queueKeys  = "kept/"   // the prefix for purges that wait for a quorum; the purge id follows
	raftKeys   = "raft/"
	logKeys    = raftKeys + "log/"
	stableKeys = raftKeys + "stable/"
	metaKeys   = raftKeys + "meta/"
	dataKeys   = raftKeys + "data/"
	foundKey   = raftKeys + "found" // exists if this node founded the council
	// recoveryKey holds the node's vote for the founder of the next council. It is deleted with the other raftKeys, so
	// the recovery of each lost council starts without earlier votes.
	recoveryKey = raftKeys + "vote"
)

// span returns the range of the keys that begin with prefix, whose last byte must
// not be 0xff.
func span(prefix string) [2][]byte {
	end := []byte(prefix)
	end[len(end)-1]++
	return [2][]byte{[]byte(prefix), end}
}

func pair(key string, value []byte) [2][]byte { return [2][]byte{[]byte(key), value} }

// RaftID returns a node's member id, which consists of its name and the id of its disk. A node that loses its disk also
// loses the record of its votes, so it must rejoin as a different member.
func RaftID(name string, disk [16]byte) string { return name + "/" + hex.EncodeToString(disk[:]) }

// raftID returns this node's raft id. It creates and stores a disk id if there is
// none.
func (o *Options) raftID() (string, error) {
	if o.DiskID != ([16]byte{}) {
		return RaftID(o.Name, o.DiskID), nil
	}
	id, err := o.Disk.Get([]byte(diskKey))
	if err != nil {
		return "", fmt.Errorf("read the disk's id: %w", err)
	}
	if len(id) != 16 {
		id = make([]byte, 16)
		rand.Read(id) // never fails
		if err := o.Disk.Write(nil, [][2][]byte{pair(diskKey, id)}); err != nil {
			return "", fmt.Errorf("write the disk's id: %w", err)
		}
	}
	return RaftID(o.Name, [16]byte(id)), nil
}

// membership identifies the council that a node belongs to. before lists that council's predecessors, newest first.
type membership struct {
	council [16]byte
	before  [][16]byte
}

// maxBefore bounds how many earlier councils are recorded.
const maxBefore = 16

func (a *membership) succeeds(other [16]byte) bool {
	return slices.Contains(a.before, other)
}

// after returns the membership that a node stores when it moves from the council in the argument old to the council in
// the receiver. The result lists as predecessors the old council itself, and the predecessors of both councils.
func (a *membership) after(old membership) membership {
	to := membership{council: a.council}
	for _, id := range slices.Concat([][16]byte{old.council}, a.before, old.before) {
		if id != ([16]byte{}) && id != to.council && !to.succeeds(id) && len(to.before) < maxBefore {
			to.before = append(to.before, id)
		}
	}
	return to
}

func (a *membership) encode() []byte {
	b := a.council[:]
	b = b[:len(b):len(b)]
	for _, id := range a.before {
		b = append(b, id[:]...)
	}
	return b
}

func decodeMembership(b []byte) (a membership, err error) {
	if len(b) == 0 {
		return a, nil
	}
	if len(b)%16 != 0 || len(b) > 16*(maxBefore+1) {
		return a, fmt.Errorf("the stored council ids have %d bytes, want a multiple of 16", len(b))
	}
	a.council = [16]byte(b)
	for b = b[16:]; len(b) > 0; b = b[16:] {
		a.before = append(a.before, [16]byte(b))
	}
	return a, nil
}

// saveMembership stores the node's membership in a new council. The same write deletes the old council's log and this
// node's votes in the old council. If the argument found is true, the write also records that this node is the founder.
func saveMembership(d Disk, a membership, found bool) error {
	set := [][2][]byte{pair(councilKey, a.encode())}
	if found {
		set = append(set, pair(foundKey, []byte{1}))
	}
	if err := d.Write([][2][]byte{span(raftKeys)}, set); err != nil {
		return fmt.Errorf("join a council: %w", err)
	}
	return nil
}

func loadMembership(d Disk) (membership, error) {
	b, err := d.Get([]byte(councilKey))
	if err != nil {
		return membership{}, fmt.Errorf("read the council's id: %w", err)
	}
	return decodeMembership(b)
}
