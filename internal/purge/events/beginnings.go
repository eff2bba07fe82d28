package events

import (
	"encoding/binary"
	"maps"
	"strings"

	"rookery/internal/lib/wire"
	"rookery/internal/object"
)

// beginning says since when a bucket has had events for its present objects. Readers get nothing from before.
type beginning struct {
	origin uint64 // as in Bucket
	at     position
	// isPrivate says that the events have needed credentials, so the bucket begins anew if it becomes public.
	isPrivate bool
}

// privateMark precedes a name in a second stored entry if its beginning is private. Releases before 0.10.0 take that
// entry for a bucket that has left the configuration.
const privateMark = "\x00"

// pending is the position of a beginning on a node without a lease. Such a node may be behind, and the entries that
// it lacks may be from before the change. No cursor is later.
var pending = endOf(lastIndex)

// lastSkipped returns the index of the last entry before a beginning's position.
func (b beginning) lastSkipped() uint64 {
	if b.at.offset == 0 && b.at.index > 0 {
		return b.at.index - 1
	}
	return b.at.index
}

// beginnings are those of a journal's buckets. Immutable.
type beginnings struct {
	byName     map[string]beginning // with the keys of Buckets
	hasPending bool
}

func newBeginnings(byName map[string]beginning) *beginnings {
	all := &beginnings{byName: byName}
	for _, b := range byName {
		all.hasPending = all.hasPending || b.at == pending
	}
	return all
}

// fromTheStart returns the beginnings of buckets that have always had their events.
func fromTheStart(buckets Buckets) *beginnings {
	byName := map[string]beginning{}
	for name, b := range buckets {
		byName[name] = beginning{origin: b.Origin}
	}
	return newBeginnings(byName)
}

func (all *beginnings) of(bucket string) beginning { return entryOf(all.byName, bucket) }

// renewed returns the beginnings for other buckets, on a node that has applied the log up to an index. A name that has
// left the configuration keeps an entry if it has passed to object.Every, whose own beginning is too early for it.
func (all *beginnings) renewed(buckets Buckets, applied uint64, isLeased bool) *beginnings {
	next := func(name string) beginning {
		old, b := all.of(name), entryOf(buckets, name)
		origin, isPrivate := b.Origin, !b.IsPublic
		isOpened := old.isPrivate && b.IsPublic
		switch {
		case origin == 0:
			return beginning{}
		case origin == old.origin && !isOpened:
			return beginning{origin, old.at, isPrivate}
		case !isLeased:
			return beginning{origin, pending, isPrivate}
		}
		// The position is after every cursor so far. That includes those of a beginning at the same index.
		at := position{index: applied + 1}
		if old.at.index > applied {
			at.index++
		}
		return beginning{origin, at, isPrivate}
	}
	byName, every := map[string]beginning{}, next(object.Every)
	for name := range all.byName {
		if b := next(name); b != every {
			byName[name] = b
		}
	}
	for name := range buckets {
		byName[name] = next(name)
	}
	return newBeginnings(byName)
}

// settled returns the beginnings with the pending ones after an entry.
func (all *beginnings) settled(index uint64) *beginnings {
	byName := maps.Clone(all.byName)
	for name, b := range byName {
		if b.at == pending {
			byName[name] = beginning{b.origin, endOf(index), b.isPrivate}
		}
	}
	return newBeginnings(byName)
}

func (all *beginnings) encode() (out []byte) {
	out = []byte{format}
	add := func(name string, b beginning) {
		out = binary.AppendUvarint(wire.AppendText(out, name), b.origin)
		out = binary.AppendUvarint(binary.AppendUvarint(out, b.at.index), uint64(b.at.offset))
	}
	for name, b := range all.byName {
		add(name, b)
		if b.isPrivate {
			add(privateMark+name, beginning{})
		}
	}
	return out
}

// decodeBeginnings returns none if they are damaged, so that all buckets begin anew.
func decodeBeginnings(b []byte) *beginnings {
	if len(b) == 0 || b[0] != format {
		return new(beginnings)
	}
	byName := map[string]beginning{}
	for r := wire.NewReader(b[1:]); !r.Done(); {
		name, origin := r.Text(), r.Uvarint()
		b := beginning{origin: origin, at: position{r.UpTo(lastIndex), uint32(r.UpTo(lastOffset))}}
		name, isMark := strings.CutPrefix(name, privateMark)
		if isMark {
			b = byName[name]
			b.isPrivate = true
		}
		byName[name] = b
		if r.Failed() {
			return new(beginnings)
		}
	}
	return newBeginnings(byName)
}
