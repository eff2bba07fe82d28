package compat

import (
	"net/http"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/watch"
)

// mixed is a cluster whose nodes may be of both builds.
type mixed struct {
	t      *testing.T
	all    []*node
	s3     watch.Store
	client *watch.Client
}

func (m *mixed) settle() {
	for _, n := range m.all {
		n.serves(members)
		testkit.Until(m.t, "all nodes vote, so that the leader may be killed", func() bool {
			var seen admin.Cluster
			n.callAdmin(http.MethodGet, "/admin/cluster", "", &seen)
			return len(seen.Council.Voters) == members
		})
	}
}
