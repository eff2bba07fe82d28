package node

import (
	"context"

	"rookery/internal/object"
	"rookery/node/flight"
)

// byteSource is a place that may have bytes of an object, and is asked before S3. Safe for concurrent use.
type byteSource interface {
	// openBytes opens the wanted bytes of a version with a strong ETag, or only the first of them, up to end. get is
	// nil if the source lacks the first byte, or fails; the next source is asked then. The source limits its own wait.
	// Several readers may wait for the bytes, so its request ends with the node, and ctx is only for traces.
	openBytes(ctx context.Context, want versionRange) (get *flight.Get, end int64)
}

// interval is the bytes [from, to) of an object.
type interval struct{ from, to int64 }

// flightNode implements flight.Node: it passes each call of package flight to the part that owns the subject.
type flightNode struct {
	validity *validity
	entries  *entries
	replaced *replacements
	sources  []byteSource // in the order in which they are asked
}

// Floor implements flight.Node.
func (f *flightNode) Floor(key object.Key, info *object.Info) object.PurgeIndex {
	return f.validity.purgeMark(key, info)
}

// DropInfo implements flight.Node.
func (f *flightNode) DropInfo(key object.Key, v object.Version) { f.replaced.handleGone(key, v) }

// KeepHot implements flight.Node.
func (f *flightNode) KeepHot(key object.Key, info *object.Info, body []byte, changes uint64) {
	if f.entries.spread.owns(key, 0, info.Size) {
		f.entries.putHot(key, info, body, changes)
	}
}

// FormerOwner implements flight.Node. It returns the bytes of the first source that has some. Without a strong ETag
// no source could prove that its bytes are of this version.
func (f *flightNode) FormerOwner(
	ctx context.Context, key object.Key, pin object.Pin, mark object.PurgeIndex, from, to int64,
) (*flight.Get, int64) {
	if !pin.Strong() {
		return nil, 0
	}
	want := versionRange{key: key, pin: pin, mark: mark, bytes: interval{from, to}}
	for _, source := range f.sources {
		if get, end := source.openBytes(ctx, want); get != nil {
			return get, end
		}
	}
	return nil, 0
}
