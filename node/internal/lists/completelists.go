package lists

import (
	"bytes"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

// This file invalidates cached objects that are missing from a complete list, which is a list that fits in one page.
// The store cannot be searched by prefix to find these objects. The node therefore keeps the names in complete lists,
// and each read checks whether a list should have included the name that it reads.

const (
	// maxCompleteBytes limits the memory of the complete lists. If a list is evicted, the objects that were missing
	// from it stay cached until they expire.
	maxCompleteBytes = 4 << 20
	// completeOverhead is the memory of a complete list besides its prefix and its names.
	completeOverhead = 256
)

// completeKey identifies a complete list. A later list with the same key replaces it.
type completeKey struct {
	bucket      string
	place       uint64
	prefix      string
	isRecursive bool // the list has no delimiter
}

type completeList struct {
	delimiter string
	sent      time.Time
	names     []uint64 // the hashes of the names, sorted
}

// completeLists has the latest complete lists. Safe for concurrent use.
type completeLists struct {
	seed    maphash.Seed
	isInUse atomic.Bool

	mu    sync.RWMutex
	byKey map[completeKey]*completeList
	// order tracks the keys of byKey for eviction. Lookups do not update it, so that they need only a read lock.
	order   cache.LRU[completeKey, *completeList]
	bytes   int
	lengths [object.MaxNameBytes + 1]uint32 // how many lists have a prefix of each length
}

func newCompleteLists() *completeLists {
	c := &completeLists{seed: maphash.MakeSeed(), byKey: map[completeKey]*completeList{}}
	c.order.Removed = func(key completeKey, l *completeList) {
		delete(c.byKey, key)
		c.bytes -= l.size(key)
		c.lengths[len(key.prefix)]--
	}
	return c
}

func (l *completeList) size(key completeKey) int {
	return completeOverhead + len(key.prefix) + len(l.delimiter) + 8*len(l.names)
}

// add records the names of a list that has a Scope, unless a later list with the same key is recorded already.
func (c *completeLists) add(list *object.Listing) {
	scope := list.Scope
	if len(scope.Prefix) > object.MaxNameBytes {
		return
	}
	key := completeKey{strings.Clone(list.Bucket), list.Place, strings.Clone(scope.Prefix), scope.Delimiter == ""}
	l := &completeList{strings.Clone(scope.Delimiter), list.Sent, make([]uint64, len(list.Entries))}
	for i := range list.Entries {
		l.names[i] = maphash.String(c.seed, list.Entries[i].Name)
	}
	slices.Sort(l.names)
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.byKey[key]; old != nil && old.sent.After(l.sent) {
		return
	}
	c.order.Remove(key)
	c.order.Add(key, l)
	c.byKey[key] = l
	c.lengths[len(key.prefix)]++
	for c.bytes += l.size(key); c.bytes > maxCompleteBytes; {
		c.order.RemoveOldest()
	}
	c.isInUse.Store(true)
}

// lastMissed returns the send time of the latest list that covers the key's name but does not include it. It returns
// the zero time if there is no such list.
func (c *completeLists) lastMissed(key object.Key) (sent time.Time) {
	name := maphash.String(c.seed, key.Name)
	c.mu.RLock()
	defer c.mu.RUnlock()
	for n, lists := range c.lengths[:min(len(key.Name)+1, len(c.lengths))] {
		if lists == 0 {
			continue
		}
		for _, isRecursive := range [...]bool{true, false} {
			l := c.byKey[completeKey{key.Bucket, key.Place, key.Name[:n], isRecursive}]
			if l == nil || !l.sent.After(sent) {
				continue
			}
			isInSubfolder := !isRecursive && strings.Contains(key.Name[n:], l.delimiter)
			if isInSubfolder {
				continue
			}
			if _, isListed := slices.BinarySearch(l.names, name); !isListed {
				sent = l.sent
			}
		}
	}
	return sent
}

// endUnlisted forces a revalidation of a cached object if a complete list that is newer than the object's last
// validation lacks its name. This also applies to the object's variants and parts.
func (l *Cache) endUnlisted(key object.Key) {
	if b := l.o.Validity.Bucket(key); key.Version != "" || b == nil || !b.Writes.IsExclusive {
		return
	}
	missed := l.complete.lastMissed(key)
	if missed.IsZero() {
		return
	}
	if hot, ok := l.Store.Hot(key); ok && hot.Info.Validated.After(missed) {
		// The object was validated after the list, so it was written since. Returning here saves a disk lookup on each
		// hit.
		return
	}
	if info, ok := l.Store.Info(key); ok && !info.Validated.IsZero() && !info.Validated.After(missed) {
		l.o.Entries.MarkSuspect(key.Clone(), info.Version)
		l.o.Validity.Bucket(key).Count.ListedSuspect.Inc()
	}
	l.Store.DropHot(key)
	if info := l.o.Copies.Info(key); info != nil && !info.Validated.After(missed) {
		l.o.Copies.Drop(key)
	}
}

// lastPage is the XML element that marks the last page of a list. It cannot occur inside an object's name, because
// names are XML-escaped.
var lastPage = []byte("<IsTruncated>false</IsTruncated>")

// scopeOf returns the prefix and the delimiter of a list if the document is the list's only page. Otherwise it returns
// nil.
func scopeOf(q *object.Query, d *object.Document) *object.ListScope {
	isFirst := q.IsList() && q.List.After == "" && q.List.Token == "" && q.List.MaxKeys != 0
	if !isFirst || d.Replica || !bytes.Contains(d.Text, lastPage) {
		return nil
	}
	return &object.ListScope{Prefix: q.List.Prefix, Delimiter: q.List.Delimiter}
}
