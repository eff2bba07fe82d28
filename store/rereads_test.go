package store

import (
	"fmt"
	"testing"

	"rookery/internal/object"
)

func TestAFullHotSetWantsObjectsThatAreReadAgainSoon(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	const size = 8 << 10
	isWorth := func(name string) bool {
		o := newThing(name, "v", size)
		return s.IsWorthHot(o.key(), new(o.info()))
	}
	if !isWorth("first") {
		t.Error("an empty hot set refuses an object")
	}
	for i := 0; s.HotHasRoom(size); i++ {
		o := newThing(fmt.Sprint("hot", i), "v", size)
		s.PutHot(o.key(), new(o.info()), o.chunk(0))
	}
	if isWorth("k") || !isWorth("k") {
		t.Error("an object is admitted at its first read, or not at its second")
	}
	for range s.hot.max / size {
		isWorth("other")
	}
	if isWorth("k") {
		t.Error("an object is admitted although the hot set's size was read since its last read")
	}
	if !isWorth("hot0") {
		t.Error("an entry of the hot set is not replaced")
	}
}

// Each object is read only twice, so every copy is useless.
func TestASecondReadIsSoonOnlyWithinHalfOfTheHotSet(t *testing.T) {
	const hotBytes = 1 << 20
	for gap, want := range map[int64]bool{hotBytes / 2: true, hotBytes/2 + rereadUnit: false} {
		r, twice, other := newRereads(hotBytes), object.Hash{1}, object.Hash{2}
		first := r.isSoon(twice, rereadUnit)
		r.isSoon(other, gap-rereadUnit)
		if second := r.isSoon(twice, rereadUnit); first || second != want {
			t.Errorf("reads %d bytes apart: got soon %t and %t, want false and %t", gap, first, second, want)
		}
	}
}
