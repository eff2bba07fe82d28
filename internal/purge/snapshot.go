package purge

import (
	"encoding/binary"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"

	"rookery/internal/lib/wire"
	"rookery/internal/object"
)

// snapshotFormat is the first byte of a snapshot. After it come the applied number, the
// mark over all buckets, the number of buckets, and the buckets, sorted by name. A bucket
// is encoded as its name, its own mark, its merged mark, and the marks of its objects, tags
// and prefixes. Each of these three lists begins with its length and is sorted by name. A
// mark is two numbers, a name follows its length, and every number is a uvarint. The
// council's id is not included; the caller has to store it.
const snapshotFormat = 1

// maxSnapshotName is the longest name of any scope.
const maxSnapshotName = max(MaxBucketBytes, MaxTagBytes, object.MaxNameBytes)

// ErrSnapshot means that a snapshot is malformed.
var ErrSnapshot = errors.New("malformed snapshot of the floors")

// AppendSnapshot appends a snapshot for Restore to dst. It blocks changes meanwhile, but not
// cache hits.
func (s *State) AppendSnapshot(dst []byte) []byte {
	s.writing.Lock()
	defer s.writing.Unlock()
	dst = binary.AppendUvarint(append(dst, snapshotFormat), s.applied)
	dst = s.all.append(dst)
	dst = s.appendTable(binary.AppendUvarint(dst, uint64(len(s.buckets))+1))
	for _, name := range slices.Sorted(maps.Keys(s.buckets)) {
		dst = s.buckets[name].forSnapshot().append(wire.AppendText(dst, name))
	}
	return dst
}

// forSnapshot returns the marks with a merged mark in place of mark.suspect. Every release reads that, and it costs
// no bytes.
func (b *bucketMarks) forSnapshot() *bucketMarks {
	stored := *b
	stored.causes = maps.Clone(b.causes)
	stored.raiseMerged(b.suspect, nil)
	return &stored
}

func (b *bucketMarks) append(dst []byte) []byte {
	dst = binary.AppendUvarint(b.whole.append(dst), max(b.merged, b.written))
	dst = appendMarks(dst, len(b.objects), sorted(b.objects))
	dst = appendMarks(dst, len(b.tags), sorted(b.tags))
	return appendMarks(dst, b.prefixes.Len(), b.eachPrefix())
}

func sorted(marks map[string]mark) iter.Seq2[string, mark] {
	return func(yield func(string, mark) bool) {
		for _, name := range slices.Sorted(maps.Keys(marks)) {
			if !yield(name, marks[name]) {
				return
			}
		}
	}
}

func appendMarks(dst []byte, count int, marks iter.Seq2[string, mark]) []byte {
	dst = binary.AppendUvarint(dst, uint64(count))
	for name, m := range marks {
		dst = m.append(wire.AppendText(dst, name))
	}
	return dst
}

func (m mark) append(dst []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, m.hard), m.soft)
}

// Restore replaces the marks by those of a snapshot and then advances the purge index. The snapshot must
// be from the council that the state has joined. One that is not newer than the state has no
// effect. If the snapshot is malformed, Restore returns ErrSnapshot and changes nothing.
func (s *State) Restore(b []byte) error {
	r := snapshotReader{Reader: wire.NewReader(b), table: new(table), exact: make(map[string]mark)}
	applied, all, buckets := r.state()
	if !r.Done() {
		return ErrSnapshot
	}
	newest := all.newest()
	for _, b := range buckets {
		newest, b.unnamed = max(newest, b.newest), b.newest
	}
	defer s.change()()
	if applied > s.applied {
		s.all, s.buckets, s.table, s.newest, s.recent = all, buckets, r.table, newest, recent{}
		s.advance(applied)
	}
	return nil
}

// snapshotReader decodes a snapshot. It allocates in proportion to the bytes that it has read,
// whatever the counts say.
type snapshotReader struct {
	wire.Reader
	applied uint64
	table   *table
	exact   map[string]mark // by bucket: its merged mark, and its newest number in the table
}

func (r *snapshotReader) state() (applied uint64, all mark, buckets map[string]*bucketMarks) {
	if r.Byte() != snapshotFormat {
		r.Fail()
		return 0, mark{}, nil
	}
	r.applied = r.Uvarint()
	all = r.mark()
	buckets = make(map[string]*bucketMarks)
	for name := range r.names() {
		if name == tableBucket {
			r.readTable()
			continue
		}
		b := newBucketMarks(seedOf(name))
		b.whole, b.merged = r.mark(), r.number()
		if exact, ok := r.exact[name]; ok {
			b.merged, b.written = exact.hard, exact.soft
		}
		b.newest = max(b.whole.newest(), b.merged, b.written)
		b.causes[otherCause] = b.merged // unless the snapshot has the causes
		r.bucket(b)
		buckets[name] = b
	}
	for name, m := range r.exact {
		if bucket, writer, ok := strings.Cut(name, causeSeparator); ok && buckets[bucket] != nil {
			buckets[bucket].causes[writer] = m.hard
		}
	}
	return r.applied, all, buckets
}

func (r *snapshotReader) bucket(b *bucketMarks) {
	for name := range r.names() {
		m := r.named(b)
		if m.hard > 0 { // of 0.1.0
			b.raiseObject(r.table, name, m.hard)
		}
		if m.soft > 0 {
			b.objects[name] = mark{soft: m.soft}
		}
	}
	for name := range r.names() {
		b.tags[name] = r.named(b)
	}
	for name := range r.names() {
		b.prefixes.Insert(name, r.named(b))
	}
}

// named reads the mark that follows a name. An empty mark is malformed.
func (r *snapshotReader) named(b *bucketMarks) mark {
	m := r.mark()
	if m.newest() == 0 {
		r.Fail()
	}
	b.newest = max(b.newest, m.newest())
	return m
}

// names reads a count and yields that many names, which must be in ascending order. The caller's
// loop reads the data after each name.
func (r *snapshotReader) names() iter.Seq[string] {
	return func(yield func(string) bool) {
		last := ""
		for range r.Uvarint() {
			name := string(r.Next(r.UpTo(maxSnapshotName)))
			if name <= last {
				r.Fail()
			}
			if r.Failed() || !yield(name) {
				return
			}
			last = name
		}
	}
}

func (r *snapshotReader) mark() mark { return mark{hard: r.number(), soft: r.number()} }

// number reads the number of an entry, which must not exceed the applied one.
func (r *snapshotReader) number() uint64 { return r.UpTo(r.applied) }
