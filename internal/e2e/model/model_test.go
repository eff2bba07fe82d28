package model

import (
	"errors"
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit/nodes"
)

var seed = flag.Uint64("seed", 1, "chooses the reads, the overwrites and the faults of S3")

const (
	readers   = 16
	readsEach = 150
	// All attempts together are shorter than a node's s3.timeout, so a node has to replace a hung fetch earlier.
	attempts = 5
	timeout  = 2 * time.Second
)

// way is one run of all reads. It has its own objects, in a folder with its name.
type way struct {
	name      string
	objects   []*object
	plan      func(p planner, reader int, objects []*object) []read
	transfers []*transfer // by reader, and then in the order of its plan
	took      time.Duration
}

func atRandom(p planner, _ int, objects []*object) []read { return p.plan(objects, readsEach) }

func TestReadsSucceedAsAtS3(t *testing.T) {
	s3 := startOrigin(t, true)
	straight := &way{name: "straight", objects: addObjects(s3, "straight"), plan: atRandom}
	through := &way{name: "nodes", objects: addObjects(s3, "nodes"), plan: atRandom}
	compare(t, s3, straight, through, startNodes(t, s3, 3))
}

// compare runs both ways, and checks each read through the nodes, which have the given URLs.
func compare(t *testing.T, s3 *origin, straight, through *way, urls []string) {
	straight.run(t, []string{s3.URL})
	through.run(t, urls)

	applied := map[string]int{}
	for i, x := range through.transfers {
		if err := straight.transfers[i].err(); errors.Is(err, errWrong) {
			t.Errorf("straight: %s", straight.transfers[i].history())
		}
		exceptions, err := x.judge(straight.transfers[i])
		if err != nil {
			t.Errorf("%v: %s", err, x.history())
		}
		for _, exception := range exceptions {
			applied[exception]++
		}
	}
	t.Logf("seed %d", *seed)
	t.Logf("%-8s %6s %6s %7s %8s %11s %9s %11s %7s",
		"way", "reads", "failed", "retries", "MiB read", "S3 requests", "S3 faults", "MiB from S3", "seconds")
	straight.report(t, s3)
	through.report(t, s3)
	for _, exception := range slices.Sorted(maps.Keys(applied)) {
		t.Logf("allowed %d times: %s", applied[exception], exception)
	}
}

func (w *way) run(t *testing.T, urls []string) {
	c := newClient(t, urls, attempts, timeout)
	pause := func(d time.Duration) { _ = nodes.Pause(t.Context(), d) } // fails only at the end of the test
	w.transfers = make([]*transfer, readers*readsEach)
	began := time.Now()
	var all sync.WaitGroup
	for reader := range readers {
		all.Go(func() {
			p := planner{rand.New(rand.NewPCG(*seed, uint64(reader))), pause}
			for i, r := range w.plan(p, reader, w.objects) {
				w.transfers[reader*readsEach+i] = c.do(t.Context(), r)
			}
		})
	}
	all.Wait()
	w.took = time.Since(began)
}

// report prints the way's row of the table. It fails the test if the comparison has shown too little.
func (w *way) report(t *testing.T, s3 *origin) {
	var failed, retries, faults int
	var received int64
	for _, x := range w.transfers {
		if x.err() != nil {
			failed++
		}
		retries += len(x.attempts) - 1
		received += x.received
	}
	for _, o := range w.objects {
		for _, f := range o.faultsBetween(time.Time{}, time.Now()) {
			if f.name != allCut {
				faults++
			}
		}
	}
	requests, sent := s3.cost(w.name + "/")
	t.Logf("%-8s %6d %6d %7d %8d %11d %9d %11d %7.1f",
		w.name, len(w.transfers), failed, retries, received/mib, requests, faults, sent/mib, w.took.Seconds())
	if faults == 0 || failed > len(w.transfers)/50 {
		t.Errorf("%s: %d faults and %d failed reads, want some faults and at most 2 %% of the reads", w.name, faults, failed)
	}
}
