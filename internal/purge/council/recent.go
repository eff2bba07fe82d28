package council

import "rookery/internal/purge"

// maxRecent bounds how many purge ids are kept. Every node must use the same value, because each node decides
// independently whether a purge repeats an earlier id.
const maxRecent = 10_000

// maxOrderBytes bounds the memory for the recent purges' scopes, which list the purged objects.
const maxOrderBytes = 8 << 20

// recentPurges holds the newest purges, indexed by their ids.
type recentPurges struct {
	byID  map[string]recentPurge
	ids   []string // the ids of the recent purges, oldest first
	bytes int      // the total size of the purges whose scopes are still kept
	shed  int      // how many of the oldest purges have had their scopes dropped to save memory
}

type recentPurge struct {
	number uint64
	sum    [16]byte
	soft   bool
	scopes []purge.Scope // what was purged; nil if dropped to save memory, or if restored from a snapshot
}

// add records an order unless its id is already recorded. It returns the first order that had this id.
func (k *recentPurges) add(o *purge.Order, number uint64) recentPurge {
	if first, ok := k.byID[o.ID]; ok {
		return first
	}
	first := recentPurge{number: number, sum: sumOf(o), soft: o.Soft, scopes: o.Scopes}
	k.put(o.ID, first)
	return first
}

// put adds a purge with a new id. Above maxOrderBytes, it drops the scopes (the lists of purged objects) of the oldest
// purges. Above maxRecent, it drops the oldest purges entirely.
func (k *recentPurges) put(id string, o recentPurge) {
	if k.byID == nil {
		k.byID = make(map[string]recentPurge)
	}
	k.byID[id] = o
	k.ids = append(k.ids, id)
	k.bytes += sizeOf(&purge.Order{ID: id, Scopes: o.scopes})
	for k.bytes > maxOrderBytes || len(k.ids)-k.shed > maxRecent {
		oldest := k.byID[k.ids[k.shed]]
		k.bytes -= sizeOf(&purge.Order{ID: k.ids[k.shed], Scopes: oldest.scopes})
		oldest.scopes = nil
		k.byID[k.ids[k.shed]] = oldest
		k.shed++
	}
	for len(k.ids) > maxRecent {
		delete(k.byID, k.ids[0])
		k.ids = k.ids[1:]
		k.shed--
	}
}

func (k *recentPurges) find(id string) (recentPurge, bool) {
	o, ok := k.byID[id]
	return o, ok
}
