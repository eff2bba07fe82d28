package admin_test

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/store"
)

// listenWithRealCouncil starts the admin listener of a single node with a real council, which
// has its log on disk.
func listenWithRealCouncil(t testing.TB) (url string, state *purge.State) {
	t.Helper()
	log, set := slog.New(slog.DiscardHandler), metrics.NewSet()
	s, err := store.Open(store.Options{Dir: t.TempDir(), Capacity: 1 << 30, IndexMemory: 8 << 20, Log: log, Metrics: set})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	disk, err := s.Durable(t.Context(), "council")
	if err != nil {
		t.Fatal(err)
	}
	state = purge.NewState()
	c, err := council.Open(council.Options{
		Name: "rook-0", Disk: disk, State: state, Alone: true, Founder: true, Heartbeat: 5 * time.Second, Lease: time.Minute,
		Directory: func() []council.Member { return []council.Member{{Name: "rook-0", RaftID: "rook-0/x"}} },
		Log:       log, Metrics: set,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	select {
	case <-c.Ready():
	case <-time.After(30 * time.Second):
		t.Fatal("the council grants no lease")
	}
	opts := fixture()
	opts.Council, opts.LeaseEnd, opts.Now = c, state.LeaseEnd, time.Now
	opts.Views = object.Views{{Name: "public", Bucket: "acme"}}
	return listen(t, opts).URL, state
}

// With a real council, purged objects are dead, and the answers agree with the council.
func TestPurgeWithACouncil(t *testing.T) {
	url, state := listenWithRealCouncil(t)
	before := state.PurgeIndex()
	stateOf := func(name string) purge.Validity {
		return state.Judge(object.Key{Bucket: "public", Name: name}, nil, before)
	}

	var got admin.Purge
	res, body := post(t, url+"/admin/cache/purge", `{"bucket":"public","keys":["a","b"],"id":"x","wait":"10s"}`)
	if err := json.Unmarshal([]byte(body), &got); err != nil || res.StatusCode != 200 {
		t.Fatalf("status %d, %v: %s", res.StatusCode, err, body)
	}
	if !got.Complete || got.Number == 0 || len(got.Nodes) != 1 ||
		got.Nodes[0].Name != "rook-0" || !got.Nodes[0].Applied || len(got.Scope.Keys) != 2 {
		t.Errorf("%+v", got)
	}
	if stateOf("a") != purge.Dead || stateOf("b") != purge.Dead || stateOf("c") != purge.Alive {
		t.Errorf("a %v, b %v, c %v", stateOf("a"), stateOf("b"), stateOf("c"))
	}
	first := got.Number
	for _, again := range []string{"post", "get"} {
		if again == "post" {
			res, body = post(t, url+"/admin/cache/purge", `{"bucket":"public","keys":["a","b"],"id":"x","wait":"10s"}`)
		} else {
			res, body = request(t, "GET", url+"/admin/cache/purges/x", "Bearer "+token)
		}
		if err := json.Unmarshal([]byte(body), &got); err != nil || res.StatusCode != 200 || got.Number != first {
			t.Errorf("%s again: status %d, %v: %s", again, res.StatusCode, err, body)
		}
	}
	res, body = post(t, url+"/admin/cache/purge", `{"bucket":"public","id":"x"}`)
	checkFailure(t, res, body, 409, "id_conflict", `"x"`)
	res, body = request(t, "GET", url+"/admin/cache/purges/nosuch", "Bearer "+token)
	checkFailure(t, res, body, 404, "unknown_purge", `"nosuch"`)
	res, body = post(t, url+"/admin/forget", `{"name":"rook-9"}`)
	checkFailure(t, res, body, 404, "unknown_member", "rook-9")

	events(t, url+"/admin/events/s3", records(record("ObjectCreated:Put", "c", "1")))
	if stateOf("c") != purge.Dead {
		t.Errorf("c is %v after an event", stateOf("c"))
	}
	_, body = request(t, "GET", url+"/admin/cluster", "Bearer "+token)
	for _, want := range []string{`"leader":"rook-0","voters":["rook-0"],"members":["rook-0"]`, `"lease":{"held":true,"until":"`} {
		if !strings.Contains(compact(t, body), want) {
			t.Errorf("no %s in %s", want, compact(t, body))
		}
	}
}
