package lists

import (
	"net/http"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/entries"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// This file compares the lists that S3 returns with the objects that this node has cached or is fetching. Comparing a
// thousand entries would delay the response to the listing client too long, so the comparison runs in the background.
// Until the comparison is done, each read first compares the list's entry for the key that it reads.

// maxPending limits how many lists may wait for a background comparison with the cache. If the queue is full, a new
// list is compared at once, before its client gets the response.
const maxPending = 16

// pendingList is a list that waits to be compared with the cache. Its entries are sorted by name.
type pendingList struct {
	object.Listing
	compared []sync.Once // ensures for each entry that it is compared only once
}

// Announce implements node.Node.Announce.
func (l *Cache) Announce(list *object.Listing) {
	if len(list.Entries) == 0 && list.Scope == nil { // nothing to compare, but other nodes count repeated pages
		if l.o.Announcer != nil && list.Page != (object.PageID{}) {
			l.o.Announcer.Announce(l.Tasks.Context, list)
		}
		return
	}
	var others sync.WaitGroup
	if l.o.Announcer != nil {
		others.Go(func() { l.o.Announcer.Announce(l.Tasks.Context, list) })
	}
	l.Apply(list)
	others.Wait()
}

// Apply implements node.Node.ApplyListing: it compares a list with this node's cache, usually in the background. When
// the node closes, the lists that are still waiting are compared at once. Cached objects that contradict a list are
// thus marked as suspect on the disk, and are revalidated after a restart.
func (l *Cache) Apply(list *object.Listing) {
	if l.o.Validity.Buckets.Load().Configured(list.Bucket) == nil {
		return
	}
	if list.Scope != nil {
		l.complete.add(list)
	}
	l.o.Entries.Listed.Add(list)
	p := &pendingList{Listing: *list, compared: make([]sync.Once, len(list.Entries))}
	if !slices.IsSortedFunc(p.Entries, byName) { // a directory bucket's lists are unsorted
		p.Entries = slices.SortedFunc(slices.Values(p.Entries), byName)
	}
	if !l.addPending(p) {
		l.compareAll(p)
		return
	}
	l.Tasks.Start(func() {
		_ = pause.For(l.Tasks.Context, timing.CompareAfter)
		l.compareAll(p)
		l.mu.Lock()
		defer l.mu.Unlock()
		others := slices.DeleteFunc(slices.Clone(*l.pending.Load()), func(o *pendingList) bool { return o == p })
		l.pending.Store(&others)
	})
}

func byName(a, b object.ListEntry) int { return strings.Compare(a.Name, b.Name) }

// addPending queues a list for comparison. It returns false if the queue is full.
func (l *Cache) addPending(p *pendingList) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.Pending() == maxPending {
		return false
	}
	l.pending.Store(new(append(slices.Clone(*l.pending.Load()), p)))
	return true
}

// Pending returns how many lists wait for their comparison.
func (l *Cache) Pending() int { return len(*l.pending.Load()) }

func (l *Cache) compareAll(p *pendingList) {
	for i := range p.Entries {
		l.compareOnce(p, i)
	}
}

// CompareKey compares a key's cached data with the lists that still wait for their background comparison. Every read
// calls CompareKey before it looks in the cache.
func (l *Cache) CompareKey(key *object.Key) {
	if l.complete.isInUse.Load() {
		l.endUnlisted(*key)
	}
	for _, p := range *l.pending.Load() {
		if p.Bucket != key.Bucket || p.OriginID != key.OriginID {
			continue
		}
		i := sort.Search(len(p.Entries), func(i int) bool { return p.Entries[i].Name >= key.Name })
		for ; i < len(p.Entries) && p.Entries[i].Name == key.Name; i++ {
			l.compareOnce(p, i)
		}
	}
}

func (l *Cache) compareOnce(p *pendingList, i int) {
	p.compared[i].Do(func() {
		e := &p.Entries[i]
		key := p.Key(e)
		// Attach the list entry to the running fetches of the key's info first, and compare the stored info second. In
		// this order no fetch is missed: a fetch has either already stored its info, which is compared below, or will
		// compare its info with the attached entry itself.
		l.o.MarkFetches(key, e)
		// Drop any 404 that this node has copied from the key's owner. Do not call Changed for it, because the owner
		// makes that call.
		l.o.Copies.DropAbsence(key)
		l.compareStored(key, e, &p.Listing)
		l.compareCopies(key, e)
	})
}

// compareStored compares an object's stored info with its list entry. If they differ, it marks the info as suspect,
// which forces a revalidation. If they match and mayRenew allows it, the match counts as a revalidation and extends the
// info's freshness.
func (l *Cache) compareStored(key object.Key, e *object.ListEntry, list *object.Listing) {
	if l.Store.LacksInfo(key) { // true for most names in a list
		l.endNotFound(key)
		return
	}
	info, ok := l.Store.Info(key)
	switch {
	// The info exists but cannot be read now. Drop it, because it might later be read and served without a comparison.
	case !ok && l.Store.HasInfo(key):
		l.o.Entries.DropInfo(key, object.Version{})
	case !ok:
		l.endNotFound(key)
	case validity.IsSuspect(&info), isBehind(list, e, &info):
		return
	case entries.Differs(&info, e):
		l.o.Entries.MarkSuspect(key, info.Version)
		l.o.Validity.Bucket(key).Count.ListedSuspect.Inc()
		l.reportChange(key, &info, e, list)
	case mayRenew(l.o.Validity.Bucket(key), list, &info) && isRenewable(&info, e, list.Sent) &&
		l.o.Validity.CheckPurges(key, &info) == purge.Alive:
		if l.Store.Extend(key, info.Version, list.Sent) == nil {
			l.o.Validity.Bucket(key).Count.ListedRenewed.Inc()
		}
	}
}

// isBehind reports whether a replica lists an object with no later date than the primary's info has.
func isBehind(list *object.Listing, e *object.ListEntry, info *object.Info) bool {
	hasDate := !e.LastModified.IsZero()
	return list.Replica && !info.Replica && hasDate && e.LastModified.Unix() <= info.LastModified.Unix()
}

// endNotFound drops the cached 404 of a key that has appeared in a list.
func (l *Cache) endNotFound(key object.Key) {
	err, purgeIndex := l.o.Entries.Negative.Get(key)
	if err == nil || err.Status != http.StatusNotFound {
		return
	}
	l.o.Entries.Negative.Remove(key)
	l.o.Validity.Bucket(key).Count.ListedSuspect.Inc()
	if !err.Replica && l.o.Validity.CheckKey(key, purgeIndex) == purge.Alive {
		l.o.Changed(key, object.Version{})
	}
}

// reportChange calls Options.Replaced if a list shows that a cached object was replaced without a purge. The list must
// be newer than the info, and must show a different ETag or size. A different date alone proves nothing, because stores
// round dates in different ways.
func (l *Cache) reportChange(key object.Key, info *object.Info, e *object.ListEntry, list *object.Listing) {
	hasOtherBytes := entries.Differs(info, &object.ListEntry{ETag: e.ETag, Size: e.Size})
	if hasOtherBytes && !list.Replica && !info.Replica && list.Sent.After(info.Validated) &&
		l.o.Validity.CheckPurges(key, info) == purge.Alive {
		l.o.Replaced(key, info)
	}
}

// compareCopies drops two kinds of cached data if they differ from the list entry: the key's object in the hot set, and
// the copy that this node has made from the key's owner.
func (l *Cache) compareCopies(key object.Key, e *object.ListEntry) {
	if hot, ok := l.Store.Hot(key); ok && entries.Differs(&hot.Info, e) {
		l.Store.DropHot(key)
	}
	if info := l.o.Copies.Info(key); info != nil && entries.Differs(info, e) {
		l.o.Copies.Drop(key)
	}
}

// mayRenew reports whether a list may extend the freshness of an info. A list also shows the objects that S3 now
// denies, so the bucket must be exclusive. A client must have requested the list, the list must come from the bucket's
// first replica, and the list must be at least timing.MinRenewal newer than the info.
func mayRenew(b *buckets.Bucket, list *object.Listing, info *object.Info) bool {
	if !b.Writes.IsExclusive {
		return false
	}
	return !list.IsOwn && !list.Replica && list.Sent.Sub(info.Validated) >= timing.MinRenewal
}

// isRenewable reports whether a list entry that matches an info has enough detail to count as a revalidation of the
// info.
func isRenewable(info *object.Info, e *object.ListEntry, at time.Time) bool {
	isFull := e.ETag != "" && e.Size >= 0 && !e.LastModified.IsZero() && info.Strong() && !info.LastModified.IsZero()
	return isFull && !info.Replica && e.Class == info.Class() && info.IsRenewableAt(at)
}
