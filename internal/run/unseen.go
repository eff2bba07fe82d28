package run

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
	"rookery/internal/run/status"
)

// unseenWriters reports the changes that no write through the cluster has made: to the ledger, for its advice, and in
// exclusive buckets to the operator. Safe for concurrent use.
type unseenWriters struct {
	live    *current
	purges  *purges
	ledger  *savings.Ledger
	metrics *metrics.Set
	log     *slog.Logger

	last atomic.Pointer[status.UnseenChange] // nil until the first
}

func newUnseenWriters(e env, live *current, purges *purges, ledger *savings.Ledger) *unseenWriters {
	u := &unseenWriters{live: live, purges: purges, ledger: ledger, metrics: e.metrics, log: e.log}
	u.follow(e.cfg)
	return u
}

// follow registers the counters of a configuration, so that an alert sees their first increase.
func (u *unseenWriters) follow(cfg *config.Config) {
	for i := range cfg.Buckets {
		u.counter(&cfg.Buckets[i])
	}
}

func (u *unseenWriters) counter(b *config.Bucket) *metrics.Counter {
	return u.metrics.GetOrCreateCounter(fmt.Sprintf("rookery_unseen_changes_total{bucket=%q}", b.Name))
}

// changed implements node.Options.Changed.
func (u *unseenWriters) changed(key object.Key, old object.Version) {
	b := u.live.config().Bucket(key.Bucket)
	if b == nil || !b.WritePolicy().IsWatched || u.mayLackPurge(key) {
		return
	}
	if b.IsFollowed() {
		u.purges.follower.Changed(b.Name, key, old, b.S3.Timeout)
	}
	key, seen := key.Clone(), u.purges.state.PurgeIndex()
	u.purges.writes.Expect(key, old, b.S3.Timeout, func() {
		// A merged mark stands in for the purges of a lost writer.
		if !u.mayLackPurge(key) && !u.purges.state.IsMergedSince(key.Bucket, seen) {
			u.report(b, key)
		}
	})
}

// mayLackPurge reports whether a failure may be holding back the purge of a write through the cluster.
func (u *unseenWriters) mayLackPurge(key object.Key) bool {
	state := u.purges.state
	return !state.Leased(time.Now()) || state.IsPending(key) || u.purges.register.HasLostWriter(key.Bucket)
}

func (u *unseenWriters) report(b *config.Bucket, key object.Key) {
	u.ledger.Add(key.Bucket, key.Name, savings.Counts{savings.UnseenChanges: 1})
	if !b.WritePolicy().IsExclusive {
		return
	}
	u.counter(b).Inc()
	change := &status.UnseenChange{Bucket: b.Name, At: time.Now()}
	if before := u.last.Load(); before != nil && change.At.Sub(before.At) < time.Minute {
		return
	}
	u.last.Store(change)
	u.log.Warn("an object was changed at S3 without the cluster, although its bucket has cache.profile: exclusive",
		"key", key.String())
}
