package lists

import (
	"bytes"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// This file detects objects that were written to S3 without going through the cluster. It looks for a name that appears
// in a list page, although an earlier page over the same range of names lacked the name and no purge covered the name
// in between. Pages are matched by their ranges of names instead of by their continuation tokens, because AWS never
// repeats a token.

const (
	// maxFormerBytes limits the memory of all pages that formerPages records. maxFormerPages limits the number of
	// recorded pages for one list.
	maxFormerBytes = 2 << 20
	maxFormerPages = 200
	// afterAll sorts after every name in UTF-8.
	afterAll = "\xff"
)

type listKey struct {
	bucket            object.Key
	prefix, delimiter string
}

// formerPage records which names an earlier list page had in the range [first, last]. The names are kept as sorted
// hashes. A formerPage is immutable.
type formerPage struct {
	first, last string
	names       []uint64
	purgeIndex  object.PurgeIndex
	received    time.Time
}

func (p *formerPage) lacks(name string, hash uint64) bool {
	_, has := slices.BinarySearch(p.names, hash)
	return !has && p.first <= name && name <= p.last
}

// formerPages records the pages that this node has fetched most recently. Safe for concurrent use.
type formerPages struct {
	seed maphash.Seed

	mu     sync.Mutex
	byList cache.LRU[listKey, []*formerPage]
	bytes  int
}

func newFormerPages() *formerPages {
	f := &formerPages{seed: maphash.MakeSeed()}
	f.byList.Removed = func(key listKey, pages []*formerPage) { f.bytes -= sizeOfPages(key, pages) }
	return f
}

func sizeOfPages(key listKey, pages []*formerPage) int {
	size := completeOverhead + len(key.prefix) + len(key.delimiter)
	for _, p := range pages {
		size += completeOverhead + len(p.first) + len(p.last) + 8*len(p.names)
	}
	return size
}

// pageOf builds the formerPage that records a list page's names. It returns nil if the range of names that the page
// covers is unknown, for example if the list is unsorted and has several pages.
func (f *formerPages) pageOf(q *object.Query, d *document, received time.Time) *formerPage {
	p := &formerPage{last: afterAll, purgeIndex: d.purgeIndex, received: received}
	if scopeOf(q, d.Document) == nil {
		if len(d.Entries) == 0 || !slices.IsSortedFunc(d.Entries, byName) {
			return nil
		}
		if q.List.After != "" || q.List.Token != "" {
			p.first = strings.Clone(d.Entries[0].Name)
		}
		if !bytes.Contains(d.Text, lastPage) {
			p.last = strings.Clone(d.Entries[len(d.Entries)-1].Name)
		}
	}
	p.names = make([]uint64, len(d.Entries))
	for i := range d.Entries {
		p.names[i] = maphash.String(f.seed, d.Entries[i].Name)
	}
	slices.Sort(p.names)
	return p
}

// add records a new page, and returns the earlier pages whose ranges of names overlap the new page's range. The new
// page replaces these pages. If an earlier page extends beyond the end of the new page, add keeps that remainder,
// because the list's next page will be compared with it.
func (f *formerPages) add(q object.Query, page *formerPage) (overlapping []*formerPage) {
	key := listKey{q.Key, q.List.Prefix, q.List.Delimiter}
	f.mu.Lock()
	defer f.mu.Unlock()
	former, _ := f.byList.Get(key)
	kept := []*formerPage{page}
	for _, p := range former {
		if p.last < page.first || page.last < p.first {
			kept = append(kept, p)
			continue
		}
		overlapping = append(overlapping, p)
		if page.last < p.last {
			rest := *p
			rest.first = page.last + "\x00"
			kept = append(kept, &rest)
		}
	}
	kept = slices.Delete(kept, min(len(kept), maxFormerPages), len(kept))
	f.byList.Remove(key)
	f.byList.Add(key, kept)
	for f.bytes += sizeOfPages(key, kept); f.bytes > maxFormerBytes; {
		f.byList.RemoveOldest()
	}
	return overlapping
}

// reportNewNames calls Options.Changed for each name that is new in a list page, if no purge explains the new name.
func (l *Cache) reportNewNames(q *object.Query, d *document, list *object.Listing) {
	if !q.IsList() || d.Replica {
		return
	}
	page := l.former.pageOf(q, d, l.Now())
	if page == nil {
		return
	}
	// Ranges of names can only be compared in a sorted list. Check this page's order too, because an earlier, short
	// page of an unsorted list may have looked sorted by chance.
	isSorted := slices.IsSortedFunc(list.Entries, byName)
	for _, former := range l.former.add(q.Clone(), page) {
		hasRange := isSorted || (former.first == "" && former.last == afterAll)
		if !hasRange || former.received.After(list.Sent) { // skip a former page that may in fact be the newer one
			continue
		}
		for i := range list.Entries {
			key := list.Key(&list.Entries[i])
			isNew := former.lacks(key.Name, maphash.String(l.former.seed, key.Name))
			// A write through the cluster always causes a hard purge. So a name that had only a soft purge, or none,
			// was written directly to S3.
			if isNew && l.o.Validity.CheckKey(key, former.purgeIndex) <= purge.Stale {
				l.o.Changed(key, object.Version{})
			}
		}
	}
}
