package compat

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
)

// refused puts a node of an outdated release among today's nodes. They must exchange no objects with it, and log the
// way to upgrade. Clients of all nodes still get the right bytes.
func (l *lab) refused(t *testing.T) {
	s3 := s3test.Start(t)
	var all []*node
	for i := range members {
		all = append(all, newNode(t, i, clusterSections(i, gossipKey), bucketAt(s3, "across")))
		all[i].start(l.mixedBuild(i))
	}
	for _, n := range all {
		n.serves(members)
	}
	for i := range 60 { // enough that each node owns some
		o := pattern.Object{Bucket: "across", Key: fmt.Sprint(i), Size: 100}
		s3.Put(o, s3test.Meta{})
		for _, n := range all {
			n.read(o, "")
		}
	}
	for _, n := range all[1:] {
		const way = "upgrade one release at a time, or stop all nodes at once"
		if log := read(t, n.process.LogFile()); !strings.Contains(log, way) {
			t.Errorf("the log of %s lacks %q:\n%s", n.name, way, log)
		}
		for _, role := range []string{"client", "server"} {
			metric := fmt.Sprintf(`rookery_peer_refused_total{role=%q,reason="protocol"}`, role)
			if got, err := n.process.Metric(t.Context(), metric); err != nil || got == 0 {
				t.Errorf("%s: %s is %v (%v), want a refusal", n.name, metric, got, err)
			}
		}
	}
}
