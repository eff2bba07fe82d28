package node

import (
	"net/http"
	"strings"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// ApplyListing compares a list with what this node has cached or is fetching. When it returns, no read
// that arrives at this node gets an answer from here that is older than the list: what differs is
// revalidated first. Infos that the list confirms are renewed. Safe for concurrent use.
func (n *Node) ApplyListing(l *object.Listing) {
	if n.buckets.Load().configured(l.Bucket) == nil {
		return
	}
	keys := make([]object.Key, len(l.Entries))
	for i := range l.Entries {
		keys[i] = object.Key{Bucket: l.Bucket, Place: l.Place, Name: l.Entries[i].Name}
	}
	n.listed.add(keys, l.Entries)
	n.markCalls(keys, l.Entries) // before the comparisons, so that whatever a call stores is seen below or is marked by the call
	for i, key := range keys {
		n.compareStored(key, &l.Entries[i], l)
		n.compareCopies(key, &l.Entries[i])
	}
	n.renewals.start()
}

// compareStored marks a stored info that differs from an entry as suspect, and renews an equal one.
func (n *Node) compareStored(key object.Key, e *object.ListEntry, l *object.Listing) {
	info, ok := n.store.Info(key)
	switch {
	case !ok:
		if err, _ := n.absences.get(key); err != nil && err.Status == http.StatusNotFound {
			n.absences.remove(key)
			n.policy(key).count.listedSuspect.Inc()
		}
	case isSuspect(&info):
	case differs(&info, e):
		n.markSuspect(key, info.Version)
		n.policy(key).count.listedSuspect.Inc()
	case !l.Replica && l.Sent.After(info.Validated) && isRenewable(&info, e) && n.verdict(key, &info) == purge.Alive:
		n.renewals.add(key, info.Version, l.Sent)
	}
}

// compareCopies drops copies that differ from an entry.
func (n *Node) compareCopies(key object.Key, e *object.ListEntry) {
	if hot, ok := n.store.Hot(key); ok && differs(&hot.Info, e) {
		n.store.DropHot(key)
	}
	if info := n.copies.info(key); info != nil && differs(info, e) {
		n.copies.drop(key)
	}
}

// differs reports whether an entry is of another version than an info, in what both name. Headers have
// whole seconds.
func differs(info *object.Info, e *object.ListEntry) bool {
	return e.ETag != "" && info.ETag != "" && bareETag(e.ETag) != bareETag(info.ETag) || e.Size >= 0 && e.Size != info.Size ||
		!e.LastModified.IsZero() && !info.LastModified.IsZero() && e.LastModified.Unix() != info.LastModified.Unix()
}

func bareETag(etag string) string { return strings.Trim(etag, `"`) }

// isRenewable reports whether an entry that does not differ confirms all of an info. A list says nothing
// about headers that change by themselves. Expires and Age count from the time of their own answer.
func isRenewable(info *object.Info, e *object.ListEntry) bool {
	isFull := e.ETag != "" && e.Size >= 0 && !e.LastModified.IsZero() && info.Strong() && !info.LastModified.IsZero()
	return isFull && !info.Replica && !hasChangingHeaders(info) && info.Get("Expires") == "" && info.Get("Age") == ""
}

// isSuspect reports whether a stored info must be revalidated before any use: see markSuspect.
func isSuspect(info *object.Info) bool { return info.Validated.IsZero() }

// markSuspect makes the next read of a stored version revalidate it. It erases the time of validation, so
// the mark survives a restart, and older releases take the info for stale.
func (n *Node) markSuspect(key object.Key, v object.Version) {
	if err := n.store.Suspect(key, v); err != nil {
		n.dropInfo(key, v)
	}
	n.changes.add(key)
	if hot, ok := n.store.Hot(key); ok && hot.Info.Version == v {
		n.store.DropHot(key) // after the change of the stored info; see putHot
	}
}

// listedEntry is what lists have said about a key while a call was in progress.
type listedEntry struct {
	object.ListEntry
	at     uint64 // requestClock of the first list
	varies bool   // the lists differ from each other
}

// markCalls records the entries in the calls for their keys, whose answers may be older than the list.
// It waits for calls that are storing their answer.
func (n *Node) markCalls(keys []object.Key, entries []object.ListEntry) {
	var marked []*call
	n.mu.Lock()
	for i := 0; i < len(keys) && len(n.calls) > 0; i++ {
		for c := n.calls[keys[i].Hash()]; c != nil; c = c.prev {
			if c.listed == nil {
				c.listed = &listedEntry{ListEntry: entries[i], at: n.requests.tick()}
			}
			c.listed.varies = c.listed.varies || c.listed.ListEntry != entries[i]
			marked = append(marked, c)
		}
	}
	n.mu.Unlock()
	for _, c := range marked {
		c.storing.Lock()
		c.storing.Unlock() //nolint:staticcheck // the lock is only waited for
	}
}

// contradictsList reports whether a call's answer may be older than a list that this node got before
// requestClock was arrived. info is nil for a 404. The caller holds Node.mu.
func (c *call) contradictsList(info *object.Info, arrived uint64) bool {
	l := c.listed
	return l != nil && l.at <= arrived && (l.varies || info == nil || differs(info, &l.ListEntry))
}

// isOlderThanList is contradictsList for a call that may not be answered yet. The caller holds Node.mu.
func (c *call) isOlderThanList(arrived uint64) bool {
	select {
	case <-c.done:
		return (c.err == nil || isAbsent(c.err)) && c.contradictsList(c.info, arrived)
	default:
		return false
	}
}

// isListedOtherwise is contradictsList for readers that arrive from now on. The caller holds c.storing.
func (n *Node) isListedOtherwise(c *call, info *object.Info) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return c.contradictsList(info, n.requests.now())
}
