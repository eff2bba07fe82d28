package ratio

import (
	"compress/gzip"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sort"
	"strconv"
)

// load is a sequence of requests for whole objects.
type load struct {
	name     string
	moving   bool    // whether the set of popular objects changes completely
	sizes    []int64 // of the objects, in bytes
	requests []int   // indices of the requested objects, in order
}

// distinct returns the total size of all requested objects, each counted once.
func (l *load) distinct() int64 {
	requested := make([]bool, len(l.sizes))
	var sum int64
	for _, id := range l.requests {
		if !requested[id] {
			requested[id] = true
			sum += l.sizes[id]
		}
	}
	return sum
}

// readTrace reads requests from a gzipped CSV file with the columns size and lbn. Each logical block is an
// object, whose size is that of the largest request for it.
func readTrace(path string) (*load, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	rows, err := gzip.NewReader(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	l := &load{name: "trace"}
	if err := l.readRows(csv.NewReader(rows)); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return l, nil
}

func (l *load) readRows(rows *csv.Reader) error {
	head, err := rows.Read()
	if err != nil {
		return err
	}
	size, block := slices.Index(head, "size"), slices.Index(head, "lbn")
	if size < 0 || block < 0 {
		return fmt.Errorf("no columns size and lbn in %q", head)
	}
	ids := make(map[string]int)
	for {
		row, err := rows.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		bytes, err := strconv.ParseInt(row[size], 10, 64)
		if err != nil || bytes <= 0 {
			return fmt.Errorf("size %q", row[size])
		}
		id, ok := ids[row[block]]
		if !ok {
			id = len(l.sizes)
			ids[row[block]] = id
			l.sizes = append(l.sizes, 0)
		}
		l.sizes[id] = max(l.sizes[id], bytes)
		l.requests = append(l.requests, id)
	}
}

const (
	zipfObjects  = 50_000
	zipfRequests = 400_000
	zipfExponent = 0.9
	// After every scanEvery requests, a scan reads the next scanLength objects of a second set of zipfObjects,
	// which only scans read.
	scanEvery, scanLength = 8_000, 2_000
)

// makeZipf returns zipfRequests requests for zipfObjects objects (see popularity), with or without scans.
func makeZipf(seed uint64, scans bool) *load {
	rng := rand.New(rand.NewPCG(seed, 1))
	l := &load{name: "zipf", sizes: makeSizes(rng, zipfObjects)}
	if scans {
		l.name, l.sizes = "zipf+scans", append(l.sizes, makeSizes(rng, zipfObjects)...)
	}
	pick := popularity(rng, zipfObjects)
	next := 0
	for n := range zipfRequests {
		l.requests = append(l.requests, pick())
		if !scans || n%scanEvery != scanEvery-1 {
			continue
		}
		for range scanLength {
			l.requests = append(l.requests, zipfObjects+next)
			next = (next + 1) % zipfObjects
		}
	}
	return l
}

const moves = 8 // number of sets of popular objects

// makeMoving returns requests in several parts. Each part is for another set of objects.
func makeMoving(seed uint64) *load {
	rng := rand.New(rand.NewPCG(seed, 2))
	const objects = zipfObjects / moves
	l := &load{name: "moving", moving: true, sizes: makeSizes(rng, moves*objects)}
	pick := popularity(rng, objects)
	for part := range moves {
		for range zipfRequests / moves {
			l.requests = append(l.requests, part*objects+pick())
		}
	}
	return l
}

// makeSizes returns log-normally distributed sizes from 1 to 64 KiB with a median of 8 KiB.
func makeSizes(rng *rand.Rand, objects int) []int64 {
	sizes := make([]int64, objects)
	for i := range sizes {
		sizes[i] = int64(min(max(8<<10*math.Exp(rng.NormFloat64()), 1<<10), 64<<10))
	}
	return sizes
}

// popularity returns a function that picks a random object. The probability of the n-th most popular one is
// proportional to n to the power of -zipfExponent.
func popularity(rng *rand.Rand, objects int) func() int {
	sums := make([]float64, objects)
	var sum float64
	for i := range sums {
		sum += math.Pow(float64(i+1), -zipfExponent)
		sums[i] = sum
	}
	return func() int { return sort.SearchFloat64s(sums, rng.Float64()*sum) }
}
