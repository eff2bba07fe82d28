package compat

import (
	"net/http"
	"sync"
	"testing"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// trees adds nodes that own nothing to a half-finished upgrade. The release must keep them out of its ring, and all nodes
// read the objects of each owner at once.
func (l *lab) trees(t *testing.T) {
	const local = 3
	s3 := s3test.Start(t)
	var all []*node
	for i := range members + local {
		n, b := newNode(t, i, clusterSections(i, gossipKey), bucketAt(s3, "across")), l.mixedBuild(i)
		if i >= members {
			n.configure("cluster: {", "cluster: {weight: 0, voter: false, ")
		}
		n.start(b)
		all = append(all, n)
	}
	for _, n := range all {
		n.serves(members + local)
	}
	testkit.Until(t, "the release lists all nodes", func() bool {
		var seen admin.Cluster
		all[0].callAdmin(http.MethodGet, "/admin/cluster", "", &seen)
		return len(seen.Members) == len(all)
	})
	for _, n := range all {
		got, err := n.process.Metric(t.Context(), "rookery_ring_members")
		if err != nil || got != members {
			t.Errorf("%s, %s, has %v members in its ring (%v), want %d", n.name, n.running.name, got, err, members)
		}
	}
	for _, o := range oneForEachOwner(t, all[:members], 9<<20+7) {
		s3.Put(o, s3test.Meta{})
		readInAHerd(all, o)
		o.Version += "2"
		s3.Put(o, s3test.Meta{})
		all[0].purge(`{"bucket": "across", "wait": "1m"}`)
		readInAHerd(all, o)
	}
}

func readInAHerd(all []*node, o pattern.Object) {
	var herd sync.WaitGroup
	for _, n := range all {
		herd.Go(func() { n.read(o, "") })
	}
	herd.Wait()
}
