package forecast

import (
	"math/rand/v2"
	"testing"
)

// If the objects are a little more than the cache holds, each evicted one returns before its hash is forgotten.
func TestMemoryDoesNotGrowWithTheReads(t *testing.T) {
	for _, objects := range []uint64{110, 150, 180, 400} {
		c, rng := NewCache[struct{}](100), rand.New(rand.NewPCG(1, objects))
		for range 100_000 {
			if hash := rng.Uint64N(objects); c.Get(hash) == nil {
				c.Put(hash, 1, struct{}{})
			}
		}
		if len(c.chunks) > 2*int(objects) {
			t.Errorf("%d entries for %d objects", len(c.chunks), objects)
		}
	}
}

func TestAGrowingChunkEvictsOthers(t *testing.T) {
	c := NewCache[string](100)
	c.Put(1, 40, "old")
	c.Put(2, 40, "small")
	c.Put(2, 70, "large")
	if got := c.stored(2); c.stored(1) != nil || got == nil || got.value != "large" || c.Used() != 70 {
		t.Errorf("got %d bytes and the chunks %v and %v, want 70 bytes of the large one", c.Used(), c.stored(1), got)
	}
}
