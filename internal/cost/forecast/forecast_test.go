package forecast

import (
	"fmt"
	"math"
	"math/rand/v2"
	"sort"
	"testing"
	"time"

	"github.com/zeebo/xxh3"
)

// load is a sequence of reads of objects with different sizes.
type load struct {
	name  string
	sizes []int
	reads []int
}

func (l *load) bytes() (sum int64) {
	for _, size := range l.sizes {
		sum += int64(size)
	}
	return sum
}

// zipf returns reads of objects by Zipf's law. With scans, a third of the reads go through all objects in turn.
func zipf(exponent float64, objects, reads int, scans bool) *load {
	rng := rand.New(rand.NewPCG(1, uint64(objects)))
	l := &load{name: fmt.Sprintf("zipf %.1f, scans %t", exponent, scans)}
	sums, sum := make([]float64, objects), 0.0
	for i := range objects {
		sum += math.Pow(float64(i+1), -exponent)
		sums[i] = sum
		l.sizes = append(l.sizes, int(min(max(8<<10*math.Exp(rng.NormFloat64()), 1<<10), 64<<10)))
	}
	next := 0
	for n := range reads {
		if scans && n%3 == 0 {
			l.reads, next = append(l.reads, next), (next+1)%objects
			continue
		}
		l.reads = append(l.reads, sort.SearchFloat64s(sums, rng.Float64()*sum))
	}
	return l
}

// predict returns the hit ratio at each factor, in percent.
func predict(l *load, f *Forecast) (ratios [len(Factors)]float64) {
	for _, id := range l.reads {
		f.Read(xxh3.HashString(fmt.Sprint(id)), l.sizes[id], false)
	}
	c, _ := f.Counts()
	for i, missed := range c.Misses {
		ratios[i] = 100 * (1 - missed/c.Reads)
	}
	return ratios
}

// TestASampleIsEnough compares predictions from the smallest sample with a simulation of all keys.
func TestASampleIsEnough(t *testing.T) {
	for _, l := range []*load{
		zipf(0.7, 30_000, 100_000, false), zipf(0.9, 30_000, 100_000, false),
		zipf(1.1, 30_000, 100_000, false), zipf(0.9, 30_000, 100_000, true),
	} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			for _, share := range []int64{10, 5} {
				all, sampled := New(l.bytes()/share, nil), New(l.bytes()/share, nil)
				all.limit, sampled.limit = math.MaxInt, busyChunks/2
				want, got := predict(l, all), predict(l, sampled)
				if sampled.weight == 1 {
					t.Error("all keys are in the sample")
				}
				for i, factor := range Factors {
					if diff := math.Abs(want[i] - got[i]); diff > 2 {
						t.Errorf("capacity 1/%d, times %g: %.1f %% predicted, %.1f %% simulated", share, factor, got[i], want[i])
					}
				}
				t.Logf("1/%d: one in %g keys: %.1f, all keys: %.1f", share, sampled.weight, got, want)
			}
		})
	}
}

// The sample shrinks until it has few enough reads each second, and then stays as it is.
func TestTheSampleFollowsTheRateOfReads(t *testing.T) {
	for perSecond, want := range map[int]float64{1000: 1, 7000: 8} {
		now, random := time.Unix(0, 0), rand.New(rand.NewPCG(1, 2))
		f := New(1<<30, func() time.Time { return now })
		f.MaxRate = 1000
		for range 5 {
			now = now.Add(time.Second)
			for range perSecond {
				f.Read(xxh3.HashString(fmt.Sprint(random.IntN(3000))), 100, false)
			}
		}
		if counts, _ := f.Counts(); f.weight != want || counts.Reads != float64(5*perSecond) {
			t.Errorf("%d reads a second: one stands for %v, want %v; %v in all", perSecond, f.weight, want, counts.Reads)
		}
	}
}

func TestABusyForecastKeepsASmallerSample(t *testing.T) {
	for _, c := range []struct{ perSecond, keys, weight int }{{1000, 24_000, 1}, {12_000, 24_000, 4}, {12_000, 8_000, 1}} {
		now, random := time.Unix(0, 0), rand.New(rand.NewPCG(1, 2))
		f := New(1<<30, func() time.Time { return now })
		f.MaxRate = 50_000
		for range 100_000 {
			now = now.Add(time.Second / time.Duration(c.perSecond))
			f.Read(xxh3.HashString(fmt.Sprint(random.IntN(c.keys))), 100, false)
		}
		if f.weight != float64(c.weight) {
			t.Errorf("%+v: one chunk stands for %v", c, f.weight)
		}
	}
}

// TestCapacityIsInBytes reads ten objects in turn, for which one of the caches is just large enough.
func TestCapacityIsInBytes(t *testing.T) {
	f := New(10_000, nil)
	for range 3 {
		for key := range uint64(10) {
			f.Read(key, 1000, false)
		}
	}
	c, _ := f.Counts()
	if c.Reads != 30 || c.Misses[2] != 10 || c.Bytes[2] != 10_000 || c.Misses[5] != 10 || c.Misses[0] <= 10 {
		t.Errorf("%+v", c)
	}
}

// TestStoredBeforeTheSimulation reads chunks that the real cache had before the simulation began.
func TestStoredBeforeTheSimulation(t *testing.T) {
	f := New(1<<20, nil)
	f.Read(1, 1000, true)
	f.Read(1, 1000, true)
	f.Read(2, 1000, false)
	if c, _ := f.Counts(); c.Reads != 3 || c.Misses[0] != 1 || c.Misses[5] != 1 {
		t.Errorf("%+v", c)
	}
}

func TestOnlyTheLastSevenDaysCount(t *testing.T) {
	now := time.Date(2026, 12, 23, 10, 0, 0, 0, time.UTC)
	f := New(1<<20, func() time.Time { return now })
	for key := range uint64(8) {
		f.Read(key, 1, false)
		now = now.Add(24 * time.Hour)
	}
	if c, _ := f.Counts(); c.Reads != 6 || c.Misses[2] != 6 {
		t.Errorf("%+v", c)
	}
}

func BenchmarkRead(b *testing.B) {
	l := zipf(0.9, 1_000_000, 4_000_000, false)
	f := New(l.bytes()/10, nil)
	hashes := make([]uint64, len(l.sizes))
	for id := range hashes {
		hashes[id] = xxh3.HashString(fmt.Sprint(id))
	}
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		id := l.reads[n%len(l.reads)]
		f.Read(hashes[id], l.sizes[id], false)
	}
}
