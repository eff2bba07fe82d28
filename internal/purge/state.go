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

// Validity is the result of checking a cached object against the purge marks.
type Validity uint8

// The values, in order of severity.
const (
	// Alive means that no purge covers the object.
	Alive Validity = iota
	// Stale means that a soft purge covers the object.
	Stale
	// Suspect means that the object may have been purged: its purge index is from another
	// council, or below the merged mark or a purge with a RevalidationID. It must be revalidated with S3 first.
	Suspect
	// Dead means that a hard purge covers the object.
	Dead
)

// State is one node's copy of the marks, and its lease. The council writes it and the
// node reads it. It is safe for concurrent use.
type State struct {
	lease   lease
	pending pending

	// writing is held by changes and by operations that read all marks, which take
	// long. mu guards all fields below. Changes hold mu only while they write, so that
	// cache hits wait as briefly as possible.
	writing sync.Mutex
	mu      sync.RWMutex
	council [16]byte
	applied uint64
	all     mark
	newest  uint64 // highest number in any mark or merged mark
	buckets map[string]*bucketMarks
	table   *table
	recent  recent
	// distrusted has the buckets that wait for a merged mark. It is not replicated.
	distrusted map[string]bool
	moved      chan struct{} // closed and replaced when council or applied changes

	index atomic.Pointer[object.PurgeIndex] // council and applied, readable without mu
}

// NewState returns the state of a node without a council.
func NewState() *State {
	s := &State{buckets: make(map[string]*bucketMarks), table: new(table), moved: make(chan struct{})}
	s.index.Store(new(object.PurgeIndex))
	return s
}

// PurgeIndex returns the council and the highest number that is applied on this node. A fetch
// must take the purge index before it sends its request to the origin.
func (s *State) PurgeIndex() object.PurgeIndex { return *s.index.Load() }

// Known returns a pointer to the current purge index. While the pointer stays the same, no mark and no
// result of Judge has changed. The caller must not modify the value.
func (s *State) Known() *object.PurgeIndex { return s.index.Load() }

// Apply adds the marks of some orders and then advances the purge index to their number. It ignores a number
// that is already applied.
func (s *State) Apply(number uint64, orders ...*Order) {
	defer s.change()()
	if number <= s.applied {
		return
	}
	s.newest = number
	for _, o := range orders {
		s.raise(o.Scopes, markOf(o, number))
	}
	s.advance(number)
}

// raise adds a mark to some scopes. The caller holds mu.
func (s *State) raise(scopes []Scope, to mark) {
	for _, scope := range scopes {
		if scope.Kind == All {
			s.all.join(mark{hard: max(to.hard, to.suspect), soft: to.soft}) // a snapshot has no other place for it
			continue
		}
		s.recordName(scope, to.newest())
		if b := s.bucket(scope.Bucket); scope.Kind == Object && to.hard > 0 {
			b.raiseObject(s.table, scope.Name, to.hard)
		} else {
			b.raise(scope, to)
		}
	}
}

// Pass advances the purge index to a number that has no marks, such as a tick or a change of
// members.
func (s *State) Pass(number uint64) {
	defer s.change()()
	if number > s.applied {
		s.advance(number)
	}
}

// MergeMarks replaces the bucket's marks up to and including upTo by one merged mark, except hard ones of single
// objects. From then on objects in the bucket with a purge index below upTo are Suspect. number is the
// position of the merge's own entry in the log; a higher upTo is lowered to it. The merged mark of object.Every
// applies to all buckets. writers are the members whose missing purges the mark stands for, if that is its cause.
func (s *State) MergeMarks(number uint64, bucket string, upTo uint64, writers ...string) {
	if bucket == tableBucket { // to a leader of 0.1.0, the table was the largest bucket
		s.Pass(number)
		return
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	if number <= s.applied {
		return
	}
	dropUpTo := min(upTo, number)
	if upTo == ConfirmAll {
		dropUpTo = 0
	}
	upTo = min(upTo, number)
	old := s.buckets[bucket]
	if old == nil {
		old = newBucketMarks(seedOf(bucket))
	}
	kept := old.after(dropUpTo)
	kept.raiseMerged(upTo, writers)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buckets[bucket] = kept
	s.newest = max(s.newest, upTo)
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

// bucket returns the marks of a bucket. The caller holds mu.
func (s *State) bucket(name string) *bucketMarks {
	b := s.buckets[name]
	if b == nil {
		b = newBucketMarks(seedOf(name))
		s.buckets[name] = b
	}
	return b
}

// advance sets the applied number. The caller holds mu.
func (s *State) advance(number uint64) {
	s.applied = number
	s.publish()
}

// publish updates index and wakes the callers of Await. The caller holds mu.
func (s *State) publish() {
	s.index.Store(&object.PurgeIndex{Council: s.council, Applied: s.applied})
	close(s.moved)
	s.moved = make(chan struct{})
}

// Join moves the state to another council, or to none for the zero id. It ends the lease
// and drops all marks. Objects with a purge index from the old council are Suspect from then on.
func (s *State) Join(council [16]byte) {
	defer s.change()()
	if council == s.council {
		return
	}
	s.lease.revoke()
	s.council, s.applied, s.newest, s.all = council, 0, 0, mark{}
	s.buckets, s.table, s.recent = make(map[string]*bucketMarks), new(table), recent{}
	s.publish()
}

// Judge checks a cached object, or a cached absence, against the marks. tags may be nil
// if there are none. The result is only reliable if the node held a lease before the call.
func (s *State) Judge(key object.Key, tags Tags, index object.PurgeIndex) Validity {
	return s.judge(key, tags, index, false)
}

// JudgeInOutage is Judge for a response that S3 has failed to revalidate. It ignores the merged marks that their
// writers have settled.
func (s *State) JudgeInOutage(key object.Key, tags Tags, index object.PurgeIndex) Validity {
	return s.judge(key, tags, index, true)
}

func (s *State) judge(key object.Key, tags Tags, index object.PurgeIndex, inOutage bool) Validity {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if index.Council != s.council {
		return Suspect
	}
	if index.Applied >= s.newest && len(s.distrusted) == 0 {
		return Alive
	}
	m, b := s.all, s.buckets[key.Bucket]
	merged := s.outerMerged(key.Bucket, inOutage)
	if b != nil && index.Applied < b.newest {
		m.join(b.over(key.Name, tags))
		merged = max(merged, b.mergedMark(inOutage))
		if index.Applied < b.written {
			hard, lost := s.table.over(b.hashOf(key.Name))
			m.hard, merged = max(m.hard, hard), max(merged, lost)
		}
	}
	switch {
	case index.Applied < m.hard:
		return Dead
	case index.Applied < max(merged, m.suspect):
		return Suspect
	case index.Applied < m.soft:
		return Stale
	}
	return Alive
}

// PurgeMark returns the number of the newest hard purge that covers it, as a purge index of
// this council. Cached bytes with a lower purge index are dead. The number is 0 if there is none.
func (s *State) PurgeMark(key object.Key, tags Tags) object.PurgeIndex {
	s.mu.RLock()
	defer s.mu.RUnlock()
	m := s.all
	if b := s.buckets[key.Bucket]; b != nil {
		m.join(b.over(key.Name, tags))
		hard, _ := s.table.over(b.hashOf(key.Name))
		m.hard = max(m.hard, hard)
	}
	return object.PurgeIndex{Council: s.council, Applied: m.hard}
}

// DeadUnder reports whether bytes with a purge index are dead under a mark: the purge index is from the
// same council and lower. Bytes with a purge index from another council are checked through their info.
func DeadUnder(index, mark object.PurgeIndex) bool {
	return index.Council == mark.Council && index.Applied < mark.Applied
}

// Await waits until the mark's number is applied on this node. It returns ctx's error, or
// ErrOtherCouncil if the mark belongs to another council.
func (s *State) Await(ctx context.Context, mark object.PurgeIndex) error {
	for {
		s.mu.RLock()
		same, there, moved := s.council == mark.Council, s.applied >= mark.Applied, s.moved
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
