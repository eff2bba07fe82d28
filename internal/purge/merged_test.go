package purge

import (
	"testing"

	"rookery/internal/object"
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
