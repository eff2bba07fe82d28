package node

import "rookery/internal/object"

// canStore reports whether the disk can store what comes from S3.
func (n *Node) canStore() bool { return n.store.Healthy() == nil }

// answeredEnd returns how far this node answers a read of [from, to) as the key's owner. It sends the
// GET of a cold range whoever owns the extent, so it also answers with what it has of such an extent.
func (n *Node) answeredEnd(key object.Key, f *found, from, to int64) int64 {
	if end := n.ownedEnd(key, f.info, from, to); end > from {
		return end
	}
	if isFetching := f.call != nil && f.call.run != nil; !isFetching && !n.isLeased(key) { // as for other copies
		return from
	}
	return n.flights.HeldEnd(key, f.info.Pin(), n.floor(key, f.info), from, object.ExtentEnd(from, to))
}

// ownedEnd returns how far this node owns the bytes [from, to) as the key's owner: through
// extent 0 and each further extent that it owns. A version without a strong ETag is never split
// over nodes.
func (n *Node) ownedEnd(key object.Key, info *object.Info, from, to int64) int64 {
	isAlone := len(n.spread.ringOf(info.Size).Load().Members()) < 2 && n.spread.owns(key, 0, info.Size)
	if !info.Strong() || isAlone {
		return to
	}
	end := from
	for end < to {
		if extent := object.ExtentOf(end); extent != 0 && !n.spread.owns(key, extent, info.Size) {
			break
		}
		end = object.ExtentEnd(end, to)
	}
	return end
}

// IsStored reports whether this node has stored an extent of an object, and no purge covers its bytes.
func (n *Node) IsStored(key object.Key, info *object.Info, extent int64) bool {
	from := extent * object.ExtentBytes
	key = n.Placed(key)
	return n.isStored(key, info.Pin(), from, min(from+object.ExtentBytes, info.Size), n.floor(key, info))
}

// isStored reports whether all bytes of [from, to) are stored and not dead under the floor.
func (n *Node) isStored(key object.Key, pin object.Pin, from, to int64, floor object.PurgeIndex) bool {
	return n.flights.StoredEnd(key, pin, floor, from, to) == to
}

// setCallBody answers with the bytes of a small object that the reader's call has fetched. It
// returns false if there are none.
func (n *Node) setCallBody(c *call, floor object.PurgeIndex, a *object.Result) bool {
	if c == nil || c.run == nil {
		return false
	}
	body := c.run.SmallBody(floor)
	if body == nil {
		return false
	}
	a.SetBytes(a.Offset, body[a.Offset:a.Offset+a.Length])
	return true
}
