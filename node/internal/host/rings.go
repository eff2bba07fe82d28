package host

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"sync/atomic"

	"rookery/internal/object"
	"rookery/ring"
)

// Rings determines which nodes own an object, using hash rings. A cluster without zones has a single ring. With zones,
// each zone has its own ring, and a further ring contains the nodes of all zones. Small objects may be shared between
// zones. A shared object has a single owner, which the ring of all zones determines. Safe for concurrent use.
type Rings struct {
	Near  *ring.Ring // the nodes of this node's zone
	Far   *ring.Ring // the nodes of all zones; equal to Near without zones
	InUse []*ring.Ring
	// SharedSize returns the size up to which an object is shared between zones, and so has a single owner for all
	// zones. 0 means that no object is shared, and math.MaxInt64 means that every object is shared.
	SharedSize func() int64
	// OwnsNothing is true if this node has the weight 0. Such a node is in no ring, and caches the objects that its own
	// clients read.
	OwnsNothing bool

	self string
	// large holds the keys of objects that are known to exceed SharedSize. Reads of these keys skip the owner in the
	// ring of all zones (Far), which they would otherwise ask first. large is nil if no objects are shared between
	// zones.
	large KeySet
}

// NewRings returns the rings for the node whose name is self. The arguments far and sharedSize may be nil.
func NewRings(self string, near, far *ring.Ring, sharedSize func() int64) *Rings {
	s := &Rings{self: self, Near: near, Far: cmp.Or(far, near), SharedSize: sharedSize, InUse: []*ring.Ring{near}}
	if s.Far == near || sharedSize == nil {
		s.SharedSize = func() int64 { return 0 }
	} else {
		s.large, s.InUse = make(KeySet, 1<<16), append(s.InUse, far)
	}
	return s
}

// RingOf returns the ring that owns objects of the given size. A size of 0 means that the size is unknown. RingOf then
// returns the ring of this node's zone, unless all objects are shared between zones.
func (s *Rings) RingOf(size int64) *ring.Ring {
	shared := s.SharedSize()
	sharesAll := shared == math.MaxInt64
	isSmall := size > 0 && size <= shared
	if sharesAll || isSmall {
		return s.Far
	}
	return s.Near
}

// RingFor returns the ring that owns a key. For a variant (an object derived from another, such as a resized image) it
// ignores the size, because a variant's owner must be chosen before the size is known.
func (s *Rings) RingFor(key object.Key, size int64) *ring.Ring {
	if key.Variant != "" {
		size = 0
	}
	return s.RingOf(size)
}

// ActingRing returns the ring on whose behalf this node reads an extent from S3. That is usually the result of RingFor.
// There is one exception, for an object that is shared between zones. If another node owns the extent in the ring of
// all zones (Far), but this node owns it in the ring of its own zone (Near), ActingRing returns Near.
func (s *Rings) ActingRing(key object.Key, extent, size int64) *ring.Ring {
	r := s.RingFor(key, size)
	if r == s.Near || isFirst(r.Load().Owners(key, extent), s.self) ||
		!isFirst(s.Near.Load().Owners(key, extent), s.self) {
		return r
	}
	return s.Near
}

// Owners returns the node that owns an extent of an object, followed by that node's successors in the ring.
func (s *Rings) Owners(key object.Key, extent, size int64) []string {
	return s.RingFor(key, size).Load().Owners(key, extent)
}

// Owns reports whether this node is the extent's owner.
func (s *Rings) Owns(key object.Key, extent, size int64) bool {
	if s.OwnsNothing { // such a node acts as the owner only if the ring of all zones is empty
		return len(s.Far.Load().Members()) == 0
	}
	return isFirst(s.Owners(key, extent, size), s.self)
}

// Stores reports whether the object's info belongs in this node's store, because the node owns the object or keeps all
// objects (see KeepsAll).
func (s *Rings) Stores(key object.Key, size int64) bool {
	return s.KeepsAll(key) || s.Owns(key, 0, size)
}

// KeepsAll reports whether this node caches the key's object at the first read, even though the node does not own the
// object. Only a node that owns nothing does so. Variants and keys with a part number are excluded, because every node
// copies them by the usual rules.
func (s *Rings) KeepsAll(key object.Key) bool {
	return s.OwnsNothing && key.Variant == "" && key.Part == 0
}

// isFirst reports whether node is the first of the owners. It also returns true if there are no owners.
func isFirst(owners []string, node string) bool { return len(owners) == 0 || owners[0] == node }

// Candidate is a node to ask for an object.
type Candidate struct {
	Node string
	// IfShared is true if Node owns the object only on the condition that the object is small enough to be shared
	// between zones. If the object turns out to be larger, a later candidate is the owner.
	IfShared bool
}

// MaxCandidates is the maximum number of nodes that Candidates returns for one read.
const MaxCandidates = 3 * ring.Candidates

// Candidates appends the nodes to ask for an extent, in this order:
//
//  1. the owner for all zones and its successors, if the object may be small
//  2. the owner in this node's zone and its successors
//  3. owners in other zones, if this zone has none that answers
//
// If this node is itself the owner or a successor, the list has only the nodes that come before this node. If all of
// those nodes fail, this node reads from S3. Pass 0 as size if the object's size is not known.
func (s *Rings) Candidates(dst []Candidate, key object.Key, extent, size int64) []Candidate {
	r := s.RingFor(key, size)
	owners := r.Load().Owners(key, extent)
	if size == 0 && r == s.Near && s.mayBeShared(key) {
		for _, name := range s.Far.Load().Owners(key, extent) {
			ifShared := !isFirst(owners, name)
			if name == s.self && !ifShared {
				return dst
			}
			dst = append(dst, Candidate{name, ifShared})
		}
	}
	for _, name := range owners {
		if name == s.self {
			return dst
		}
		if !slices.Contains(dst, Candidate{Node: name}) {
			dst = append(dst, Candidate{Node: name})
		}
	}
	if r == s.Far {
		return dst
	}
	for _, name := range s.Far.Load().Owners(key, extent) {
		if name != s.self && !r.Load().Has(name) {
			dst = append(dst, Candidate{Node: name})
		}
	}
	return dst
}

// mayBeShared reports whether an object of unknown size may be small enough to be shared between zones, with one owner
// for all zones.
func (s *Rings) mayBeShared(key object.Key) bool {
	return s.SharedSize() > 0 && key.Variant == "" && !s.large.Has(key)
}

// Learn takes the object's size from a result that the owner has sent, and records whether the object is too large to
// be shared between zones.
func (s *Rings) Learn(key object.Key, res *object.Result) {
	if s.large != nil && res != nil {
		s.large.Set(key, res.Info.Size > s.SharedSize())
	}
}

// KeySet is a lossy set of keys, stored as a hash table: a key is dropped when another key hashes to the same position.
// Every cache miss uses the set, so the set is lock-free, unlike a cache.LRU. Safe for concurrent use.
type KeySet []atomic.Uint64

func (s KeySet) slot(key object.Key) (at *atomic.Uint64, fingerprint uint64) {
	h := key.Hash()
	return &s[binary.LittleEndian.Uint64(h[8:])%uint64(len(s))], binary.LittleEndian.Uint64(h[:]) | 1
}

// Has reports whether the set has the key.
func (s KeySet) Has(key object.Key) bool {
	at, fingerprint := s.slot(key)
	return at.Load() == fingerprint
}

// Set adds or removes a key.
func (s KeySet) Set(key object.Key, has bool) {
	if at, fingerprint := s.slot(key); has {
		at.Store(fingerprint)
	} else {
		at.CompareAndSwap(fingerprint, 0)
	}
}
