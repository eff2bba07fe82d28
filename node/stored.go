package node

import "rookery/internal/object"

// canStore reports whether the disk can store what comes from S3.
func (n *Node) canStore() bool { return n.store.Healthy() == nil }

// ownedEnd returns how far this node answers a read of [from, to) as the key's owner: through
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
func (n *Node) isStored(key object.Key, pin object.Pin, from, to int64, floor object.Note) bool {
	return n.flights.StoredEnd(key, pin, floor, from, to) == to
}

// setCallBody answers with the bytes of a small object that the reader's call has fetched. It
// returns false if there are none.
func (n *Node) setCallBody(c *call, floor object.Note, a *object.Answer) bool {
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
