package purge

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"rookery/internal/lib/wire"
	"rookery/internal/testkit"
)

// neighbours returns names of bucket "b" that share a line of the table.
func neighbours(n int) (names []string) {
	b := newBucketMarks(seedOf("b"))
	for i := 0; len(names) < n; i++ {
		if name := fmt.Sprint(i); indexOf(b.hashOf(name)) == 77 {
			names = append(names, name)
		}
	}
	return names
}

// TestFullLine purges one object more than a line has marks.
func TestFullLine(t *testing.T) {
	names := neighbours(lineMarks + 2)
	s := joined()
	for i, name := range names[:lineMarks+1] {
		s.Apply(uint64(i)+10, order(false, Scope{Object, "b", name}))
	}
	for i, name := range names[1 : lineMarks+1] {
		if got := s.Judge(keyOf("b", name), nil, indexAt(uint64(i)+10)); got != Dead {
			t.Errorf("purged object %d: validity %d", i+1, got)
		}
	}
	for index, want := range map[uint64]Validity{9: Suspect, 10: Suspect, 11: Alive, 12: Alive} {
		for _, name := range []string{names[0], names[lineMarks+1]} {
			if got := s.Judge(keyOf("b", name), nil, indexAt(index)); got != want {
				t.Errorf("object without a mark, at index %d: validity %d, want %d", index, got, want)
			}
		}
	}
	if got := s.Judge(keyOf("c", names[0]), nil, indexAt(1)); got != Alive {
		t.Errorf("another bucket: validity %d", got)
	}
}

// TestLatePurgeOfAFullLine adds an older mark than the line has, as snapshots of 0.1.0 do.
func TestLatePurgeOfAFullLine(t *testing.T) {
	names, s := neighbours(lineMarks+1), joined()
	b := s.bucket("b")
	for i, name := range names {
		b.raiseObject(s.table, name, uint64(100-i))
	}
	s.newest = 100
	if got := s.Judge(keyOf("b", names[lineMarks]), nil, indexAt(91)); got != Suspect {
		t.Errorf("validity %d", got)
	}
}

func TestNumberThatDoesNotFit(t *testing.T) {
	s := joined()
	s.Apply(maxNumber+2, order(false, Scope{Object, "b", "k"}))
	if got := s.Judge(keyOf("b", "k"), nil, indexAt(maxNumber+1)); got != Suspect {
		t.Errorf("validity %d", got)
	}
}

// release010 is the state of a node of 0.1.0, which has marks of objects by their names.
type release010 struct {
	applied uint64
	all     mark
	buckets map[string]*bucketMarks
}

// readRelease010 reads a snapshot as 0.1.0 does.
func readRelease010(t *testing.T, b []byte) *release010 {
	t.Helper()
	r := snapshotReader{Reader: wire.NewReader(b[1:])}
	s := &release010{applied: r.Uvarint(), buckets: make(map[string]*bucketMarks)}
	r.applied = s.applied
	s.all = r.mark()
	for name := range r.names() {
		f := newBucketMarks(0)
		f.whole, f.merged = r.mark(), r.number()
		for name := range r.names() {
			f.objects[name] = r.named(f)
		}
		for name := range r.names() {
			f.tags[name] = r.named(f)
		}
		for name := range r.names() {
			f.prefixes.Insert(name, r.named(f))
		}
		s.buckets[name] = f
	}
	if !r.Done() {
		t.Fatal("0.1.0 cannot read the snapshot")
	}
	return s
}

func (s *release010) appendSnapshot() []byte {
	dst := s.all.append(binary.AppendUvarint([]byte{snapshotFormat}, s.applied))
	dst = binary.AppendUvarint(dst, uint64(len(s.buckets)))
	for _, name := range slices.Sorted(maps.Keys(s.buckets)) {
		dst = s.buckets[name].append(wire.AppendText(dst, name))
	}
	return dst
}

// TestSnapshotsOfRelease010 passes a snapshot through a node of 0.1.0, which applies
// another purge. Whatever was purged must be recognized, here and there.
func TestSnapshotsOfRelease010(t *testing.T) {
	s := joined()
	for i := range uint64(3000) {
		s.Apply(10+i, order(false, Scope{Object, "b", fmt.Sprint(i)}))
	}
	s.Apply(4000, order(false, Scope{Prefix, "b", "p"}, Scope{Tag, "c", "t"}))
	s.MergeMarks(4001, tableBucket, 4000) // by a leader of 0.1.0
	old := readRelease010(t, s.AppendSnapshot(nil))
	if b := old.buckets["b"]; b.merged != 3009 || old.buckets["c"].merged != 0 {
		t.Errorf("merged marks %d and %d", b.merged, old.buckets["c"].merged)
	}
	for _, later := range []bool{false, true} {
		if later {
			old.applied = 5000
			old.buckets["b"].raise(Scope{Object, "b", "later"}, mark{hard: 5000})
		}
		again := joined()
		if err := again.Restore(old.appendSnapshot()); err != nil {
			t.Fatal(err)
		}
		for i := range uint64(3000) {
			if got := again.Judge(keyOf("b", fmt.Sprint(i)), nil, indexAt(9+i)); got != Dead && got != Suspect {
				t.Fatalf("purged object %d: validity %d (later %t)", i, got, later)
			}
		}
		want := map[bool]Validity{false: Alive, true: Suspect}[later] // it has not kept the table up to date
		if got := again.Judge(keyOf("b", "untouched"), nil, indexAt(1)); got != want {
			t.Errorf("untouched object: validity %d, want %d", got, want)
		}
		if got := again.Judge(keyOf("b", "later"), nil, indexAt(4999)); later && got != Dead {
			t.Errorf("object that 0.1.0 purged: validity %d", got)
		}
	}
}

// TestWritesKeepOtherObjectsCached simulates 8 hours with 100 new keys a second, each of which is
// purged. The objects that nobody writes are read 4 times an hour on average, by a Zipf distribution.
// A read that has to ask S3 is no hit.
func TestWritesKeepOtherObjectsCached(t *testing.T) {
	testkit.Slow(t)
	const (
		hours, keysASecond = 8, 100
		objects            = 50_000
		readsASecond       = 4 * objects / 3600
	)
	r := rand.New(rand.NewPCG(1, 2))
	popular := rand.NewZipf(r, 1.01, 20, objects-1)
	s, indexes := joined(), make([]uint64, objects)
	worst := 0.0
	for hour := range hours {
		reads, asked := 0, 0
		for second := range 3600 {
			for i := range keysASecond {
				s.Apply(s.PurgeIndex().Applied+1, order(false, Scope{Object, "b", fmt.Sprintf("new/%d/%d/%d", hour, second, i)}))
			}
			for range readsASecond {
				o := popular.Uint64()
				if reads++; s.Judge(keyOf("b", fmt.Sprint("old/", o)), nil, indexAt(indexes[o])) != Alive {
					asked++
					indexes[o] = s.PurgeIndex().Applied
				}
			}
		}
		lost := 100 * float64(asked) / float64(reads)
		worst = math.Max(worst, lost)
		t.Logf("hour %d: %.1f points", hour+1, lost)
	}
	if worst >= 5 {
		t.Errorf("the hit ratio is %.1f points lower", worst)
	}
}
