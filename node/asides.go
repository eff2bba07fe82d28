package node

import (
	"errors"

	"rookery/internal/object"
)

// This file keeps versions in order while ranges of an uncached object are fetched in parallel (by asides; see
// maxAsides). Once a reader has seen a version, the key's main info fetch must not store or return an older one. An
// aside therefore either shows its version to the main fetch before that has a response, or waits for the main fetch.

// errContradicted means that an aside has returned another version than the response of the main fetch. Either may be
// the newer one, so the main fetch repeats its request.
var errContradicted = errors.New("a parallel request has got another version")

// awaitMain makes an aside wait for the key's main info fetch if it must, and reports whether it has waited. The
// parameter now is the info in the aside's response, or nil for a 404. The aside does not wait if its response is not
// cacheable or has the stored version, or if nothing is cached and the main fetch accepts the version.
func (r *resolver) awaitMain(f *infoFetch, key object.Key, now *object.Info) bool {
	if f.beside == nil {
		return false
	}
	if now != nil {
		stored, isStored := r.Store.Info(key)
		if !r.validity.Lifetime(key, now).Keep || isStored && stored.Version == now.Version {
			return false
		}
		if r.cachedInfo(f, key) == nil && f.beside.acceptShown(now, f) {
			return false
		}
	}
	<-f.beside.done
	return true
}

// acceptShown records that an aside returns info to its reader. It returns false if the main fetch f cannot compare its
// own response with that version. A fetch that revalidates cannot, because it may get a 304.
func (f *infoFetch) acceptShown(info *object.Info, aside *infoFetch) bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	awaitsS3 := f.isLatest && f.state == asking && !f.hasResponse && !f.isNewer()
	isOtherVersion := f.shown != nil && f.shown.Version != info.Version
	if !awaitsS3 || !info.Strong() || isOtherVersion || len(f.shownParts) == maxAsides {
		return false
	}
	f.shown, f.shownParts = info, append(f.shownParts, aside.part)
	return true
}

// compareWithShown returns errContradicted if the fetch's first response differs from the version that its asides have
// returned. info is nil for a 404 or 403. Later responses always pass, because their requests were sent afterwards.
func (f *infoFetch) compareWithShown(info *object.Info) error {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	isFirst := !f.hasResponse
	f.hasResponse = true
	if isFirst && f.shown != nil && (info == nil || info.Version != f.shown.Version) {
		return errContradicted
	}
	return nil
}

// shownInfo returns the version that the fetch's asides have returned, or nil.
func (f *infoFetch) shownInfo() *object.Info {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.shown
}
