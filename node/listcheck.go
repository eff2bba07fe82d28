package node

import (
	"context"
	"net/http"
	"sync"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/lists"
	"rookery/node/internal/timing"
)

// listCheck compares the lists that S3 returns with what this node has cached or is fetching, so that no later read
// returns an older version than a list has shown. It implements lists.Node. Safe for concurrent use.
type listCheck struct {
	common
	validity  *validity
	entries   *entries
	copies    *copies
	fetches   *infoFetches
	announcer Announcer // nil for a single node

	pending lists.Pending
}

// IsLeased implements lists.Node.
func (c *listCheck) IsLeased(key object.Key) bool { return c.validity.isLeased(key) }

// OwnerOf implements lists.Node.
func (c *listCheck) OwnerOf(key object.Key) string {
	if owners := c.spread.owners(key, 0, 0); len(owners) > 0 && owners[0] != c.name {
		return owners[0]
	}
	return ""
}

// FailedOwner implements lists.Node.
func (c *listCheck) FailedOwner(ctx context.Context, err error) { c.count.failedOwner(ctx, err) }

// Announce implements lists.Node and Node.Announce.
func (c *listCheck) Announce(l *object.Listing) {
	if len(l.Entries) == 0 {
		return
	}
	var others sync.WaitGroup
	if c.announcer != nil {
		others.Go(func() { c.announcer.Announce(c.tasks.ctx, l) })
	}
	c.apply(l)
	others.Wait()
}

// apply implements Node.ApplyListing.
func (c *listCheck) apply(l *object.Listing) {
	if c.validity.buckets.Load().configured(l.Bucket) == nil {
		return
	}
	c.entries.listed.Add(l)
	c.pending.CompareLater(c.tasks.ctx, l, c.tasks.start)
}

// compare compares one entry of a list.
func (c *listCheck) compare(l *object.Listing, e *object.ListEntry) {
	key := l.Key(e)
	c.fetches.markListed(key, e) // first, so that a fetch either has stored its info or will compare it itself
	c.compareStored(key, e, l)
	c.compareCopies(key, e)
}

// compareStored marks a stored info that differs from an entry as suspect, and renews an equal one.
func (c *listCheck) compareStored(key object.Key, e *object.ListEntry, l *object.Listing) {
	info, ok := c.store.Info(key)
	switch {
	case !ok:
		if err, _ := c.entries.negative.get(key); err != nil && err.Status == http.StatusNotFound {
			c.entries.negative.remove(key)
			c.validity.bucket(key).count.listedSuspect.Inc()
		}
	case isSuspect(&info):
	case lists.Differs(&info, e):
		c.entries.markSuspect(key, info.Version)
		c.validity.bucket(key).count.listedSuspect.Inc()
	case !l.Replica && l.Sent.Sub(info.Validated) >= timing.MinRenewal && isRenewable(&info, e) &&
		c.validity.checkPurges(key, &info) == purge.Alive:
		if c.store.Extend(key, info.Version, l.Sent) == nil {
			c.validity.bucket(key).count.listedRenewed.Inc()
		}
	}
}

// compareCopies drops copies that differ from an entry.
func (c *listCheck) compareCopies(key object.Key, e *object.ListEntry) {
	if hot, ok := c.store.Hot(key); ok && lists.Differs(&hot.Info, e) {
		c.store.DropHot(key)
	}
	if info := c.copies.info(key); info != nil && lists.Differs(info, e) {
		c.copies.drop(key)
	}
}

// isRenewable reports whether an entry that does not differ confirms all of an info. A list cannot confirm
// changingHeaders. Expires and Age count from the time of their own answer.
func isRenewable(info *object.Info, e *object.ListEntry) bool {
	isFull := e.ETag != "" && e.Size >= 0 && !e.LastModified.IsZero() && info.Strong() && !info.LastModified.IsZero()
	return isFull && !info.Replica && !hasChangingHeaders(info) && info.Get("Expires") == "" && info.Get("Age") == ""
}
