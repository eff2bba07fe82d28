package compat

import (
	"net/http"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
)

// ownLists lets a node of each build list for itself. Both lists end replaced versions on all nodes. Only the release
// renews objects, and only by its own list.
func (l *lab) ownLists(t *testing.T) {
	s3 := s3test.Start(t)
	var all []*node
	for i := range members {
		all = append(all, newNode(t, i, clusterSections(i, gossipKey), bucketAt(s3, "across")))
		all[i].start(l.mixedBuild(i))
	}
	for _, n := range all {
		n.serves(members)
	}
	released, today := all[0], all[1]
	for _, lister := range []*node{today, released} {
		kept, replaced := oneForEachOwner(t, all, 100), oneForEachOwner(t, all, 100)
		for _, n := range all {
			s3.Put(kept[n], s3test.Meta{})
			s3.Put(replaced[n], s3test.Meta{})
			n.read(kept[n], "MISS")
			n.read(replaced[n], "MISS")
			now := replaced[n]
			now.Version = "2"
			s3.Put(now, s3test.Meta{})
			replaced[n] = now
		}
		cached := time.Now()
		testkit.Until(t, "the objects are old enough for a renewal", func() bool { return time.Since(cached) > time.Second })
		if status := lister.callAdmin(http.MethodGet, "/admin/objects?bucket=across", "", new(admin.Folder)); status != http.StatusOK {
			t.Fatalf("%s: the list gets %d, want 200", lister.running.name, status)
		}
		testkit.Until(t, "the other nodes have the list", func() bool {
			const messages = "rookery_list_messages_total"
			return lister.metric(messages+`{outcome="delivered"}`)+lister.metric(messages+`{outcome="late"}`) == members-1
		})
		for _, n := range all {
			n.read(replaced[n], "")
			n.read(kept[n], "HIT") // a read first compares its key with the list
			got := n.metric(`rookery_listed_objects_total{bucket="across",outcome="renewed"}`)
			if want := n == released && lister == released; got > 0 != want {
				t.Errorf("%s has renewed %v objects by a list of %s, want any: %t", n.running.name, got, lister.running.name, want)
			}
		}
	}
}

func (n *node) metric(name string) float64 {
	n.t.Helper()
	return nodes.Sum(n.t, name, n.process)
}
