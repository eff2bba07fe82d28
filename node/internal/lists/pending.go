package lists

import (
	"context"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// maxPendingLists limits the lists that wait. A further one is compared before its client gets it.
const maxPendingLists = 16

// Pending are the lists whose entries this node has not all compared with its cache. A thousand
// comparisons take longer than a list may wait. So they are done in the background, and each read first
// compares its own key. Safe for concurrent use.
type Pending struct {
	// Compare compares one entry with the cache. It is called once for each.
	Compare func(l *object.Listing, e *object.ListEntry)

	mu  sync.Mutex                     // held while all is replaced
	all atomic.Pointer[[]*pendingList] // nil if there are none
}

// pendingList is a listing whose entries are sorted by name.
type pendingList struct {
	object.Listing
	compared []sync.Once // one for each entry
}

func newPendingList(l *object.Listing) *pendingList {
	p := &pendingList{Listing: *l, compared: make([]sync.Once, len(l.Entries))}
	byName := func(a, b object.ListEntry) int { return strings.Compare(a.Name, b.Name) }
	if !slices.IsSortedFunc(p.Entries, byName) { // as in a directory bucket
		p.Entries = slices.SortedFunc(slices.Values(p.Entries), byName)
	}
	return p
}

// add adds a list. It returns false if too many wait.
func (s *Pending) add(p *pendingList) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.get()
	if len(all) == maxPendingLists {
		return false
	}
	s.all.Store(new(append(slices.Clone(all), p)))
	return true
}

func (s *Pending) remove(p *pendingList) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all.Store(new(slices.DeleteFunc(slices.Clone(s.get()), func(other *pendingList) bool { return other == p })))
}

// get returns the lists that wait. The caller must not change the slice.
func (s *Pending) get() []*pendingList {
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

// Len returns how many lists wait.
func (s *Pending) Len() int { return len(s.get()) }

// CompareLater compares a list in a goroutine of start. When ctx ends it does so at once, so that a restart loses no
// mark.
func (s *Pending) CompareLater(ctx context.Context, l *object.Listing, start func(func()) bool) {
	p := newPendingList(l)
	if !s.add(p) {
		s.compareAll(p)
		return
	}
	start(func() {
		_ = pause.For(ctx, timing.CompareAfter)
		s.compareAll(p)
		s.remove(p)
	})
}

func (s *Pending) compareAll(p *pendingList) {
	for i := range p.Entries {
		s.compareOnce(p, i)
	}
}

// CompareKey compares a key with the lists that wait. Every read calls it before it looks at the cache.
func (s *Pending) CompareKey(key *object.Key) {
	for _, p := range s.get() {
		if p.Bucket != key.Bucket || p.Place != key.Place {
			continue
		}
		i := sort.Search(len(p.Entries), func(i int) bool { return p.Entries[i].Name >= key.Name })
		for ; i < len(p.Entries) && p.Entries[i].Name == key.Name; i++ {
			s.compareOnce(p, i)
		}
	}
}

func (s *Pending) compareOnce(p *pendingList, i int) {
	p.compared[i].Do(func() { s.Compare(&p.Listing, &p.Entries[i]) })
}
