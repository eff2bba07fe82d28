package inprocess

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/prewarm"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// newTwoTeams has the buckets b and other, which show the same objects. The tokens b and second are for b, and the token
// other is for other.
func newTwoTeams(t *testing.T) *testCluster {
	return newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		other := cfg.Buckets[0]
		other.Name, other.PathPrefix = "other", "/other"
		cfg.Buckets = append(cfg.Buckets, other)
		for name, in := range map[string]string{bucket: bucket, "second": bucket, "other": "other"} {
			cfg.Admin.Tokens = append(cfg.Admin.Tokens,
				config.AdminToken{Name: name, Token: config.Secret(name), Actions: []string{"purge"}, Buckets: []string{in}})
		}
	})
}

// decoded calls the admin API of a node with a token, and decodes the response.
func decoded[T any](c *testCluster, i int, token, method, path, body string) (v T) {
	c.T.Helper()
	got := c.withTokenAt(i, token, method, path, body)
	if err := json.Unmarshal(got.Body, &v); err != nil || got.Status >= http.StatusMultipleChoices {
		c.T.Fatalf("%s %s with the token %s: got %d, %s", method, path, token, got.Status, got.Text())
	}
	return v
}

func TestEqualIDsOfTwoTokensAreTwoPurges(t *testing.T) {
	c := newTwoTeams(t)
	for _, id := range []string{"deploy", strings.Repeat("x", 128)} {
		purge := func(i int, token, in string) admin.Purge {
			body := fmt.Sprintf(`{"bucket": %q, "key": "k", "id": %q, "wait": "30s"}`, in, id)
			return decoded[admin.Purge](c, i, token, http.MethodPost, purgePath, body)
		}
		follow := func(token string) admin.Purge {
			return decoded[admin.Purge](c, 1, token, http.MethodGet, "/admin/cache/purges/"+id, "")
		}
		first := purge(0, bucket, bucket)
		for _, follower := range []string{bucket, "second", "other", token} {
			got := follow(follower)
			if got.ID != id || got.Number != first.Number || (got.Scope.Key == "") != (follower == "other") {
				t.Errorf("the token %s follows %+v, want %+v, without its scope for another bucket", follower, got, first)
			}
		}
		numbers := map[string]uint64{bucket: first.Number}
		for _, sender := range [][2]string{{"second", bucket}, {"other", "other"}, {token, bucket}} {
			got := purge(1, sender[0], sender[1])
			if newest := follow(token); newest.Number != got.Number {
				t.Errorf("the admin token follows the purge %d, want the newest, %d", newest.Number, got.Number)
			}
			for earlier, number := range numbers {
				if got.ID != id || got.Number <= number {
					t.Errorf("the token %s got %+v, want a purge after number %d of the token %s", sender[0], got, number, earlier)
				}
			}
			numbers[sender[0]] = got.Number
		}
		for sender, want := range numbers {
			if got := follow(sender).Number; got != want {
				t.Errorf("the token %s follows the purge %d, want its own, %d", sender, got, want)
			}
		}
		if again := purge(1, bucket, bucket); again.Number != first.Number {
			t.Errorf("a repeated purge has the number %d, want %d", again.Number, first.Number)
		}
	}
}

func TestTheWebhookPurgesOnlyTheBucketsOfItsToken(t *testing.T) {
	c := newTwoTeams(t)
	c.put("k", 10, s3test.Meta{})
	areHits := func() (got [2]bool) {
		for i, route := range []string{"/" + bucket, "/other"} {
			u := c.target(0, "k")
			u.Path = route + "/k"
			response := c.do(0, http.MethodGet, u, nil)
			got[i] = response.Header.Get("X-Cache") == "HIT"
			c.awaitFetches()
		}
		return got
	}
	areHits()
	event := fmt.Sprintf(`{"Records": [{"eventName": "ObjectCreated:Put", `+
		`"s3": {"bucket": {"name": %q}, "object": {"key": "k", "sequencer": "1"}}}]}`, bucket)
	for _, step := range []struct {
		token      string
		duplicates int
		hits       [2]bool
	}{
		{bucket, 0, [2]bool{false, true}},
		{"second", 1, [2]bool{true, true}},
		{"other", 0, [2]bool{true, false}},
		{token, 1, [2]bool{true, true}},
	} {
		v := decoded[admin.Events](c, 0, step.token, http.MethodPost, "/admin/events/s3", event)
		for _, id := range v.IDs {
			c.completes(0, id)
		}
		if got := areHits(); got != step.hits || v.Duplicates != step.duplicates {
			t.Errorf("the token %s: got %+v and the hits %v, want %d duplicates and %v", step.token, v, got, step.duplicates, step.hits)
		}
	}
}

func TestAnyNodeAnswersForAnyTask(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newZones(t, "zone")
	for i := range 200 {
		c.put(fmt.Sprintf("set/%03d", i), 10, s3test.Meta{})
	}
	check := c.warm(0, `{"bucket": "b", "prefix": "set/", "check": true}`)
	_, slow := c.prewarm(0, http.MethodPost, "", `{"bucket": "b", "prefix": "set/", "requests_per_second": 1}`)
	for i := range c.Nodes {
		if _, got := c.prewarm(i, http.MethodGet, "/"+check.ID, ""); got.State != prewarm.Complete || got.Uncached != 200 {
			t.Errorf("node %d has the check as %+v, want 200 objects that are not cached", i, got)
		}
		var ids []string
		for _, task := range decoded[admin.PrewarmTasks](c, i, token, http.MethodGet, "/admin/cache/prewarm/tasks", "").Tasks {
			ids = append(ids, task.ID)
		}
		if want := []string{slow.ID, check.ID}; !slices.Equal(ids, want) {
			t.Errorf("node %d lists %v, want %v", i, ids, want)
		}
	}
	_, inOtherZone := c.prewarm(1, http.MethodDelete, "/"+slow.ID, "")
	if _, got := c.prewarm(0, http.MethodGet, "/"+slow.ID, ""); got.State != prewarm.Cancelled || inOtherZone.State != got.State {
		t.Errorf("after a cancel in another zone the task is %s, and %s there; want cancelled", got.State, inOtherZone.State)
	}
	if status, _ := c.prewarm(1, http.MethodDelete, "/unknown", ""); status != http.StatusNotFound {
		t.Errorf("an unknown task gets %d, want 404", status)
	}
}
