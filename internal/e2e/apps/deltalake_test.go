package apps

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"rookery/internal/testkit"
)

const (
	deltaBucket = "delta"
	// commits and dataFiles are the prefixes of the two writes of an update. The commit is a conditional PUT.
	commits, dataFiles = "counter/_delta_log/", "counter/part-"
	// updates is the number of updates that succeed before the fault, and again from the fault on.
	updates = 3
	// leaseMargin is the rest of a lease that shows that a node has read a response within the lease.
	leaseMargin = time.Second
)

// TestDeltaCounterBehindHAProxy strikes a write of an update that adds 1 to a counter. The application runs a failed
// update again, so a committed update that is reported as failed makes the counter too high. A lost one makes it too low.
func TestDeltaCounterBehindHAProxy(t *testing.T) {
	for _, fault := range faults {
		for name, prefix := range map[string]string{"a commit": commits, "a data file": dataFiles} {
			t.Run(fault+" at "+name, func(t *testing.T) {
				t.Parallel()
				c := counter{newSite(t, newWorld(t, []string{deltaBucket}, startHAProxy), application{bucket: deltaBucket})}
				add := func() string { return c.run(c.script(c.cluster, "add", strconv.Itoa(updates))) }
				c.run(c.script(c.cluster, "create"))
				add()
				struck := c.strikeAt(t, fault, prefix)
				failures := add()
				b := struck()
				want, most := 2*updates, 2*updates
				if why := c.whyUnknown(fault, b); prefix == commits && why != "" {
					t.Logf("the struck update may count twice, because %s", why)
					most++
				}
				direct, cached := c.read(c.direct), c.read(c.cluster)
				t.Logf("%d updates succeeded, and the counter is %d. The failures: %s", want, direct, failures)
				if direct < want || direct > most || cached != direct {
					t.Errorf("the counter is %d at MinIO and %d through the cluster, want %d to %d at both", direct, cached, want, most)
				}
			})
		}
	}
}

// counter is a Delta table with one number.
type counter struct{ *site }

// script prepares a run of the script. It uses the port without TLS.
func (c counter) script(e endpoint, words ...string) *exec.Cmd {
	script, err := filepath.Abs("testdata/counter.py")
	testkit.Must(c.t, err)
	python := filepath.Join(c.tools, "apps-delta", "bin", "python")
	return c.command(e, append([]string{python, script, "s3://" + deltaBucket + "/counter", "http://" + e.plain}, words...)...)
}

func (c counter) read(from endpoint) int {
	n, err := strconv.Atoi(c.run(c.script(from, "read")))
	testkit.Must(c.t, err)
	return n
}

// whyUnknown returns why the cluster could not tell the client that S3 has done the struck write; "" if it had to.
func (c counter) whyUnknown(fault string, b blow) string {
	switch {
	case fault == killed:
		return "S3's response was lost with the node, as it can be lost without a cluster"
	case fault == slowDown, fault == cutOff && b.leaseLeft >= leaseMargin:
		return ""
	}
	refused, err := b.victim.Metric(c.ctx, `rookery_pending_writes_total{response="error"}`)
	testkit.Must(c.t, err)
	if refused == 0 {
		return ""
	}
	return "S3's response came after the node's lease had ended, so the write kept its 503"
}
