package purge

import (
	"testing"

	"rookery/internal/object"
)

func TestPendingWrites(t *testing.T) {
	s := NewState()
	expect := func(when string, want ...bool) {
		t.Helper()
		for i, key := range []object.Key{
			{Bucket: "b", Name: "k", Version: "7"}, {Bucket: "b"}, {Bucket: "b", Name: "other"}, {Bucket: "c"},
		} {
			if got := s.IsListPending(key.Bucket, key.Name); got != want[i] {
				t.Errorf("%s: lists of %v are pending: %v", when, key, got)
			}
			if got := s.IsPending(key); key.Name != "" && got != want[i] {
				t.Errorf("%s: %v is pending: %v", when, key, got)
			}
		}
	}
	write := []Order{{Scopes: []Scope{{Kind: Object, Bucket: "b", Name: "k"}}}}
	first, second := s.AddPending(write), s.AddPending(write)
	first()
	expect("after one of two writes", true, true, false, false)
	s.Join([16]byte{1})
	expect("in another council", true, true, false, false)
	all := s.AddPending([]Order{{Scopes: []Scope{{Kind: All}}}})
	second()
	expect("with unknown objects", true, true, true, true)
	all()
	expect("at the end", false, false, false, false)
	if n := len(s.pending.names); n != 0 {
		t.Errorf("%d names are left", n)
	}
}
