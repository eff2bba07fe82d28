package purge

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"rookery/internal/object"
)

func TestPurgesThatEndAList(t *testing.T) {
	for scope, ends := range map[Scope]bool{
		{Object, "b", "dir/k"}: true, {Object, "b", "dir/"}: true, {Object, "b", "dir"}: false, {Object, "b", "other"}: false,
		{Prefix, "b", "dir/sub/"}: true, {Prefix, "b", "d"}: true, {Prefix, "b", "dirt"}: false,
		{Tag, "b", "t"}: true, {Bucket, "b", ""}: true, {All, "", ""}: true,
		{Object, "c", "dir/k"}: false, {Tag, "c", "t"}: false, {Bucket, "c", ""}: false,
	} {
		for _, soft := range []bool{false, true} {
			s := NewState()
			before := s.PurgeIndex()
			s.Apply(1, &Order{Scopes: []Scope{scope}, Soft: soft})
			after := s.PurgeIndex()
			s.Apply(2, &Order{Scopes: []Scope{{Object, "b", "elsewhere"}}})
			if s.UntouchedUnder("b", "dir/", before) == ends || !s.UntouchedUnder("b", "dir/", after) {
				t.Errorf("%+v, soft %v: want it to end earlier lists: %v, and no later ones", scope, soft, ends)
			}
		}
	}
}

// A purge whose prefix is lost ends all earlier lists of its bucket, and no others.
func TestPurgesWithoutNamesEndAllLists(t *testing.T) {
	fill := func(s *State, names int) {
		for n := range names {
			s.Apply(s.PurgeIndex().Applied+1, &Order{Scopes: []Scope{{Object, "c", fmt.Sprint(n)}}})
		}
	}
	for name, lose := range map[string]func(*State) *State{
		"overflow":          func(s *State) *State { fill(s, 1); return s },
		"overflow and trim": func(s *State) *State { fill(s, 1); s.MergeMarks(2*maxRecent, "b", 0); return s },
		"merged mark":       func(s *State) *State { s.MergeMarks(2*maxRecent, "b", 1); return s },
		"snapshot": func(s *State) *State {
			restored := NewState()
			if err := restored.Restore(s.AppendSnapshot(nil)); err != nil {
				t.Fatal(err)
			}
			return restored
		},
	} {
		s := NewState()
		s.Apply(1, &Order{Scopes: []Scope{{Prefix, "b", "k"}}})
		fill(s, maxRecent-1)
		var before object.PurgeIndex
		if !s.UntouchedUnder("b", "dir/", before) || s.UntouchedUnder("b", "k", before) {
			t.Fatal("a full record has lost a name")
		}
		s = lose(s)
		if s.UntouchedUnder("b", "dir/", before) || !s.Untouched("d", before) || !s.UntouchedUnder("b", "", object.PurgeIndex{Applied: 1}) {
			t.Errorf("%s: the wrong lists have ended", name)
		}
		index := s.PurgeIndex()
		s.Apply(index.Applied+1, &Order{Scopes: []Scope{{Object, "b", "new"}}})
		if s.UntouchedUnder("b", "n", index) || !s.UntouchedUnder("b", "dir/", index) || len(s.recent.purges) > maxRecent {
			t.Errorf("%s: a later purge is not recorded within the limit", name)
		}
	}
}

func TestWritesEndOnlyTheListsOfTheirFolders(t *testing.T) {
	for _, root := range []string{"", "docker/registry/v2/"} {
		s, random := NewState(), rand.New(rand.NewPCG(1, 2))
		write := func(name string) { s.Apply(s.PurgeIndex().Applied+1, &Order{Scopes: []Scope{{Object, "b", name}}}) }
		write(root + "snapshots/1")
		listed, once := s.PurgeIndex(), root+"locks/"+strings.Repeat("x", 2*maxBeginning)
		write(once)
		for range 5 * maxRecent {
			write(fmt.Sprintf("%sdata/%016x/part", root, random.Uint64()))
		}
		for length := range len(once) + 1 {
			if s.UntouchedUnder("b", once[:length], listed) {
				t.Errorf("the list of %q has outlived the write of %q", once[:length], once)
			}
		}
		for _, other := range []string{"snapshots/", "snapshots", "data2/", "locks2/", "keys/"} {
			if !s.UntouchedUnder("b", root+other, listed) {
				t.Errorf("writes to other folders have ended the list of %q", root+other)
			}
		}
	}
}
