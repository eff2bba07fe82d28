package copies

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"rookery/internal/object"
)

// Objects of 8 KiB are read at random, and every 100th read is for the same one. The others are worth a copy
// only if the hot set can keep most of them.
func TestPopularityDependsOnTheHotSet(t *testing.T) {
	const objects, reads, length = 40_000, 400_000, 8 << 10
	for _, c := range []struct {
		hotBytes    int64
		least, most int // percent of the reads that find their object popular
	}{{16 << 20, 0, 5}, {1 << 30, 80, 100}} {
		p, random, found := new(popular), rand.New(rand.NewPCG(1, 2)), 0
		count := func(name string) uint32 { return p.countSmall(object.Key{Name: name}.Hash(), length, c.hotBytes) }
		for i := range reads {
			if count(strconv.Itoa(random.IntN(objects))) >= popularFrom {
				found++
			}
			if i%100 == 0 && count("favourite") < popularFrom && i >= 200 {
				t.Fatalf("hot set of %d bytes: the favourite is not popular at read %d", c.hotBytes, i)
			}
		}
		if percent := 100 * found / reads; percent < c.least || percent > c.most {
			t.Errorf("hot set of %d bytes: %d %% of the reads are popular, want %d to %d", c.hotBytes, percent, c.least, c.most)
		}
	}
}

func TestALoopLargerThanTheDiskMakesNoChunkPopular(t *testing.T) {
	const diskChunks = 500
	for _, chunks := range []int{diskChunks * 6 / 10, 3 * diskChunks} {
		p := new(popular)
		count := func(name string) uint32 {
			return p.countLarge(object.Key{Name: name}.Hash(), object.ChunkBytes, diskChunks*object.ChunkBytes)
		}
		for i := range 10 * chunks {
			if count(strconv.Itoa(i%chunks)) >= popularFrom {
				t.Fatalf("read %d of a loop of %d chunks is popular", i, chunks)
			}
			if i%50 == 0 && count("favourite") < popularFrom && i >= 100 {
				t.Fatalf("the favourite is not popular at read %d", i)
			}
		}
	}
}
