package compat

import (
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// hops lets nodes of both builds read large objects from each other, with each protection of the bytes between them.
func (l *lab) hops(t *testing.T) {
	for _, hop := range []struct {
		name, keys string
		unchecked  bool
	}{
		{"sealed", "", false},
		{"clear", "peer_encryption: none, ", false},
		{"unchecked", "peer_encryption: none, peer_checksums: false, ", true},
	} {
		t.Run(hop.name, func(t *testing.T) {
			s3 := s3test.Start(t)
			var all []*node
			for i := range members {
				all = append(all, newNode(t, i, clusterSections(i, gossipKey), bucketAt(s3, "across")))
				all[i].configure("cluster: {", "cluster: {copies: 0, "+hop.keys)
				all[i].start(l.mixedBuild(i))
			}
			for _, n := range all {
				n.serves(members)
			}
			readLargeAcross(t, s3, all)
			for _, n := range all {
				got, err := n.process.Metric(t.Context(), "rookery_peer_unchecked_bytes_total")
				if err != nil || got > 0 != hop.unchecked {
					t.Errorf("%s, %s, counts %v unchecked bytes (%v), want any: %t", n.name, n.running.name, got, err, hop.unchecked)
				}
			}
		})
	}
}

// readLargeAcross stores an object of several chunks on each node, and reads it through all nodes.
func readLargeAcross(t *testing.T, s3 *s3test.Server, all []*node) {
	t.Helper()
	for owner, o := range oneForEachOwner(t, all, 5<<20+7) {
		s3.Put(o, s3test.Meta{})
		owner.read(o, "MISS")
		testkit.Until(t, o.Key+" is on the disk", func() bool { return owner.stored(o) })
		for _, n := range all {
			n.read(o, "")
		}
		if sent, _ := s3.Bytes(o.Bucket, o.Key); sent != o.Size {
			t.Errorf("S3 sent %d bytes of an object of %d that %s (%s) owns", sent, o.Size, owner.name, owner.running.name)
		}
	}
}
