package node

import (
	"time"

	"rookery/internal/object"
)

// This file keeps the ranges of one download from mixing versions. Tools open a file with a HEAD or a
// list, and then read ranges without naming the version.

const (
	// justConfirmed is the age below which no HEAD is confirmed again.
	justConfirmed = time.Second
	// maxExpiring is the longest time before an object expires in which a HEAD is confirmed. It is at
	// most a tenth of the lifetime.
	maxExpiring = time.Minute
)

// confirmsHead reports whether S3 must confirm an info of an age before a client's HEAD gets it. It must
// if later ranges could come from S3: some bytes are missing, or the info expires soon. isWhole is only
// called if it matters.
func (n *Node) confirmsHead(ask *object.ReadRequest, life object.Lifetime, age time.Duration, isWhole func() bool) bool {
	isImmutable := life.Immutable || ask.Key.Version != "" && ask.Key.Version != "null"
	if ask.Purpose != object.ToOpen || isImmutable || age < justConfirmed || ask.OnlyStored() {
		return false
	}
	switch n.freshness(ask.Key).OnHead {
	case object.ConfirmAlways:
		return true
	case object.ConfirmPartial:
		return life.Fresh-age <= min(life.Fresh/10, maxExpiring) || !isWhole()
	}
	return false
}

// isWhollyStored reports whether this node has all bytes of an object. It cannot tell for several extents.
func (n *Node) isWhollyStored(key object.Key, info *object.Info) bool {
	return info.Size <= object.ExtentBytes && n.isStored(key, info.Pin(), 0, info.Size, n.floor(key, info))
}

// mayMixVersions reports whether an ask is for a part of an object, by a client that would not notice
// if the next part were of another version.
func mayMixVersions(ask *object.ReadRequest, size int64) bool {
	if ask.HeadOnly || ask.Purpose == object.ToReadPinned {
		return false
	}
	from, to, err := ask.Range.Resolve(size)
	return err != nil || to-from != size
}
