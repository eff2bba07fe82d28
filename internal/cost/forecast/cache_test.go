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
	if got := c.Peek(2); c.Peek(1) != nil || got == nil || *got != "large" || c.Used() != 70 {
		t.Errorf("%d bytes used, values %v and %v", c.Used(), c.Peek(1), got)
	}
	c.Resize(50)
	c.Put(3, 10, "new")
	if c.Peek(2) != nil || c.Used() != 10 {
		t.Errorf("%d bytes used of 50", c.Used())
	}
}
