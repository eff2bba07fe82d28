package cost

import (
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// The sizes of objects are log-normal, and independent of their popularity. The mean is 37 KiB.
const (
	medianBytes = 12 << 10
	sizeSigma   = 1.5
	leastBytes  = 200
	mostBytes   = 8 << 20
)

// changedOneIn says that 1 % of the objects change in each hour.
const changedOneIn = 100

// day describes the load of a web site. Objects are numbered by popularity. The methods use fixed seeds.
type day struct {
	objects, perSecond, hours int
	lifetime                  time.Duration
}

// step is a read of an object, or a change of it at S3.
type step struct {
	at     time.Duration // simulated
	object int
	change bool
}

func (d day) length() time.Duration { return time.Duration(d.hours) * time.Hour }

// sizes returns the size of each object.
func (d day) sizes() []int64 {
	random, sizes := rand.New(rand.NewPCG(1, 1)), make([]int64, d.objects)
	for i := range sizes {
		sizes[i] = min(max(int64(medianBytes*math.Exp(sizeSigma*random.NormFloat64())), leastBytes), mostBytes)
	}
	return sizes
}

// steps yields the reads and changes in the order of their times. Both are evenly spaced. Reads follow Zipf's law
// with the exponent 1, and each hour changes a new random sample of the objects.
func (d day) steps() iter.Seq[step] {
	return func(yield func(step) bool) {
		random, popular := rand.New(rand.NewPCG(1, 2)), newZipf(d.objects)
		reads, changes := d.perSecond*3600, d.objects/changedOneIn
		for hour := range d.hours {
			changing := random.Perm(d.objects)[:changes]
			for read, changed := 0, 0; read < reads || changed < changes; {
				s := step{at: time.Duration(hour)*time.Hour + time.Hour/time.Duration(reads)*time.Duration(read)}
				if s.change = changed*reads < read*changes; s.change {
					s.object = changing[changed]
					changed++
				} else {
					s.object = popular.next(random)
					read++
				}
				if !yield(s) {
					return
				}
			}
		}
	}
}

// idealRequests returns the requests to S3 of a cache that keeps everything, drops an object at the moment of its
// change, and has S3 confirm an object when it is read after its lifetime.
func (d day) idealRequests(lifetime time.Duration) (requests int) {
	expires := make([]time.Duration, d.objects)
	for s := range d.steps() {
		if s.change {
			expires[s.object] = 0
		} else if s.at >= expires[s.object] {
			expires[s.object] = s.at + lifetime
			requests++
		}
	}
	return requests
}

// zipf has the cumulative weights 1, 1/2, 1/3 and so on. rand.Zipf needs an exponent above 1.
type zipf []float64

func newZipf(objects int) zipf {
	z, sum := make(zipf, objects), 0.0
	for i := range z {
		sum += 1 / float64(i+1)
		z[i] = sum
	}
	return z
}

func (z zipf) next(random *rand.Rand) int {
	object, _ := slices.BinarySearch(z, random.Float64()*z[len(z)-1])
	return object
}
