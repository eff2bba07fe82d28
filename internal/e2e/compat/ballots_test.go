package compat

import (
	"fmt"
	"net/http"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit/s3test"
)

// ballots starts a new cluster of both builds without its default founder, rook-0. The nodes must choose a founder,
// which needs the votes of all. Then each node restarts with the other build, and must stay in that council.
func (l *lab) ballots(t *testing.T) {
	s3 := s3test.Start(t)
	m := &mixed{t: t}
	for i := range members {
		n := newNode(t, i, clusterSections(i, gossipKey), bucketAt(s3, "b"))
		name := fmt.Sprint("rook-", i+1)
		n.configure("name: "+n.name, "name: "+name)
		n.name = name
		n.start(l.mixedBuild(i))
		m.all = append(m.all, n)
	}
	m.settle()
	want := m.all[0].councilID()
	for _, restarted := range m.all {
		other := l.today
		if restarted.running == l.today {
			other = l.release
		}
		restarted.stop()
		restarted.start(other)
		m.settle()
		for _, n := range m.all {
			if got := n.councilID(); got == "" || got != want {
				t.Errorf("%s, %s, is in the council %q, want %q", n.name, n.running.name, got, want)
			}
		}
		restarted.purge(`{"bucket": "b", "wait": "1m"}`)
	}
}

func (n *node) councilID() string {
	var seen admin.Cluster
	n.callAdmin(http.MethodGet, "/admin/cluster", "", &seen)
	return seen.Council.ID
}
