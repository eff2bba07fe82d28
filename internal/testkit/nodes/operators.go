package nodes

import (
	"context"
	"net/http"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/web"
)

// AdminToken is the token of the admin API of the nodes that Start starts.
const AdminToken = "bench"

// oneShot leaves no connection open that could delay a node's shutdown.
var oneShot = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// TryAdmin calls the node's admin API, as web.Try does.
func (n *Process) TryAdmin(ctx context.Context, method, path, body string) web.Response {
	return web.Try(ctx, oneShot.Do, method, "http://"+n.Admin+path, web.Bearer(AdminToken), web.Body(body))
}

// Purge sends a purge, given as the API's JSON. It ends the test unless the purge is complete.
func (n *Process) Purge(t testing.TB, order string) {
	t.Helper()
	n.TryAdmin(t.Context(), http.MethodPost, "/admin/cache/purge", order).In(t).RequireStatus(http.StatusOK)
}

// Sum returns the sum of a metric over some nodes. It ends the test if a node does not answer.
func Sum(t testing.TB, name string, nodes ...*Process) (sum float64) {
	t.Helper()
	for _, n := range nodes {
		value, err := n.Metric(t.Context(), name)
		testkit.Must(t, err)
		sum += value
	}
	return sum
}

// HasLease reports whether the node answers and holds a lease.
func (n *Process) HasLease(ctx context.Context) bool {
	seconds, err := n.Metric(ctx, "rookery_council_lease_seconds")
	return err == nil && seconds > 0
}

// AwaitLeases waits until each node has a lease.
func AwaitLeases(t testing.TB, nodes ...*Process) {
	t.Helper()
	for _, n := range nodes {
		testkit.Until(t, "the node at "+n.Client+" has a lease", func() bool { return n.HasLease(t.Context()) })
	}
}
