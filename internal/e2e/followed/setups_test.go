package followed

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func TestAQueueCountsOnlyIfTheBucketSendsToIt(t *testing.T) {
	for name, c := range map[string]struct {
		notifications string
		isFollowed    bool
	}{
		"none":             {"", false},
		"another queue":    {toQueue("other", allEvents), false},
		"no deletions":     {toQueue("events", "ObjectCreated:*"), false},
		"a relay":          {"<EventBridgeConfiguration/>", true},
		"not readable":     {denied, true},
		"an outage":        {failing, true},
		"unsupported":      {unsupported, false},
		"an expired token": {expired, true},
	} {
		t.Run(name, func(t *testing.T) {
			withSource(t, queue, "", func(w *world) {
				w.cache("changed")
				w.store.setNotifications(c.notifications)
				w.store.putUnseen("changed", "new")
				time.Sleep(time.Minute + maxAge)
				w.requireFollowed(c.isFollowed)
				if c.isFollowed {
					return
				}
				w.store.setNotifications(failing)
				time.Sleep(time.Minute)
				w.requireFollowed(false)

				w.store.setNotifications(toQueue("events", allEvents))
				if c.notifications != unsupported { // AWS takes five minutes to apply the mend
					time.Sleep(4 * time.Minute)
					w.requireFollowed(false)
				}
				time.Sleep(2 * time.Minute)
				w.requireFollowed(true)
				w.expect("changed", "new")
			})
		})
	}
}

func TestTheStatusSaysIfOnlyTheSampleIsEvidence(t *testing.T) {
	for notifications, want := range map[string]bool{denied: true, "<EventBridgeConfiguration/>": true, toQueue("events", allEvents): false} {
		inWorld(t, queue, func(w *world) {
			w.store.setNotifications(notifications)
			w.start(settings{cache: "profile: followed"})
			w.requireFollowed(true)
			for _, ip := range nodeIPs {
				health := w.client.Get("http://" + ip + ":9090/health").Text()
				if got := strings.Contains(health, `"sample_only"`); got != want {
					t.Errorf("with %s, got %s, want sample_only: %t", notifications, health, want)
				}
			}
		})
	}
}

// Notifications that are right at the start may have been made just before it.
func TestChangesBeforeTheNotificationsHaveSettledAreRevalidated(t *testing.T) {
	withSource(t, queue, "", func(w *world) {
		w.cache("changed")
		w.store.putUnseen("changed", "new")
		time.Sleep(5*time.Minute + recovery)
		w.requireFollowed(true)
		w.cache("later")
		w.expect("changed", "new")
		time.Sleep(20 * time.Minute)
		w.expectCost("an object from after the gap", 0, func() { w.expect("later", "old") })
	})
}

func TestAQueueThatDelaysItsMessagesActsAsStrict(t *testing.T) {
	for seconds, isFollowed := range map[string]bool{"0": true, "60": false} {
		inWorld(t, queue, func(w *world) {
			w.store.queue.Attributes = map[string]string{"DelaySeconds": seconds}
			w.start(settings{cache: "profile: followed"})
			w.requireFollowed(isFollowed)
		})
	}
}

// MinIO sends no events for the changes that its replication makes, but it does for the source of a replication.
func TestTheTargetOfAReplicationActsAsStrict(t *testing.T) {
	for status, isFollowed := range map[string]bool{"REPLICA": false, "COMPLETED": true} {
		withSource(t, stream, "", func(w *world) {
			meta := s3test.Meta{Header: http.Header{"X-Amz-Replication-Status": {status}}}
			w.store.PutText(bucket+"/o", "old", meta)
			for range 3 { // for longer than one fallback lasts
				w.readInEachWay()
				time.Sleep(6 * time.Minute)
				w.requireFollowed(isFollowed)
			}
		})
	}
}

// One node has a profile already, while the nodes that own most objects still have their former TTL, or none.
func TestReadsStayCurrentWhileAProfileIsRolledOut(t *testing.T) {
	for _, c := range []struct{ former, profile string }{
		{"", "followed"},
		{"", "strict"},
		{"", "lakehouse"},
		{"ttl: 1h", "followed"},
		{"ttl: 1h", "strict"},
		{"ttl: 1h", "lakehouse"},
	} {
		t.Run(c.profile+" "+c.former, func(t *testing.T) {
			inWorld(t, stream, func(w *world) {
				w.start(settings{cache: c.former})
				node := (w.leader() + 1) % len(nodeIPs)
				w.settings.Store(&settings{cache: "profile: " + c.profile})
				testkit.Must(w.t, w.nodes[node].Reload(w.t.Context()))
				time.Sleep(recovery)
				for i := range 20 { // each node owns some of them
					name := fmt.Sprint("o", i)
					w.do(node, http.MethodGet, name).StatusIs(http.StatusNotFound)
					for _, text := range []string{"old", "new"} {
						w.store.put(name, text)
						for range 5 { // until the node has a copy
							w.do(node, http.MethodGet, name).BodyIs(text)
						}
					}
				}
			})
		})
	}
}

// The nodes take a missing bucket from their list of buckets, which may be older than the event of its first object.
func TestAMissingBucketIsNoCached404(t *testing.T) {
	inWorld(t, stream, func(w *world) {
		w.start(settings{cache: "freshness: {default: 1h, negative_404: 1h}", isEvery: true})
		url := objectURL(nodeIPs[0]+":8080", "late", "o")
		w.client.Get(url, signer.Sign).StatusIs(http.StatusNotFound).BodyContains("NoSuchBucket")
		w.store.PutText("late/o", "new", s3test.Meta{})
		time.Sleep(maxAge)
		w.client.Get(url, signer.Sign).BodyIs("new")
	})
}
