package eviction

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/zeebo/xxh3"
)

// The caches of these tests have room for so many chunks of one size.
const held, chunkBytes = 1000, 4096

func newCache(segments int64) *Model[struct{}] {
	return NewModel[struct{}](held*chunkBytes, held*chunkBytes/segments)
}

func hashOf(id int) uint64 { return xxh3.HashString(strconv.Itoa(id)) }

// read reads a chunk, and returns 1 for a hit.
func read(m *Model[struct{}], id int) (hits int) {
	if m.Read(hashOf(id)) {
		return 1
	}
	m.Put(Chunk{hashOf(id), chunkBytes, 1}, struct{}{}, true)
	return 0
}

// TestHitsOfSomeLoads reads each load after a scan has filled the cache. The first half of the requests does not count.
func TestHitsOfSomeLoads(t *testing.T) {
	const requests = 40 * held
	for name, c := range map[string]struct {
		id      func(n int, r *rand.Rand) int
		percent int // of the hits that are wanted
	}{
		"a working set that shifts, of which 80 % can hit": {
			func(n int, r *rand.Rand) int { return n/4000*800 + r.IntN(800) }, 77,
		},
		"new chunks that are read once more, of which half can hit": {
			func(n int, r *rand.Rand) int { return n/2 - n%2*r.IntN(600) }, 48,
		},
		"a scan beside a working set, of which a quarter can hit": {
			func(n int, r *rand.Rand) int { return max(r.IntN(600), min(n%4, 1)*(n+held)) }, 24,
		},
		"a loop of twice the size": {func(n int, _ *rand.Rand) int { return n % (2 * held) }, 44},
	} {
		for _, segments := range []int64{30, 250} {
			m, random, hits := newCache(segments), rand.New(rand.NewPCG(1, 2)), 0
			for n := range 2 * held {
				read(m, -10*held-n)
			}
			for n := range requests {
				hits += read(m, c.id(n, random)) * (2 * n / requests)
			}
			if got := 200 * hits / requests; got < c.percent {
				t.Errorf("%s, %d segments: got %d %% hits, want %d", name, segments, got, c.percent)
			}
		}
	}
}

// The loop's readers have left, and only new chunks follow. No chunk returns, so nothing shows that the loop has ended.
func TestALoopThatHasEndedLosesItsChunks(t *testing.T) {
	const epoch = 2 * held
	m := newCache(30)
	for n := range 6 * epoch {
		read(m, n%epoch)
	}
	if !m.policy.InLoop() {
		t.Fatal("got no loop after six epochs, want one")
	}
	for n := range epoch * 5 / 2 {
		read(m, -1-n)
	}
	kept := 0
	for id := range epoch {
		if m.Read(hashOf(id)) {
			kept++
		}
	}
	if kept > 0 {
		t.Errorf("got %d chunks of the loop after 2.5 epochs of other reads, want none", kept)
	}
}

func TestGhostsExpire(t *testing.T) {
	const evicted = 10 * held
	g := newGhosts(held*chunkBytes, 1<<20)
	for id := range evicted {
		g.add(Chunk{hashOf(id), chunkBytes, 1}, false)
	}
	count := func(from, to int) (ghosts, recent int) {
		for id := from; id < to; id++ {
			if found, ok := g.find(hashOf(id)); ok && found.isRecent {
				recent++
			} else if ok {
				ghosts++
			}
		}
		return ghosts, recent
	}
	if ghosts, recent := count(0, evicted-held); ghosts+recent > 10 {
		t.Errorf("got %d ghosts of chunks that were evicted long ago, want hardly any", ghosts+recent)
	}
	// The newest tick may have just begun, and some ghosts have lost their slots to later ones.
	if ghosts, recent := count(evicted-held, evicted); ghosts < held*3/4 || recent < held/36 || recent > held/16 {
		t.Errorf("got %d older and %d recent ghosts, want about %d and %d to %d", ghosts, recent, held*7/8, held/32, held/16)
	}
}
