package events

import (
	"strings"

	"rookery/internal/lib/wakeup"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// Bucket says which objects a name stands for.
type Bucket struct {
	// Origin is the bucket's origin ID, or 0 if the bucket has no events.
	Origin uint64
	// IsAmbiguous says that purges for the objects of another store reach the bucket too.
	IsAmbiguous bool
	// IsPublic says that clients without credentials may read the events.
	IsPublic bool
}

// Buckets are a node's buckets, by the names that clients use. The entry of object.Every stands for all other names.
type Buckets map[string]Bucket

// entryOf returns the entry for a bucket's name, or else that of object.Every.
func entryOf[T any](entries map[string]T, bucket string) T {
	if e, ok := entries[bucket]; ok {
		return e
	}
	return entries[object.Every]
}

// mayName reports whether streams may get the name of an object that an order purges. A source that has checked the
// object's store gives the origin. Details can be lost on their way into the log.
func (b Bucket) mayName(o *purge.Order, d *Details) bool {
	switch {
	case d.Origin != 0: // it differs while some nodes have reloaded and others have not
		return d.Origin == b.Origin
	case strings.HasPrefix(o.ID, purge.WithholdingID):
		return false
	case strings.HasPrefix(o.ID, purge.NotificationID):
		return !b.IsAmbiguous
	case strings.HasPrefix(o.ID, purge.WriteID):
		return !b.IsAmbiguous || *d != Details{}
	}
	return true
}

// Show sets the buckets, before or after Start. A bucket whose events are turned on, which shows other objects than
// before, or which becomes public, begins anew: its readers get a Reset, and none of its earlier events. The feed keeps
// the map.
func (f *Feed) Show(buckets Buckets) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.buckets.Store(&buckets)
	f.renewBeginnings()
	wakeup.Send(f.begun)
}

// renewBeginnings brings the journal's beginnings up to date with the buckets. The caller holds mu.
func (f *Feed) renewBeginnings() {
	j := f.journal.Load()
	if j == nil {
		return
	}
	before := j.beginnings.Load()
	now := before.renewed(*f.buckets.Load(), f.o.State.PurgeIndex().Applied, f.o.State.Leased(f.o.Now()))
	j.beginnings.Store(now)
	for r := range f.readers {
		b, old := now.of(r.filter.Bucket), before.of(r.filter.Bucket)
		if isSame := b.origin == old.origin && b.at == old.at; b.origin != 0 && !isSame {
			r.needsReset, r.idle = true, false
			wakeup.Send(r.ready)
		}
	}
}

// settleBeginnings gives the pending beginnings their place in the log, if the node has caught up. The caller holds mu.
func (f *Feed) settleBeginnings(j *journal) {
	if all := j.beginnings.Load(); all.hasPending && f.o.State.Leased(f.o.Now()) {
		j.beginnings.Store(all.settled(j.extent().through))
		wakeup.Send(f.begun)
	}
}
