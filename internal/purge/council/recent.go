package council

import "rookery/internal/purge"

// maxRecent bounds how many purge ids are kept. Every node must use the same value, because each node decides
// independently whether a purge repeats an earlier id.
const maxRecent = 10_000

// maxOrderBytes bounds the size of the scopes kept with the recent purges.
const maxOrderBytes = 8 << 20

// recentPurges are the newest purges by id.
type recentPurges struct {
	byID  map[string]recentPurge
	ids   []string // oldest first
	bytes int      // size of the scopes kept
	shed  int      // how many of the oldest ids have no scopes any more
}

type recentPurge struct {
	number uint64
	sum    [16]byte
	soft   bool
	scopes []purge.Scope // nil if dropped to save memory or restored from a snapshot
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

// put adds an order with a new id. It drops the oldest scopes and ids if they exceed their limits.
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
