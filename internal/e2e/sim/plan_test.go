package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const kib, mib = 1 << 10, 1 << 20

// weather says what may happen in a schedule, and so which checks are exact. Each has all that the one before has.
type weather int

const (
	still    weather = iota // clients only read, so each block is fetched once
	changing                // objects are overwritten, written, purged and listed, and they expire
	badS3                   // S3 has faults, and disks may be full
	stormy                  // nodes, their disks and the network have faults
	weathers
)

func (w weather) String() string { return [...]string{"still", "changing", "bad S3", "stormy"}[w] }

// plan is the shape of one schedule.
type plan struct {
	seed                             uint64
	weather                          weather
	nodes, clients, steps            int
	weights                          []float64 // of the nodes and the spare; nil if all are 1
	diskBytes, hotBytes, flightBytes int64
	lifetime                         time.Duration // the TTL; 0 for none
	think                            time.Duration // a client's longest pause between two steps
	s3Takes                          time.Duration // S3's longest time to the headers
	diskTakes                        time.Duration // for each read and write of a segment
	s3Rate                           int64         // of one body, in bytes a second
	isClear                          bool          // bodies travel between nodes outside of TLS
	// hasLists excludes slow disks. A node compares a listed object with its disk in a sync.Once, and a goroutine that
	// waits for that stops the clock.
	hasLists bool
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// upTo returns a duration below most.
func upTo(r *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(r.Int64N(int64(most)))
}

// newPlan returns the plan of a seed. Consecutive seeds take the weathers in turn.
func newPlan(seed uint64) plan {
	p := plan{seed: seed, weather: weather(seed % uint64(weathers)), diskBytes: 1024 * mib, lifetime: time.Hour}
	r := p.random(0)
	p.nodes, p.clients = pick(r, 1, 3, 3, 3), pick(r, 1, 4, 8, 12)
	p.steps = 96 / p.clients
	p.hotBytes, p.flightBytes = pick[int64](r, 0, 8*mib, 8*mib), pick[int64](r, 32*mib, 128*mib)
	p.think, p.s3Takes = pick(r, 20*time.Millisecond, time.Second), pick(r, 5*time.Millisecond, 100*time.Millisecond)
	p.s3Rate, p.isClear = pick[int64](r, 10*mib, 100*mib), r.IntN(3) == 0
	if p.hasLists = p.weather >= changing && r.IntN(3) == 0; !p.hasLists {
		p.diskTakes = pick(r, 0, 100*time.Microsecond, 2*time.Millisecond)
	}
	if p.weather >= changing {
		p.lifetime = pick(r, 2*time.Second, time.Hour, time.Hour)
	}
	if p.weather >= badS3 {
		p.diskBytes, p.flightBytes = pick(r, 48*mib, p.diskBytes), pick(r, 8*mib, p.flightBytes)
		p.think *= 3
	}
	if p.weather == stormy {
		p.nodes = 3
	}
	if seed >= firstFleet && (seed-firstFleet)/uint64(2*weathers)%3 == 0 {
		p.weights = pick(r, fleets...)
		p.nodes, p.clients = len(p.weights)-1, min(p.clients, 4)
		p.steps = 32 / p.clients
	}
	if seed/seedsOfAKind%3 == 2 {
		p.lifetime = 0
	}
	return p
}

const (
	// seedsOfAKind is the number of consecutive seeds that have a TTL, or none. They have each weather with and
	// without a fleet.
	seedsOfAKind = 24
	// firstConfirmed is the first seed without a TTL. A third of all seeds have none.
	firstConfirmed = 2 * seedsOfAKind
)

// isConfirmed reports whether each read must be revalidated.
func (p plan) isConfirmed() bool { return p.lifetime == 0 }

// firstFleet is the first seed with enough nodes for trees. From there on, a third of the seeds have as many.
const firstFleet = 33

// fleets are the weights of such schedules. The last one is that of the spare.
var fleets = [][]float64{{1, 1, 1, 1, 1, 1, 1, 3}, {1, 1, 2, 4, 1, 0, 0, 1}, {1, 1, 8, 0, 0, 0, 0, 0}}

// weight returns the weight of the nth host.
func (p plan) weight(n int) float64 {
	if p.weights == nil {
		return 1
	}
	return p.weights[n]
}

// outsiders returns how many hosts own nothing.
func (p plan) outsiders() int {
	return len(slices.DeleteFunc(slices.Clone(p.weights), func(w float64) bool { return w > 0 }))
}

// random returns one of the schedule's independent sources of decisions.
func (p plan) random(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(p.seed, stream)) }

func (p plan) String() string {
	return fmt.Sprintf("seed %d (%v): %d nodes %v, %d clients, disks of %d MiB, fetches %d MiB, hot set %d MiB, lifetime %v",
		p.seed, p.weather, p.nodes, p.weights, p.clients, p.diskBytes/mib, p.flightBytes/mib, p.hotBytes/mib, p.lifetime)
}
