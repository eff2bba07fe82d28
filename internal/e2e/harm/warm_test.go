package harm

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/web"
)

const (
	warmPrefix = firstTeam + "warm"
	// warmRun is long enough for a controller to take uneven latency for a queue.
	warmRun = 25 * time.Second
	// warmObjects is more than a run can fetch.
	warmObjects = 6500
)

// warmers read the objects that the nodes prewarm.
func warmers() team {
	return team{name: "warmers", clients: 24, warms: true, work: func(n int, _ time.Duration) operation {
		return get(scattered(warmPrefix, 1, n))
	}}
}

// warm runs a task of rookery warm for the first team's objects, and cancels it when the world's time is over.
func warm(t *testing.T, w *world, h inproc.Host, s *weakStore, at door) {
	for n := range warmObjects {
		s.create(w.teams[0].work(n, 0).object)
	}
	transport := &http.Transport{DialContext: h.Dial}
	defer transport.CloseIdleConnections()
	url := "http://" + at.admin + "/admin/cache/prewarm"
	order := fmt.Sprintf(`{"bucket": %q, "prefix": %q, "concurrency": %d, "requests_per_second": 1000}`,
		bucket, warmPrefix, w.teams[0].clients/w.nodes)
	var task struct{ ID string }
	web.Do(t, transport.RoundTrip, http.MethodPost, url, web.Bearer(at.token), web.Body(order)).
		RequireStatus(http.StatusAccepted).RequireJSON(&task)
	time.Sleep(w.lasts - s.now())
	web.Do(t, transport.RoundTrip, http.MethodDelete, url+"/"+task.ID, web.Bearer(at.token)).StatusIs(http.StatusOK)
}

// warmedObjects returns a successful call of the first team for each object that prewarming has fetched.
func warmedObjects(requests []request) (calls []call) {
	isFetched := map[string]bool{}
	for _, q := range requests {
		isFetch := q.method == http.MethodGet && !q.isList && q.fate == served
		if isFetch && strings.HasPrefix(q.key, warmPrefix) && !isFetched[q.key] {
			isFetched[q.key] = true
			calls = append(calls, call{operation: get(objectOf(q.key, smallBytes)), began: q.arrived, pieces: []time.Duration{q.answered}})
		}
	}
	return calls
}
