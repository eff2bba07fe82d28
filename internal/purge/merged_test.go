package purge

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestConfirmAllKeepsPurgedObjectsDead(t *testing.T) {
	s := NewState()
	cached := s.PurgeIndex()
	s.Apply(1, &Order{Scopes: []Scope{{Prefix, "b", "dir/"}, {Object, "b", "written"}}})
	s.MergeMarks(2, "b", ConfirmAll)
	for name, want := range map[string]Validity{"dir/k": Dead, "written": Dead, "other": Suspect} {
		key := object.Key{Bucket: "b", Name: name}
		if got, later := s.Judge(key, nil, cached), s.Judge(key, nil, s.PurgeIndex()); got != want || later != Alive {
			t.Errorf("%s: got %d, and %d after a fetch; want %d and %d", name, got, later, want, Alive)
		}
	}
}

// settled returns a state in which a writer has settled its merged mark 5 in a bucket.
func settled(bucket string) *State {
	s := joined()
	s.MergeMarks(5, bucket, ConfirmAll, "writer")
	s.Settle("writer", 5)
	return s
}

func TestOnlySettledMarksAreIgnoredInAnOutage(t *testing.T) {
	for what, c := range map[string]struct {
		change func(s *State)
		want   Validity
	}{
		"nothing else":             {func(*State) {}, Alive},
		"a soft purge":             {func(s *State) { s.Apply(6, order(true, Scope{Object, "b", "k"})) }, Stale},
		"the writer's purge":       {func(s *State) { s.Apply(6, order(false, Scope{Object, "b", "k"})) }, Dead},
		"a bucket that is new":     {func(s *State) { s.Distrust(map[string]bool{"b": true}) }, Suspect},
		"another council":          {func(s *State) { s.Join(theirs) }, Suspect},
		"a writer of every bucket": {func(s *State) { s.MergeMarks(6, object.Every, ConfirmAll, "other") }, Suspect},
		"a full line of the table": {func(s *State) {
			s.Apply(6, order(false, Scope{Object, "b", "other"}))
			for i := range uint64(lineMarks) {
				s.table.raise(s.buckets["b"].hashOf("k")^(i+1), 6)
			}
		}, Suspect},
		"too many writers to record": {func(s *State) {
			for i := range uint64(maxCauses) {
				s.MergeMarks(6+i, "b", ConfirmAll, fmt.Sprint(i))
			}
			for i := range maxCauses {
				s.Settle(fmt.Sprint(i), ConfirmAll)
			}
		}, Suspect},
	} {
		for _, bucket := range []string{"b", object.Every} {
			s := settled(bucket)
			c.change(s)
			if got := s.JudgeInOutage(keyOf("b", "k"), nil, indexAt(4)); got != c.want {
				t.Errorf("a settled mark of %s, and %s: got the validity %d, want %d", bucket, what, got, c.want)
			}
		}
	}
}

func TestAMergedMarkWithoutItsCausesCannotBeSettled(t *testing.T) {
	long := strings.Repeat("b", MaxBucketBytes)
	for bucket, snapshot := range map[string][]byte{
		// Release 0.10.0 writes this for the merged mark 5.
		"b":  {snapshotFormat, 5, 0, 0, 1, 1, 'b', 0, 0, 5, 0, 0, 0},
		long: settled(long).AppendSnapshot(nil),
	} {
		s := joined()
		testkit.Must(t, s.Restore(snapshot))
		s.Settle("writer", 5)
		if got := s.JudgeInOutage(keyOf(bucket, "k"), nil, indexAt(4)); got != Suspect {
			t.Errorf("%.10s: got the validity %d, want %d", bucket, got, Suspect)
		}
	}
}
