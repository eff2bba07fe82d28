package faults

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/soak"
)

const (
	purgeLease   = "2s" // shorter than in production, so that more leases expire
	purgeClients = 24
	purgeShort   = time.Minute
	purgeLong    = 3 * time.Minute // a run of at least this length must reach purgeEnough operations
	purgeEnough  = 100_000
	keepBroken   = 10
	purgeTimeout = 30 * time.Second
)

// TestPurge checks the guarantees of purges with real processes. Clients overwrite, purge and read objects through
// all nodes. Meanwhile the nodes are killed, paused for longer than a lease, restarted and, if the test runs as
// root, partitioned. It reads these environment variables:
//   - ROOKERY_PURGE: the program to test
//   - ROOKERY_PURGE_DURATION: how long the run may take
//   - ROOKERY_PURGE_SEED: the seed for the order of operations
func TestPurge(t *testing.T) {
	program := testkit.Env(t, "ROOKERY_PURGE", "test-purge")
	lasts, seed := purgeShort, seedOf(t, "ROOKERY_PURGE_SEED")
	if text := os.Getenv("ROOKERY_PURGE_DURATION"); text != "" {
		var err error
		lasts, err = time.ParseDuration(text)
		testkit.Must(t, err)
	}
	t.Logf("seed %d", seed)
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	program, err := filepath.Abs(program)
	testkit.Must(t, err)
	why := whyNoNamespaces(t)
	if why != "" {
		t.Logf("nodes are on loopback and not cut off from each other: %s", why)
	}
	c, err := newCluster(ctx, options{program: program, lease: purgeLease, buckets: faultBuckets, loopback: why != ""})
	defer func() {
		if err := c.close(t.Failed()); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("configurations and logs are in %s", c.dir)
		}
	}()
	testkit.Must(t, err)
	p := newPurging(c, seed, newPurgeShelves(1500<<10))
	if err := p.run(ctx, lasts); err != nil {
		t.Error(err)
	}
	p.report(t, lasts)
}

// seedOf returns the seed in an environment variable, or a random one.
func seedOf(t *testing.T, variable string) uint64 {
	if text := os.Getenv(variable); text != "" {
		seed, err := strconv.ParseUint(text, 10, 64)
		testkit.Must(t, err)
		return seed
	}
	var b [8]byte
	rand.Read(b[:])
	return binary.LittleEndian.Uint64(b[:])
}

// whyNoNamespaces returns why the test cannot build a network that can be partitioned, or "".
func whyNoNamespaces(t *testing.T) string {
	why := ""
	if os.Geteuid() != 0 {
		why = "this is not root"
	}
	for _, tool := range []string{"ip", "nft"} {
		if _, err := exec.LookPath(tool); err != nil {
			why = tool + " is missing (Debian: iproute2, nftables)"
		}
	}
	probe := fmt.Sprintf("%s%d-probe", prefix, os.Getpid())
	if why == "" {
		if err := command(context.Background(), "ip", "netns", "add", probe); err != nil {
			why = err.Error()
		} else if err := command(context.Background(), "ip", "netns", "del", probe); err != nil {
			t.Fatal(err)
		}
	}
	return why
}

// report checks the history and prints the statistics.
func (p *purging) report(t *testing.T, lasts time.Duration) {
	v, err := p.record.Check()
	testkit.Must(t, err)
	for i, violation := range v.Violations {
		if i < keepBroken {
			t.Error(violation)
		}
	}
	fmt.Printf("\nseed %d\n\n", p.seed)
	fmt.Println("| operations | overwrites | purges | complete | answers | with something older " +
		"to serve | hits | refused | violations | complete p50 | p99 | undisturbed p50 | p99 |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|---|---|---|---|")
	fmt.Printf("| %d | %d | %d | %d | %d | %d | %d | %d | %d | %v | %v | %v | %v |\n\n",
		v.Operations(), v.Overwrites, v.Purges, v.Complete, v.Gets, v.Newer, p.hits, p.refused, len(v.Violations),
		median(p.took), p99(p.took), median(p.tookCalm), p99(p.tookCalm))
	fmt.Printf("writes: %d acknowledged, %d without an answer that S3 has\n",
		v.Acknowledged, v.Interrupted)
	fmt.Println(v.Confirmed)
	fmt.Printf("troubles: %v\n", p.troubles)
	for _, repeated := range p.writes.repeated() {
		t.Errorf("S3 got a write %s", repeated)
	}
	switch unconfirmed := v.Gets - v.Confirmed.Checked; {
	case lasts >= purgeLong && v.Gets+v.Purges < purgeEnough:
		t.Errorf("%d reads and purges, wanted are %d", v.Gets+v.Purges, purgeEnough)
	case 5*p.hits < unconfirmed:
		t.Errorf("%d hits in %d answers: too few to mean anything", p.hits, unconfirmed)
	case 10*v.Confirmed.Changed < v.Confirmed.Checked || v.Confirmed.Absent == 0:
		t.Errorf("%v; want a tenth after a change, and some without an object", v.Confirmed)
	case 2*v.Acknowledged < p.writes.count():
		t.Errorf("only %d of %d writes were acknowledged", v.Acknowledged, p.writes.count())
	case 2*v.Complete < v.Purges:
		t.Errorf("only %d of %d purges were complete", v.Complete, v.Purges)
	}
}

func median(of []time.Duration) time.Duration {
	return soak.Quantile(of, 0.5).Round(100 * time.Microsecond)
}

func p99(of []time.Duration) time.Duration {
	return soak.Quantile(of, 0.99).Round(100 * time.Microsecond)
}
