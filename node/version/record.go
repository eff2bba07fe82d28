package version

import (
	"slices"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/entries"
	"rookery/node/internal/validity"
)

// maxRanges limits the ranges of one key that are requested in parallel. Further readers first wait for the info.
const maxRanges = 256

// record holds the fetches of one key, and what S3 has said about the key while they ran. Table.mu guards it.
type record struct {
	fetches []*fetch  // the oldest first
	room    [1]*fetch // the memory of fetches while there is only one

	last observation
	// lastAt is when last was observed, and otherAt is when the latest observation was made that disagrees with last.
	// Both are on the Table's clock, and are 0 if there is no such observation.
	lastAt, otherAt uint64
	lastStart       uint64 // the start of the newest request that has had a response

	// updating is locked while a fetch compares its response with the cache, and changes the cache. It is locked before
	// Table.mu.
	updating diskLock
}

// diskLock is a mutex whose holder may wait for a hung disk. It is a channel, because the simulated clock of package
// testing/synctest stands still while a goroutine waits for a sync.Mutex.
type diskLock chan struct{}

func (l diskLock) Lock()   { l <- struct{}{} }
func (l diskLock) Unlock() { <-l }

// observation is what one response or list entry says about a key. The zero value stands for a 404 or 403.
type observation struct {
	info   *object.Info
	listed *object.ListEntry
}

func observationOf(info *object.Info) observation { return observation{info: info} }

// agreesWith reports whether two observations can describe the same version.
func (o observation) agreesWith(other observation) bool {
	switch {
	case o.info != nil && other.info != nil:
		a, b := o.info, other.info
		isSameWeak := !a.Strong() && a.ETag == b.ETag && a.Size == b.Size && a.LastModified.Equal(b.LastModified)
		return a.IsConfirmedBy(b) || isSameWeak
	case o.listed != nil && other.listed != nil:
		return *o.listed == *other.listed
	case o.info != nil && other.listed != nil:
		return !entries.Differs(o.info, other.listed)
	case o.listed != nil && other.info != nil:
		return other.agreesWith(o)
	}
	return o == other
}

// add records an observation that was made at the time now.
func (r *record) add(o observation, now uint64) {
	agrees := r.last.agreesWith(o)
	if !agrees {
		r.otherAt = r.lastAt
	}
	if !agrees || o.listed == nil { // a response says more than a list entry that agrees with it
		r.last = o
	}
	r.lastAt = now
}

// disputes reports whether an observation after the time start disagrees with o.
func (r *record) disputes(o observation, start uint64) bool {
	if r.last.agreesWith(o) {
		return r.otherAt > start
	}
	return r.lastAt > start
}

// choose returns the fetch that a reader should join, or nil if the reader must start one.
//
// Another fetch may bring the reader's bytes but be too old to decide the version. choose returns that fetch as the
// provider, and reduces the reader's request to a HEAD.
func (r *record) choose(n *need, rules *validity.Rules) (joined, provider *fetch) {
	if joined, provider = r.findBytes(n, rules); joined != nil {
		return joined, nil
	}
	isOwnRange := n.request.isRange() || n.request.isUnshared
	if provider != nil || isOwnRange && len(r.fetches) > maxRanges {
		n.request = request{}
	} else if isOwnRange && !n.sharesOnly {
		return nil, nil
	}
	return r.findInfo(n, rules), provider
}

// findBytes looks for a fetch that brings the reader's bytes. It returns that fetch as joined if it is new enough for
// the reader, and otherwise as the provider.
func (r *record) findBytes(n *need, rules *validity.Rules) (joined, provider *fetch) {
	for _, f := range slices.Backward(r.fetches) {
		if !f.request.overlaps(&n.request) || !f.isOpen(rules) {
			continue
		}
		isSameRange := f.request.bytes == n.request.bytes
		if f.meets(n) && (isSameRange || !n.request.isForced) {
			return f, nil
		}
		// An overwrite cannot cut one GET of the whole object, but can come between a range and the GET for the rest.
		isOnlyPart := f.request.isRange() && !n.request.isRange()
		if provider == nil && !n.request.isForced && !isOnlyPart {
			provider = f
		}
	}
	return nil, provider
}

// findInfo returns a fetch from which the reader can get the info, or nil.
func (r *record) findInfo(n *need, rules *validity.Rules) *fetch {
	for _, f := range slices.Backward(r.fetches) {
		// A forced GET can share only a HEAD that has not been sent, and replaces that HEAD.
		mayShare := !n.request.isForced || !f.isSent && !f.request.isGet
		if mayShare && !f.request.isUnshared && f.isOpen(rules) && f.meets(n) {
			return f
		}
	}
	return nil
}

// announce reports a new reader to the running fetches, except those of other ranges, so that they hedge a slow request
// sooner. wanted is the request that the reader would send by itself. Ranges that are equal only after their rounding
// to blocks are no repetition, because a crowd has many of them.
func (r *record) announce(wanted request, clientRange object.Range) {
	for _, f := range r.fetches {
		if f.isSent && !f.isPublished && (!f.request.isRange() || !wanted.isRange() || f.request.overlaps(&wanted)) {
			f.watch.Join(f.request == wanted && (!wanted.isRange() || f.clientRange == clientRange))
		}
	}
}

// isOpen reports whether the fetch can still serve new readers. The caller holds Table.mu.
func (f *fetch) isOpen(rules *validity.Rules) bool {
	switch {
	case f.isAlone, f.isRetired.Load():
		return false
	case !f.isSent:
		return true
	case !f.isPublished:
		return rules.CheckKey(f.key, f.purgeIndex) < purge.Suspect
	}
	// A published fetch stays open only if its info is not stored, and only while its body is arriving.
	return !f.chunks.HasEnded() && !f.chunks.IsGivenUp() && rules.IsFresh(f.key, f.info) &&
		rules.CheckPurges(f.key, f.info) < purge.Suspect && !f.record.disputes(observationOf(f.info), f.start)
}

// meets reports whether the fetch is new enough for a reader, and will have the info that the reader needs. The caller
// holds Table.mu.
func (f *fetch) meets(n *need) bool {
	isTooOld := n.afterArrival && f.isSent && f.start <= n.arrived
	isPartial := n.isComplete && f.request.isRange()
	return !isTooOld && !isPartial
}

// observe records the response to the fetch, and reports whether it is disputed.
func (f *fetch) observe(o observation) (isDisputed bool) {
	f.finder.mu.Lock()
	defer f.finder.mu.Unlock()
	isDisputed, f.hasResponse = f.record.disputes(o, f.start), true
	f.record.add(o, f.finder.tick())
	f.record.lastStart = max(f.record.lastStart, f.start)
	return isDisputed
}

// isDisputed reports whether a response or a list that disagrees with o has arrived since the fetch sent its request.
func (f *fetch) isDisputed(o observation) bool {
	f.finder.mu.Lock()
	defer f.finder.mu.Unlock()
	return f.record.disputes(o, f.start)
}

// hasLaterResponse reports whether S3 has already responded to a request that was sent after that of the fetch.
func (f *fetch) hasLaterResponse() bool {
	f.finder.mu.Lock()
	defer f.finder.mu.Unlock()
	return f.record.lastStart > f.start
}

// lastInfo returns the info in the latest response to any fetch of the same record, or nil.
func (f *fetch) lastInfo() *object.Info {
	f.finder.mu.Lock()
	defer f.finder.mu.Unlock()
	return f.record.last.info
}
