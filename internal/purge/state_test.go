package purge

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := joined()
		s.Apply(3, order(false, Scope{Kind: All}))
		for _, n := range []uint64{0, 3} {
			if err := s.Await(t.Context(), indexAt(n)); err != nil {
				t.Errorf("await the applied number %d: %v", n, err)
			}
		}
		got := make(chan error, 1)
		go func() { got <- s.Await(t.Context(), indexAt(5)) }()
		s.Pass(4)
		synctest.Wait()
		select {
		case err := <-got:
			t.Fatalf("Await(5) returned at number 4: %v", err)
		default:
		}
		s.Apply(6, order(false, Scope{Object, "b", "k"}))
		if err := <-got; err != nil {
			t.Error(err)
		}
	})
}

func TestAwaitEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := joined()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Await(ctx, indexAt(5)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("await a number until the deadline: %v", err)
		}
		if err := s.Await(t.Context(), object.PurgeIndex{Council: theirs}); !errors.Is(err, ErrOtherCouncil) {
			t.Errorf("another council: %v", err)
		}
		got := make(chan error, 1)
		go func() { got <- s.Await(t.Context(), indexAt(5)) }()
		synctest.Wait()
		s.Join(theirs)
		if err := <-got; !errors.Is(err, ErrOtherCouncil) {
			t.Errorf("await while the council changes: %v", err)
		}
		go func() { got <- s.Await(t.Context(), object.PurgeIndex{Council: theirs, Applied: 9}) }()
		synctest.Wait()
		other := NewState()
		other.Pass(9)
		if err := s.Restore(other.AppendSnapshot(nil)); err != nil {
			t.Fatal(err)
		}
		if err := <-got; err != nil {
			t.Errorf("await a number that comes with a snapshot: %v", err)
		}
	})
}

// TestPurgeIndexAdvancesAfterTheMarks reads the purge index and then the marks that it promises, while purges,
// merges and snapshots run.
func TestPurgeIndexAdvancesAfterTheMarks(t *testing.T) {
	s := joined()
	var readers sync.WaitGroup
	done := make(chan struct{})
	for range 3 {
		readers.Go(func() {
			for shown := uint64(0); ; {
				index := s.PurgeIndex()
				if index.Applied < shown {
					t.Errorf("number %d after %d", index.Applied, shown)
				}
				shown = index.Applied
				if got := s.Judge(keyOf("b", "k"), nil, indexAt(shown-2)); shown > 1 && got != Dead {
					t.Errorf("the purge index is at %d, but the purged object has validity %d", shown, got)
					return
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	readers.Go(func() {
		for {
			if err := joined().Restore(s.AppendSnapshot(nil)); err != nil {
				t.Error(err)
			}
			s.MarkToKeep("b", 1)
			select {
			case <-done:
				return
			default:
			}
		}
	})
	for n := uint64(1); n < 4000; n += 2 {
		s.Apply(n, order(false, Scope{Prefix, "b", "k"}, Scope{Object, "b", fmt.Sprint(n)}, Scope{Prefix, "b", fmt.Sprint(n)}))
		s.MergeMarks(n+1, "b", n-min(n, 5))
	}
	close(done)
	readers.Wait()
}

func TestPurgeIndexesOfAnotherCouncilAreSuspect(t *testing.T) {
	s := joined()
	s.Apply(9, order(false, Scope{Kind: All}))
	old := s.PurgeIndex()
	s.Join(theirs)
	if s.PurgeIndex() != (object.PurgeIndex{Council: theirs}) {
		t.Errorf("purge index %v", s.PurgeIndex())
	}
	if got := s.Judge(keyOf("b", "k"), nil, old); got != Suspect {
		t.Errorf("purge index of the old council: %d", got)
	}
	if got := s.Judge(keyOf("b", "k"), nil, s.PurgeIndex()); got != Alive {
		t.Errorf("purge index of the new one: %d", got)
	}
	if DeadUnder(old, object.PurgeIndex{Council: theirs, Applied: 100}) || !DeadUnder(indexAt(8), old) || DeadUnder(old, old) {
		t.Error("DeadUnder must be true only for lower purge indexes of the same council")
	}
}

func TestMalformedOrders(t *testing.T) {
	long := func(n int) string { return strings.Repeat("x", n) }
	good := Scope{Object, "b", "k"}
	for name, o := range map[string]*Order{
		"no id":            {Scopes: []Scope{good}},
		"long id":          {ID: long(MaxIDBytes + 1), Scopes: []Scope{good}},
		"id is not UTF-8":  {ID: "\xff", Scopes: []Scope{good}},
		"no scope":         {ID: "i"},
		"too many":         {ID: "i", Scopes: make([]Scope, MaxScopes+1)},
		"no kind":          order(false, Scope{0, "b", "k"}),
		"unknown kind":     order(false, Scope{6, "b", "k"}),
		"object, no name":  order(false, Scope{Object, "b", ""}),
		"empty prefix":     order(false, Scope{Prefix, "b", ""}),
		"no bucket":        order(false, Scope{Tag, "", "t"}),
		"bucket with name": order(false, Scope{Bucket, "b", "k"}),
		"all of a bucket":  order(false, Scope{All, "b", ""}),
		"long name":        order(false, Scope{Prefix, "b", long(object.MaxNameBytes + 1)}),
		"long tag":         order(false, Scope{Tag, "b", long(MaxTagBytes + 1)}),
		"long bucket":      order(false, good, Scope{Bucket, long(MaxBucketBytes + 1), ""}),
	} {
		if err := o.Check(); !errors.Is(err, ErrOrder) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := order(true, good, Scope{Tag, "b", long(MaxTagBytes)}, Scope{Bucket, "b", ""}, Scope{Kind: All}).Check(); err != nil {
		t.Error(err)
	}
}

func TestAPurgeForRevalidationKeepsBytesAndAllowsNoStaleResponse(t *testing.T) {
	tags := func(yield func(string) bool) { yield("t") }
	covered, beside := object.Key{Bucket: "b", Name: "a/k"}, object.Key{Bucket: "b", Name: "other"}
	for _, scope := range []Scope{{Object, "b", "a/k"}, {Prefix, "b", "a/"}, {Tag, "b", "t"}, {Bucket, "b", ""}} {
		s := joined()
		s.Apply(2, order(false, Scope{Object, "b", "written"}))
		s.Apply(5, &Order{ID: RevalidationID + "1", Scopes: []Scope{scope}}, order(false, Scope{Bucket, "c", ""}))
		if got := s.Judge(beside, nil, indexAt(4)); got != Alive && scope.Kind != Bucket {
			t.Errorf("%v: an object outside the scope is %v, want %v", scope, got, Alive)
		}
		restored := joined()
		if err := restored.Restore(s.AppendSnapshot(nil)); err != nil {
			t.Fatal(err)
		}
		for name, s := range map[string]*State{"applied": s, "restored": restored} {
			got := [...]Validity{
				s.Judge(covered, tags, indexAt(4)), s.JudgeInOutage(covered, tags, indexAt(4)),
				s.Judge(covered, tags, indexAt(5)), s.Judge(object.Key{Bucket: "c", Name: "k"}, nil, indexAt(4)),
			}
			if want := [...]Validity{Suspect, Suspect, Alive, Dead}; got != want {
				t.Errorf("%v, %s: got %v, want %v", scope, name, got, want)
			}
			if got := s.PurgeMark(covered, tags).Applied; got != 0 {
				t.Errorf("%v, %s: the bytes before %d are dead, want none", scope, name, got)
			}
		}
	}
}
