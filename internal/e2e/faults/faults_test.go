package faults

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/reads"
)

// TestFaults runs all scenarios. It reads these environment variables:
//   - ROOKERY_FAULTS: the program to test
//   - ROOKERY_FAULTS_DURATION: how long the run may take
//   - ROOKERY_FAULTS_ONLY: the names of the faults to inject
//   - ROOKERY_FAULTS_SEED: the seed for the order of requests
//   - ROOKERY_FAULTS_HOP: how objects travel between nodes; see hopKeys
func TestFaults(t *testing.T) {
	s := settingsOf(t)
	if _, ok := hopKeys[os.Getenv("ROOKERY_FAULTS_HOP")]; !ok {
		t.Fatal("HOP must be encrypted, clear or unchecked")
	}
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	testkit.Must(t, clearLeftovers(ctx))
	c, err := newCluster(ctx, options{program: s.program, lease: "5s", buckets: faultBuckets})
	defer func() {
		if err := c.close(t.Failed()); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("configurations and logs are in %s", c.dir)
		}
	}()
	testkit.Must(t, err)
	var results []*result
	for _, scenario := range scenarios() {
		if ctx.Err() != nil {
			t.Error(ctx.Err())
			break
		}
		if !s.isSelected(scenario.named()) {
			continue
		}
		t.Run(scenario.named(), func(t *testing.T) {
			r, err := scenario.run(ctx, c, s)
			if err != nil {
				t.Error(err)
			}
			results = append(results, r...)
			for _, one := range r {
				report(t, one)
			}
			if err := c.heal(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	if len(results) == 0 {
		t.Errorf("no fault is named %q", s.only)
	}
	fmt.Printf("\nseed %d, %d of each fault\n\n", s.seed, s.rounds)
	table(os.Stdout, results)
}

// keepErrs is the number of errors that are printed for each class.
const keepErrs = 5

// report fails the test for each criterion that a result misses.
func report(t *testing.T, r *result) {
	t.Helper()
	for _, b := range r.broken {
		t.Error(b)
	}
	shown := map[reads.Class]int{}
	for _, s := range r.samples {
		if s.Failed() && shown[s.Class] < keepErrs {
			shown[s.Class]++
			t.Logf("%v, at %v through node %d: %v", s.Class, s.At, s.Node, s.Err)
		}
	}
	for _, n := range r.remarks {
		t.Log(n)
	}
}

// settings holds the values from the environment.
type settings struct {
	program                      string
	only                         []string
	seed                         uint64
	rounds, restarts, overwrites int
}

// shortForm is about how long a run with one round takes.
const shortForm = 4 * time.Minute

// lengthen repeats the faults until they fill d. A long run has the full counts.
func (s *settings) lengthen(d time.Duration) {
	s.rounds = max(1, int(d/shortForm))
	if s.rounds > 1 {
		s.restarts, s.overwrites = max(20, s.restarts*s.rounds), max(10_000, s.overwrites*s.rounds)
	}
}

func settingsOf(t *testing.T) settings {
	t.Helper()
	program := testkit.Env(t, "ROOKERY_FAULTS", "test-cluster")
	if why := whyNoNamespaces(t); why != "" {
		t.Skipf("no network namespaces here: %s", why)
	}
	s := settings{rounds: 1, restarts: 2 * members, overwrites: 2000, seed: uint64(time.Now().UnixNano())}
	var err error
	if text := os.Getenv("ROOKERY_FAULTS_SEED"); text != "" {
		s.seed, err = strconv.ParseUint(text, 10, 64)
		testkit.Must(t, err)
	}
	if text := os.Getenv("ROOKERY_FAULTS_DURATION"); text != "" {
		d, err := time.ParseDuration(text)
		testkit.Must(t, err)
		s.lengthen(d)
	}
	t.Logf("seed %d", s.seed)
	s.program, err = filepath.Abs(program)
	testkit.Must(t, err)
	if only := os.Getenv("ROOKERY_FAULTS_ONLY"); only != "" {
		s.only = strings.Split(only, ",")
	}
	return s
}

func (s settings) isSelected(name string) bool {
	return len(s.only) == 0 || slices.Contains(s.only, name)
}
