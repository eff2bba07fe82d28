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
// The store cannot be searched by prefix to find these objects. The node therefore remembers the names in each complete
// list. Each read then checks whether its object's name is missing from a list that should have included the name.

const (
	// maxCompleteBytes limits the memory of the complete lists. If a list is evicted, the objects that were missing
	// from it stay cached until they expire.
	maxCompleteBytes = 4 << 20
	// completeOverhead is the memory, in bytes, that a recorded list needs in addition to its prefix and its names.
	completeOverhead = 256
)

// completeKey identifies a complete (single-page) list. A later list with the same key replaces the earlier list.
type completeKey struct {
	bucket      string
	originID    uint64
	prefix      string
	isRecursive bool // the list has no delimiter
}

type completeList struct {
	delimiter string
	sent      time.Time
	names     []uint64 // the hashes of the names, sorted
}

// completeLists remembers the names in the latest complete lists, which are lists that fit in one page. It is safe for
// concurrent use.
type completeLists struct {
	seed    maphash.Seed
	isInUse atomic.Bool

	mu    sync.RWMutex
	byKey map[completeKey]*completeList
	// order holds the same keys as byKey, in the order of eviction. Lookups do not update the order, so that they need
	// only a read lock.
	order   cache.LRU[completeKey, *completeList]
	bytes   int
	lengths [object.MaxNameBytes + 1]uint32 // lengths[n] counts the lists whose prefix has n bytes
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

// add records the names in a complete list; list.Scope must be set. It does nothing if a newer list with the same
// completeKey is already recorded.
func (c *completeLists) add(list *object.Listing) {
	scope := list.Scope
	if len(scope.Prefix) > object.MaxNameBytes {
		return
	}
	key := completeKey{strings.Clone(list.Bucket), list.OriginID, strings.Clone(scope.Prefix), scope.Delimiter == ""}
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

// lastMissed looks for the latest list that would include the key's name if the object existed, but does not include
// it. It returns the time when that list was requested, or the zero time if there is no such list.
func (c *completeLists) lastMissed(key object.Key) (sent time.Time) {
	name := maphash.String(c.seed, key.Name)
	c.mu.RLock()
	defer c.mu.RUnlock()
	for n, lists := range c.lengths[:min(len(key.Name)+1, len(c.lengths))] {
		if lists == 0 {
			continue
		}
		for _, isRecursive := range [...]bool{true, false} {
			l := c.byKey[completeKey{key.Bucket, key.OriginID, key.Name[:n], isRecursive}]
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

// endUnlisted forces a revalidation of a cached object that seems to have been deleted. An object seems deleted if its
// name is missing from a complete list, and that list is newer than the object's last validation. The object's variants
// and parts are treated in the same way.
func (l *Cache) endUnlisted(key object.Key) {
	if b := l.o.Validity.Bucket(key); key.Version != "" || b == nil || !b.Writes.IsExclusive {
		return
	}
	missed := l.complete.lastMissed(key)
	if missed.IsZero() {
		return
	}
	if hot, ok := l.Store.Hot(key); ok && hot.Info.Validated.After(missed) {
		// S3 confirmed the object after the list was requested, so the object was written after the list and is valid.
		// Returning here saves a disk lookup on each hit.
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
