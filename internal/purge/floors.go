package purge

import (
	"iter"
	"maps"

	"github.com/armon/go-radix"
)

// floor holds the numbers of the newest hard and the newest soft purge of one scope. Objects
// with a note below hard are dead, below soft they are stale.
type floor struct{ hard, soft uint64 }

func (f *floor) raise(number uint64, soft bool) {
	if soft {
		f.soft = max(f.soft, number)
	} else {
		f.hard = max(f.hard, number)
	}
}

func (f *floor) join(o floor) {
	f.hard, f.soft = max(f.hard, o.hard), max(f.soft, o.soft)
}

func (f floor) newest() uint64 { return max(f.hard, f.soft) }

// bucketFloors are the floors of one bucket, but for the hard ones of single objects: those are in
// the table of all buckets.
type bucketFloors struct {
	seed     uint64 // of the hashes of its names
	written  uint64 // highest number that the bucket has in the table
	whole    floor
	objects  map[string]floor // soft ones
	tags     map[string]floor
	prefixes *radix.Tree // of floor
	// trim is the highest trim mark. A floor below it may have been removed.
	trim   uint64
	newest uint64 // highest number above: objects with at least this note are alive
	// unnamed is the highest number of a purge that State.recent does not have. It ends all older lists.
	unnamed uint64
}

func newBucketFloors(seed uint64) *bucketFloors {
	return &bucketFloors{seed: seed, objects: make(map[string]floor), tags: make(map[string]floor), prefixes: radix.New()}
}

func (b *bucketFloors) raise(s Scope, number uint64, soft bool) {
	b.newest = max(b.newest, number)
	switch s.Kind {
	case Object:
		f := b.objects[s.Name]
		f.raise(number, soft)
		b.objects[s.Name] = f
	case Tag:
		f := b.tags[s.Name]
		f.raise(number, soft)
		b.tags[s.Name] = f
	case Prefix:
		var f floor
		if old, ok := b.prefixes.Get(s.Name); ok {
			f = old.(floor)
		}
		f.raise(number, soft)
		b.prefixes.Insert(s.Name, f)
	case Bucket:
		b.whole.raise(number, soft)
	}
}

// over returns the combined floor of an object.
func (b *bucketFloors) over(name string, tags Tags) floor {
	f := b.whole
	f.join(b.objects[name])
	if b.prefixes.Len() > 0 {
		b.prefixes.WalkPath(name, func(_ string, v any) bool {
			f.join(v.(floor))
			return false
		})
	}
	if len(b.tags) > 0 && tags != nil {
		f.join(b.overTags(tags))
	}
	return f
}

// overTags is a separate function because variables that a loop over an iterator changes are
// allocated on the heap. over runs on every cache hit and must not allocate.
func (b *bucketFloors) overTags(tags Tags) (f floor) {
	for tag := range tags {
		f.join(b.tags[tag])
	}
	return f
}

// after returns the floors that are newer than mark, with mark as their trim mark.
func (b *bucketFloors) after(mark uint64) *bucketFloors {
	kept := newBucketFloors(b.seed)
	kept.written, kept.unnamed = b.written, b.unnamed
	kept.whole, kept.trim, kept.newest = b.whole, max(b.trim, mark), max(b.newest, mark)
	for name, f := range b.objects {
		if f.newest() > mark {
			kept.objects[name] = f
		}
	}
	for name, f := range b.tags {
		if f.newest() > mark {
			kept.tags[name] = f
		}
	}
	for name, f := range b.eachPrefix() {
		if f.newest() > mark {
			kept.prefixes.Insert(name, f)
		}
	}
	return kept
}

// eachPrefix yields the floors of prefixes, sorted by prefix.
func (b *bucketFloors) eachPrefix() iter.Seq2[string, floor] {
	return func(yield func(string, floor) bool) {
		b.prefixes.Walk(func(name string, v any) bool { return !yield(name, v.(floor)) })
	}
}

// each yields every floor that a trim may remove, in no order.
func (b *bucketFloors) each(yield func(floor) bool) {
	for _, all := range []iter.Seq2[string, floor]{maps.All(b.objects), maps.All(b.tags), b.eachPrefix()} {
		for _, f := range all {
			if !yield(f) {
				return
			}
		}
	}
}

// count returns the number of floors that each yields.
func (b *bucketFloors) count() int { return len(b.objects) + len(b.tags) + b.prefixes.Len() }
