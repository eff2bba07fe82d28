package model

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
)

const (
	replicaLag = 2 // in versions
	// primaryFailsFor is longer than s3.timeout, after which a node could turn to the replica.
	primaryFailsFor = 1500 * time.Millisecond
)

// primaryOutages are the primary's responses to all requests, by the read of the first reader that they precede.
var primaryOutages = map[int]*s3test.Stub{
	10: {Status: http.StatusInternalServerError, Code: "InternalError"}, 35: {Silent: true}, 60: {Drop: true},
}

func TestALaggingReplicaHidesNoOverwrite(t *testing.T) {
	s3 := startOrigin(t, true)
	s3.replica = s3test.Start(t)
	through, options := &way{name: "nodes", plan: s3.planOutages}, optionsOf(t, 3)
	options.NoTTL = true
	for i, routing := range []string{"priority", "latency"} {
		b := buckets[i]
		options.Buckets += b.entryWithoutTTL(s3, fmt.Sprintf("routing: %s, timeout: 1s, "+
			"circuit_breaker: {timeout_seconds: 1}, "+
			"replicas: [{name: lagging, bucket: %s, endpoint: %q, anonymous: true}],",
			routing, b.name, s3.replica.URL), "freshness: {stale_if_error: 0s},")
		through.objects = append(through.objects, s3.add(b, "nodes/small", 2*kib), s3.add(b, "nodes/large", 2*mib))
	}
	through.run(t, urlsOf(nodes.Run(t, options)))

	s3.checkHistory(t)
	var failed, retried int
	for _, x := range through.transfers {
		if errors.Is(x.err(), errWrong) {
			t.Error(x.history())
		}
		if x.err() != nil {
			failed++
		}
		if len(x.attempts) > 1 {
			retried++
		}
	}
	t.Logf("seed %d: of %d reads, %d were retried and %d failed", *seed, len(through.transfers), retried, failed)
	if retried == 0 {
		t.Error("no read was retried, want some that met an outage of the primary")
	}
}

// planOutages lets four readers contend for each object. The first reader also causes the primary's outages.
func (s *origin) planOutages(p planner, reader int, objects []*object) []read {
	reads := strongly(reader, p.contend(objects[reader%len(objects)]))
	if reader > 0 {
		return reads
	}
	for i, stub := range primaryOutages {
		reads[i].prepare = func() {
			s.outage.Store(stub)
			p.pause(primaryFailsFor)
			s.outage.Store(nil)
		}
	}
	return reads
}
