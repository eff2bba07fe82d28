package purge

import (
	"iter"
	"maps"
	"strings"

	"github.com/armon/go-radix"
)

// mark is a purge mark. It holds the numbers of the newest hard and the newest soft purge of one scope. Objects
// with a purge index below hard are dead, below soft they are stale. suspect is the newest of the soft numbers that
// allows no stale response, see RevalidationID.
type mark struct{ hard, soft, suspect uint64 }

// markOf returns the mark that an order leaves on each of its scopes.
func markOf(o *Order, number uint64) mark {
	switch {
	case o.Soft:
		return mark{soft: number}
	case strings.HasPrefix(o.ID, RevalidationID):
		return mark{soft: number, suspect: number}
	}
	return mark{hard: number}
}

func (m *mark) join(o mark) {
	m.hard, m.soft, m.suspect = max(m.hard, o.hard), max(m.soft, o.soft), max(m.suspect, o.suspect)
}

func (m mark) newest() uint64 { return max(m.hard, m.soft) }

// bucketMarks are the marks of one bucket, except the hard ones of single objects: those are in
// the table of all buckets.
type bucketMarks struct {
	seed     uint64 // of the hashes of its names
	written  uint64 // highest number that the bucket has in the table
	whole    mark
	objects  map[string]mark // soft ones
	tags     map[string]mark
	prefixes *radix.Tree // of mark
	// merged is the merged mark. It replaces the marks up to this number, which may have been removed.
	merged uint64
	// causes has the highest merged mark for each writer that has not settled it, and for otherCause.
	causes map[string]uint64
	newest uint64 // highest number above: objects with at least this purge index are alive
	// unnamed is the highest number of a purge that State.recent does not have. It ends all older lists.
	unnamed uint64
	suspect uint64 // highest mark.suspect
}

func newBucketMarks(seed uint64) *bucketMarks {
	return &bucketMarks{
		seed: seed, objects: make(map[string]mark), tags: make(map[string]mark), prefixes: radix.New(),
		causes: map[string]uint64{otherCause: 0},
	}
}

func (b *bucketMarks) raise(s Scope, to mark) {
	b.newest, b.suspect = max(b.newest, to.newest()), max(b.suspect, to.suspect)
	switch s.Kind {
	case Object:
		m := b.objects[s.Name]
		m.join(to)
		b.objects[s.Name] = m
	case Tag:
		m := b.tags[s.Name]
		m.join(to)
		b.tags[s.Name] = m
	case Prefix:
		var m mark
		if old, ok := b.prefixes.Get(s.Name); ok {
			m = old.(mark)
		}
		m.join(to)
		b.prefixes.Insert(s.Name, m)
	case Bucket:
		b.whole.join(to)
	}
}

// over returns the combined mark of an object.
func (b *bucketMarks) over(name string, tags Tags) mark {
	m := b.whole
	m.join(b.objects[name])
	if b.prefixes.Len() > 0 {
		b.prefixes.WalkPath(name, func(_ string, v any) bool {
			m.join(v.(mark))
			return false
		})
	}
	if len(b.tags) > 0 && tags != nil {
		m.join(b.overTags(tags))
	}
	return m
}

// overTags is a separate function because variables that a loop over an iterator changes are
// allocated on the heap. over runs on every cache hit and must not allocate.
func (b *bucketMarks) overTags(tags Tags) (m mark) {
	for tag := range tags {
		m.join(b.tags[tag])
	}
	return m
}

// after returns the marks that are newer than upTo.
func (b *bucketMarks) after(upTo uint64) *bucketMarks {
	kept := newBucketMarks(b.seed)
	kept.written, kept.unnamed, kept.causes = b.written, b.unnamed, maps.Clone(b.causes)
	kept.whole, kept.merged, kept.newest, kept.suspect = b.whole, b.merged, b.newest, b.suspect
	for name, m := range b.objects {
		if m.newest() > upTo {
			kept.objects[name] = m
		}
	}
	for name, m := range b.tags {
		if m.newest() > upTo {
			kept.tags[name] = m
		}
	}
	for name, m := range b.eachPrefix() {
		if m.newest() > upTo {
			kept.prefixes.Insert(name, m)
		}
	}
	return kept
}

// eachPrefix yields the marks of prefixes, sorted by prefix.
func (b *bucketMarks) eachPrefix() iter.Seq2[string, mark] {
	return func(yield func(string, mark) bool) {
		b.prefixes.Walk(func(name string, v any) bool { return !yield(name, v.(mark)) })
	}
}

// each yields every mark that MergeMarks may merge, in no order.
func (b *bucketMarks) each(yield func(mark) bool) {
	for _, all := range []iter.Seq2[string, mark]{maps.All(b.objects), maps.All(b.tags), b.eachPrefix()} {
		for _, m := range all {
			if !yield(m) {
				return
			}
		}
	}
}

// count returns the number of marks that each yields.
func (b *bucketMarks) count() int { return len(b.objects) + len(b.tags) + b.prefixes.Len() }
