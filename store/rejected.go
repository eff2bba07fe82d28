package store

import "github.com/zeebo/xxh3"

const (
	// Each of the two Bloom filters of a rejectedSet has one bit for every rejectedBytesPerBit bytes of the hot set's
	// capacity.
	rejectedBytesPerBit = 4 << 10
	leastRejectedWords  = 1 << 10
	// A Bloom filter counts as full, and a new one is started, once 1/rejectedFill of its bits are set.
	rejectedFill = 2
)

// rejectedSet remembers the objects that the admission filter has recently rejected. The set forgets an object once the
// sizes of the objects rejected after it add up to between one and two times the hot set's capacity. It forgets sooner
// if the objects are small. The set consists of two Bloom filters, so it may report objects that were never added. It
// is not safe for concurrent use.
type rejectedSet struct {
	now, before []uint64
	set         int   // number of bits that are set in the current filter
	bytes       int64 // total size of the objects that were added to the current filter
}

// add adds the key of an object of n bytes.
func (r *rejectedSet) add(key []byte, n, capacity int64) {
	if r.now == nil || r.bytes >= capacity || r.set >= 64*len(r.now)/rejectedFill {
		r.before, r.now = r.now, make([]uint64, max(capacity/rejectedBytesPerBit/64, leastRejectedWords))
		r.set, r.bytes = 0, 0
	}
	for _, bit := range rejectedBits(key, len(r.now)) {
		r.now[bit/64] |= 1 << (bit % 64)
	}
	r.set += 2
	r.bytes += n
}

func (r *rejectedSet) has(key []byte) bool {
	return holds(r.now, key) || holds(r.before, key)
}

func holds(filter []uint64, key []byte) bool {
	if filter == nil {
		return false
	}
	for _, bit := range rejectedBits(key, len(filter)) {
		if filter[bit/64]&(1<<(bit%64)) == 0 {
			return false
		}
	}
	return true
}

// rejectedBits returns the positions of a key's two bits in a filter of the given number of words.
func rejectedBits(key []byte, words int) [2]uint64 {
	h := xxh3.Hash128(key)
	return [2]uint64{h.Hi % uint64(64*words), h.Lo % uint64(64*words)}
}

// averageOver is roughly how many recent objects count in an average of object sizes (see average). When the number of
// objects reaches averageOver, that number and the total size are both halved.
const averageOver = 1 << 16

// average is the average size of recent objects in bytes.
type average struct{ count, bytes int64 }

func (a *average) add(n int64) {
	a.count++
	a.bytes += n
	if a.count == averageOver {
		a.count, a.bytes = a.count/2, a.bytes/2
	}
}

// exceeded reports whether n exceeds the average by more than 1/64. Without the margin, some objects with equal bodies
// would count as large only because their names or headers are longer.
func (a *average) exceeded(n int64) bool { return n*a.count > a.bytes+a.bytes/64 }
