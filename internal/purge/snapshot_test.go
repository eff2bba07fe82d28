package purge

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"testing"

	"rookery/internal/object"
)

// full returns a state with a mark of each kind, hard and soft ones, and a merged mark.
func full() *State {
	s := joined()
	s.Apply(3, order(false, Scope{Object, "a", "old"}, Scope{Bucket, "z", ""}))
	s.Apply(5, order(true, Scope{Object, "a", "k"}, Scope{Prefix, "a", "\xff\x00"}, Scope{Kind: All}))
	s.Apply(7, order(false, Scope{Tag, "a", "t"}, Scope{Prefix, "a", "p/"}, Scope{Prefix, "a", "p/q"}))
	s.MergeMarks(300, "a", 4)
	s.Pass(301)
	return s
}

func TestASnapshotHoldsEverything(t *testing.T) {
	snapshot := full().AppendSnapshot([]byte("before"))
	snapshot = snapshot[len("before"):]
	s := joined()
	s.Apply(2, order(false, Scope{Object, "gone", "k"}))
	if err := s.Restore(snapshot); err != nil {
		t.Fatal(err)
	}
	if s.PurgeIndex() != indexAt(301) {
		t.Errorf("purge index %v", s.PurgeIndex())
	}
	for _, c := range []struct {
		key   object.Key
		tags  Tags
		index uint64
		want  Validity
	}{
		{keyOf("a", "old"), nil, 2, Dead},  // a merge leaves the table as it is
		{keyOf("a", "old"), nil, 4, Stale}, // by the mark over all buckets
		{keyOf("a", "k"), nil, 5, Alive},
		{keyOf("a", "\xff\x00"), nil, 4, Stale},
		{keyOf("a", "p/q"), nil, 6, Dead},
		{keyOf("a", "p"), nil, 6, Alive},
		{keyOf("a", "k"), tagged("s", "t"), 6, Dead},
		{keyOf("z", "k"), nil, 2, Dead},
		{keyOf("z", "k"), nil, 3, Stale},
		{keyOf("gone", "k"), nil, 1, Stale}, // Restore dropped the purge of 2
	} {
		if got := s.Judge(c.key, c.tags, indexAt(c.index)); got != c.want {
			t.Errorf("%v at index %d: validity %d, want %d", c.key, c.index, got, c.want)
		}
	}
	if again := s.AppendSnapshot(nil); !bytes.Equal(again, snapshot) {
		t.Error("the restored state has another snapshot")
	}
}

func TestAnOlderSnapshotChangesNothing(t *testing.T) {
	s := full()
	before := s.AppendSnapshot(nil)
	older := joined()
	older.Apply(300, order(false, Scope{Kind: All}))
	if err := s.Restore(older.AppendSnapshot(nil)); err != nil {
		t.Error(err)
	}
	if !bytes.Equal(s.AppendSnapshot(nil), before) {
		t.Error("an older snapshot replaced newer marks")
	}
}

func TestMalformedSnapshots(t *testing.T) {
	good := full().AppendSnapshot(nil)
	uvarints := func(numbers ...uint64) []byte {
		b := []byte{snapshotFormat}
		for _, n := range numbers {
			b = binary.AppendUvarint(b, n)
		}
		return b
	}
	bad := map[string][]byte{
		"empty":                   nil,
		"another format":          append([]byte{snapshotFormat + 1}, good[1:]...),
		"trailing bytes":          append(bytes.Clone(good), 0),
		"too many buckets":        uvarints(9, 0, 0, math.MaxUint64),
		"a number above the last": uvarints(9, 10, 0, 0),
		"a bucket without name":   uvarints(9, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0),
		"an empty mark":           uvarints(9, 0, 0, 1, 1, 'b', 0, 0, 0, 1, 1, 'k', 0, 0, 0, 0),
		"a name twice":            uvarints(9, 0, 0, 1, 1, 'b', 0, 0, 0, 2, 1, 'k', 1, 0, 1, 'k', 1, 0, 0, 0),
		"a name that is too long": uvarints(9, 0, 0, 1, math.MaxUint64, 'b'),
	}
	for n := range good {
		bad["truncated"] = good[:n]
		for name, b := range bad {
			s := joined()
			s.Apply(2, order(false, Scope{Kind: All}))
			if err := s.Restore(b); !errors.Is(err, ErrSnapshot) {
				t.Fatalf("%s (%d): %v", name, n, err)
			}
			if s.PurgeIndex() != indexAt(2) || s.Judge(keyOf("b", "k"), nil, indexAt(1)) != Dead {
				t.Fatalf("%s (%d): the state has changed", name, n)
			}
		}
	}
	if err := NewState().Restore(uvarints(9, 0, 0, 1, 1, 'b', 0, 0, 0, 1, 1, 'k', 1, 0, 0, 0)); err != nil {
		t.Errorf("the valid counterpart of the malformed snapshots was rejected: %v", err)
	}
}

// FuzzRestore restores arbitrary bytes. Malformed ones must change nothing, and valid ones must
// survive another snapshot.
func FuzzRestore(f *testing.F) {
	f.Add(NewState().AppendSnapshot(nil))
	f.Add(full().AppendSnapshot(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		s := joined()
		err := s.Restore(b)
		if err != nil {
			if s.PurgeIndex() != indexAt(0) || s.CountAllMarks() != 0 || len(s.Buckets()) != 0 {
				t.Fatal("a rejected snapshot has changed the state")
			}
			return
		}
		first := s.AppendSnapshot(nil)
		if s.PurgeIndex().Applied > 0 && len(first) > 5*len(b)+50 { // marks by name are shorter than those of the table
			t.Fatalf("%d bytes became %d", len(b), len(first))
		}
		again := joined()
		if err := again.Restore(first); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(again.AppendSnapshot(nil), first) {
			t.Fatal("the restored state has another snapshot")
		}
	})
}
