package node

import (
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

// pendingLists are the lists whose entries this node has not all compared with its cache. A thousand
// comparisons take longer than a list may wait. So they are done in the background, and each read first
// compares its own key. Safe for concurrent use.
type pendingLists struct {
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
func (s *pendingLists) add(p *pendingList) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.get()
	if len(all) == maxPendingLists {
		return false
	}
	s.all.Store(new(append(slices.Clone(all), p)))
	return true
}

func (s *pendingLists) remove(p *pendingList) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all.Store(new(slices.DeleteFunc(slices.Clone(s.get()), func(other *pendingList) bool { return other == p })))
}

// get returns the lists that wait. The caller must not change the slice.
func (s *pendingLists) get() []*pendingList {
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

// compareLater compares a list in the background. A node that closes does so at once, so that a
// restart loses no mark.
func (c *listCheck) compareLater(p *pendingList) {
	if !c.pending.add(p) {
		c.compareAll(p)
		return
	}
	c.tasks.start(func() {
		_ = pause.For(c.tasks.ctx, timing.CompareAfter)
		c.compareAll(p)
		c.pending.remove(p)
	})
}

func (c *listCheck) compareAll(p *pendingList) {
	for i := range p.Entries {
		c.compareOnce(p, i)
	}
}

// comparePending compares a key with the lists that wait. Every read calls it before it looks at the cache.
func (c *listCheck) comparePending(key *object.Key) {
	for _, p := range c.pending.get() {
		if p.Bucket != key.Bucket || p.Place != key.Place {
			continue
		}
		i := sort.Search(len(p.Entries), func(i int) bool { return p.Entries[i].Name >= key.Name })
		for ; i < len(p.Entries) && p.Entries[i].Name == key.Name; i++ {
			c.compareOnce(p, i)
		}
	}
}

func (c *listCheck) compareOnce(p *pendingList, i int) {
	p.compared[i].Do(func() { c.compare(&p.Listing, &p.Entries[i]) })
}
