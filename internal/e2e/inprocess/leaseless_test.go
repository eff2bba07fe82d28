package inprocess

import (
	"net/http"
	"testing"

	"rookery/internal/testkit"
)

// The node has no lease, because the other nodes of its council are gone.
func TestWritesWithoutAQuorum(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for profile, wantStatus := range map[string]map[string]int{
		"strict":    {"state.json": http.StatusOK, "part.parquet": http.StatusOK},
		"lakehouse": {"state.json": http.StatusOK, "part.parquet": http.StatusServiceUnavailable},
	} {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			a := newApplication(t, 3, "cache: {profile: "+profile+"}", shortLeases)
			a.awaitMembers(0, 3)
			a.download(0, a.upload(0, bucket+"/state.json", 1, 100))
			a.Crash(1)
			a.Crash(2)
			testkit.Until(t, "the lease ends", func() bool { _, lease := a.council(0); return !lease.Held })
			for name, want := range wantStatus {
				got := a.call(0, http.MethodPut, bucket+"/"+name, nil)
				isPending := got.Header.Get("X-Rookery-Purge") == "pending"
				if got.Status != want || isPending != (want == http.StatusOK) {
					t.Errorf("PUT %s: got %d, pending: %t; want %d, and pending for a success", name, got.Status, isPending, want)
				}
			}
			a.download(0, a.upload(0, "twin/state.json", 2, 100))
			if refuses := a.metrics(0)["rookery_writes_refused"] == 1; refuses != (profile != "strict") {
				t.Errorf("the node counts as refusing writes: %t, want %t", refuses, !refuses)
			}
		})
	}
}
