package node

import (
	"net/http"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// minRenewal is by how much a list must be newer than an info to renew it. Each renewal is a write to
// the index, and some clients list many times a second.
const minRenewal = 100 * time.Millisecond

// ApplyListing has a list compared with what this node has cached or is fetching. When it returns, no read
// that arrives at this node gets an answer from here that is older than the list: what differs is
// revalidated first. Infos that the list confirms are renewed. The caller must not change the entries
// afterwards. Safe for concurrent use.
func (n *Node) ApplyListing(l *object.Listing) {
	if n.buckets.Load().configured(l.Bucket) == nil {
		return
	}
	n.listed.add(l)
	n.compareLater(newPendingList(l))
}

// compare compares one entry of a list.
func (n *Node) compare(l *object.Listing, e *object.ListEntry) {
	key := l.Key(e)
	n.markCalls(key, e) // first, so that whatever a call stores is seen below or is marked by the call
	n.compareStored(key, e, l)
	n.compareCopies(key, e)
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
	case !l.Replica && l.Sent.Sub(info.Validated) >= minRenewal && isRenewable(&info, e) && n.verdict(key, &info) == purge.Alive:
		if n.store.Extend(key, info.Version, l.Sent) == nil {
			n.policy(key).count.listedRenewed.Inc()
		}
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

// markCalls records an entry in the calls for its key, whose answers may be older than the list. It waits
// for calls that are storing their answer.
func (n *Node) markCalls(key object.Key, e *object.ListEntry) {
	var marked []*call
	n.mu.Lock()
	for c := n.calls[key.Hash()]; c != nil; c = c.prev {
		if c.listed == nil {
			c.listed = &listedEntry{ListEntry: *e, at: n.requests.tick()}
		}
		c.listed.varies = c.listed.varies || c.listed.ListEntry != *e
		marked = append(marked, c)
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
