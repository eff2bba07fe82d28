package purge

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"

	"rookery/internal/object"
)

// Tags are an object's cache tags.
type Tags = iter.Seq[string]

// Verdict is the result of checking a cached object against the floors.
type Verdict uint8

// The verdicts, in order of severity.
const (
	// Alive means that no purge covers the object.
	Alive Verdict = iota
	// Stale means that a soft purge covers the object.
	Stale
	// Suspect means that the object may have been purged: its note is from another
	// council, or below the trim mark. It must be revalidated with S3 first.
	Suspect
	// Dead means that a hard purge covers the object.
	Dead
)

// State is one node's copy of the floors, and its lease. The council writes it and the
// node reads it. It is safe for concurrent use.
type State struct {
	lease   lease
	pending pending

	// writing is held by changes and by operations that read all floors, which take
	// long. mu guards all fields below. Changes hold mu only while they write, so that
	// cache hits wait as briefly as possible.
	writing sync.Mutex
	mu      sync.RWMutex
	council [16]byte
	applied uint64
	all     floor
	newest  uint64 // highest number in any floor or trim mark
	buckets map[string]*bucketFloors
	table   *table
	recent  recent
	moved   chan struct{} // closed and replaced when council or applied changes

	note atomic.Pointer[object.PurgeIndex] // council and applied, readable without mu
}

// NewState returns the state of a node without a council.
func NewState() *State {
	s := &State{buckets: make(map[string]*bucketFloors), table: new(table), moved: make(chan struct{})}
	s.note.Store(new(object.PurgeIndex))
	return s
}

// Note returns the council and the highest number that is applied on this node. A fetch
// must take the note before it sends its request to the origin.
func (s *State) Note() object.PurgeIndex { return *s.note.Load() }

// Known returns a pointer to the current Note. While the pointer stays the same, no
// floor and no verdict has changed. The caller must not modify the Note.
func (s *State) Known() *object.PurgeIndex { return s.note.Load() }

// Apply adds an order's floors and then advances Note to its number. It ignores a number
// that is already applied.
func (s *State) Apply(number uint64, o *Order) {
	defer s.change()()
	if number <= s.applied {
		return
	}
	s.newest = number
	for _, scope := range o.Scopes {
		if scope.Kind == All {
			s.all.raise(number, o.Soft)
			continue
		}
		s.recordName(scope, number)
		if b := s.bucket(scope.Bucket); scope.Kind == Object && !o.Soft {
			b.raiseObject(s.table, scope.Name, number)
		} else {
			b.raise(scope, number, o.Soft)
		}
	}
	s.advance(number)
}

// Pass advances Note to a number that has no floors, such as a tick or a change of
// members.
func (s *State) Pass(number uint64) {
	defer s.change()()
	if number > s.applied {
		s.advance(number)
	}
}

// Trim removes the bucket's floors up to and including mark, except hard ones of single objects.
// From then on objects in the bucket with a note below mark are Suspect. number is the index of the trim's own log
// entry; a higher mark is lowered to it.
func (s *State) Trim(number uint64, bucket string, mark uint64) {
	if bucket == tableBucket { // to a leader of 0.1.0, the table was the largest bucket
		s.Pass(number)
		return
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	if number <= s.applied {
		return
	}
	mark = min(mark, number)
	old := s.buckets[bucket]
	if old == nil {
		old = newBucketFloors(seedOf(bucket))
	}
	kept := old.after(mark)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buckets[bucket] = kept
	s.newest = max(s.newest, mark)
	s.advance(number)
}

// change takes both locks and returns a function that releases them.
func (s *State) change() func() {
	s.writing.Lock()
	s.mu.Lock()
	return func() {
		s.mu.Unlock()
		s.writing.Unlock()
	}
}

// bucket returns the floors of a bucket. The caller holds mu.
func (s *State) bucket(name string) *bucketFloors {
	b := s.buckets[name]
	if b == nil {
		b = newBucketFloors(seedOf(name))
		s.buckets[name] = b
	}
	return b
}

// advance sets the applied number. The caller holds mu.
func (s *State) advance(number uint64) {
	s.applied = number
	s.publish()
}

// publish updates note and wakes the callers of Await. The caller holds mu.
func (s *State) publish() {
	s.note.Store(&object.PurgeIndex{Council: s.council, Applied: s.applied})
	close(s.moved)
	s.moved = make(chan struct{})
}

// Join moves the state to another council, or to none for the zero id. It ends the lease
// and drops all floors. Objects with a note from the old council are Suspect from then on.
func (s *State) Join(council [16]byte) {
	defer s.change()()
	if council == s.council {
		return
	}
	s.lease.revoke()
	s.council, s.applied, s.newest, s.all = council, 0, 0, floor{}
	s.buckets, s.table, s.recent = make(map[string]*bucketFloors), new(table), recent{}
	s.publish()
}

// Judge checks a cached object, or a cached absence, against the floors. tags may be nil
// if there are none. The verdict is only reliable if the node held a lease before the call.
func (s *State) Judge(key object.Key, tags Tags, note object.PurgeIndex) Verdict {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if note.Council != s.council {
		return Suspect
	}
	if note.Applied >= s.newest {
		return Alive
	}
	f, b := s.all, s.buckets[key.Bucket]
	var trim uint64
	if b != nil && note.Applied < b.newest {
		f.join(b.over(key.Name, tags))
		trim = b.trim
		if note.Applied < b.written {
			hard, lost := s.table.over(b.hashOf(key.Name))
			f.hard, trim = max(f.hard, hard), max(trim, lost)
		}
	}
	switch {
	case note.Applied < f.hard:
		return Dead
	case note.Applied < trim:
		return Suspect
	case note.Applied < f.soft:
		return Stale
	}
	return Alive
}

// Floor returns the number of the newest hard purge that covers an object, as a note of
// this council. Cached bytes with a lower note are dead. The number is 0 if there is none.
func (s *State) Floor(key object.Key, tags Tags) object.PurgeIndex {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f := s.all
	if b := s.buckets[key.Bucket]; b != nil {
		f.join(b.over(key.Name, tags))
		hard, _ := s.table.over(b.hashOf(key.Name))
		f.hard = max(f.hard, hard)
	}
	return object.PurgeIndex{Council: s.council, Applied: f.hard}
}

// DeadUnder reports whether bytes with a note are dead under a floor: the note is from the
// same council and lower. Bytes noted by another council are checked through their info.
func DeadUnder(note, floor object.PurgeIndex) bool {
	return note.Council == floor.Council && note.Applied < floor.Applied
}

// Await waits until the floor's number is applied on this node. It returns ctx's error, or
// ErrOtherCouncil if the floor belongs to another council.
func (s *State) Await(ctx context.Context, floor object.PurgeIndex) error {
	for {
		s.mu.RLock()
		same, there, moved := s.council == floor.Council, s.applied >= floor.Applied, s.moved
		s.mu.RUnlock()
		switch {
		case !same:
			return ErrOtherCouncil
		case there:
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
