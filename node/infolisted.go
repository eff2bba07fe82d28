package node

import (
	"rookery/internal/object"
	"rookery/node/internal/entries"
	"rookery/node/internal/validity"
)

// This file compares the answer of an info fetch with the lists that arrived while it was in progress.

// listedEntry is a key's entry in those lists.
type listedEntry struct {
	object.ListEntry
	at     uint64 // requestClock of the first list
	varies bool   // the lists differ from each other
}

// markListed records an entry in the info fetches for its key, whose answers may be older than the list.
// It waits for info fetches that are storing their answer.
func (t *infoFetches) markListed(key object.Key, e *object.ListEntry) {
	var marked []*infoFetch
	t.mu.Lock()
	for f := t.byKey[key.Hash()].latest; f != nil; f = f.prev {
		f.addListed(e)
		marked = append(marked, f)
	}
	t.mu.Unlock()
	for _, f := range marked {
		f.storing.Lock()
		f.storing.Unlock() //nolint:staticcheck // the lock is only waited for
	}
}

// addListed records an entry. The caller holds infoFetches.mu.
func (f *infoFetch) addListed(e *object.ListEntry) {
	if f.listed == nil {
		f.listed = &listedEntry{ListEntry: *e, at: f.table.requests.tick()}
	}
	f.listed.varies = f.listed.varies || f.listed.ListEntry != *e
}

// contradictsList reports whether the fetch's answer may be older than a list that this node got before the
// reader arrived. arrived is a value of requestClock, and info is nil for a 404. The caller holds infoFetches.mu.
func (f *infoFetch) contradictsList(info *object.Info, arrived uint64) bool {
	l := f.listed
	return l != nil && l.at <= arrived && (l.varies || info == nil || entries.Differs(info, &l.ListEntry))
}

// isOlderThanList reports whether the fetch is published, and its answer contradicts a list (see
// contradictsList). The caller holds infoFetches.mu.
func (f *infoFetch) isOlderThanList(arrived uint64) bool {
	return f.isPublished() && (f.err == nil || validity.IsAbsent(f.err)) && f.contradictsList(f.info, arrived)
}

// isOlderThanList calls infoFetch.isOlderThanList under the lock.
func (t *infoFetches) isOlderThanList(f *infoFetch, arrived uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return f.isOlderThanList(arrived)
}

// isListedOtherwise reports whether info contradicts any list that has arrived during the fetch. The caller
// holds f.storing.
func (f *infoFetch) isListedOtherwise(info *object.Info) bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.contradictsList(info, f.table.requests.now())
}
