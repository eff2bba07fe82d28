package run

import (
	"fmt"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
	"rookery/internal/cost/advice"
	"rookery/internal/cost/causes"
	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/purge"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

// newExplainer returns what finds the causes of the node's requests to S3.
func newExplainer(live *current, purges *purges, f *forecast.Forecast, owners *ring.Ring) *causes.Explainer {
	return causes.New(causes.Options{
		Purges: keyPurges{purges.state}, WasWritten: purges.writes.Has, MaxUpload: node.MaxUpload, Now: time.Now,
		Simulated: func(key object.Key, pin object.Pin, offset, length int64) forecast.Presence {
			return f.Find(store.ReadHash(key, pin, offset, length))
		},
		ListBytes: func() int64 {
			each := object.CompressedListBytes(divideMemory(live.config().Cache.MemoryBytes).lists)
			return each * int64(max(len(owners.Load().Members()), 1)) * 4 / 5 // pages are not spread evenly
		},
		HasWrites: func(bucket string) bool {
			b := live.config().Bucket(bucket)
			return b != nil && hasOwnWrites(b)
		},
		HasFallenBack: func(bucket string) bool {
			b := live.config().Bucket(bucket)
			return b != nil && b.IsFollowed() && !purges.follower.IsFollowed(b.Name, b.OriginID())
		},
	})
}

// keyPurges implements causes.Purges.
type keyPurges struct{ *purge.State }

func (p keyPurges) IsPurgedSince(key object.Key, index object.PurgeIndex) bool {
	return p.Judge(key, nil, index) != purge.Alive
}

func (p keyPurges) WasPurged(key object.Key) bool { return p.PurgeMark(key, nil).Applied > 0 }

// hasOwnWrites reports whether all writes of a bucket could go through the cluster. Clients with auth.s3 can write
// straight to S3.
func hasOwnWrites(b *config.Bucket) bool { return b.Writes && !b.Auth.S3.Enabled }

func ruleSetOf(b *config.Bucket) config.RuleSet {
	return config.RuleSet{Profile: b.Profile, Base: b.Freshness, Rules: b.Rules}
}

// eventSourcesOf reports in which ways the profile followed could get a bucket's events. Directory buckets send none.
func eventSourcesOf(cfg *config.Config, b *config.Bucket) (hasQueue, mayStream bool) {
	if b.HuggingFace != nil || object.IsDirectoryName(b.S3.Bucket) {
		return false, false
	}
	return len(queuesFor(cfg, b)) > 0, !b.S3.IsAWS()
}

// adviceSettings implements advice.Input.Settings.
func (t *telemetry) adviceSettings(bucket string) (advice.Settings, bool) {
	cfg := t.live.config()
	b := cfg.Bucket(bucket)
	if b == nil {
		return advice.Settings{}, false
	}
	rules := ruleSetOf(b).Own()
	hasQueue, mayStream := eventSourcesOf(cfg, b)
	return advice.Settings{
		IsFollowed: b.IsFollowed(), HasFallenBack: t.causes.HasFallenBack(bucket),
		HasQueue: hasQueue, MayStream: mayStream, HasProfileRules: len(rules) < len(b.Rules),
		HasWrites: hasOwnWrites(b), IsExclusive: b.WritePolicy().IsExclusive, IsStrict: b.IsStrict(),
		IsImmutable: b.IsImmutable(), HasProfile: b.Profile != "", CachesUploads: b.OnWrite != config.OnWriteOff,
		FollowsClients: b.ClientCacheControl, AsksForPermissions: b.Auth.S3.Enabled,
		Lists: b.Lists, Freshness: b.Freshness, Rules: rules, OwnKeys: cfg.OwnLifetimes(b),
		MemoryForLists: memoryForLists(cfg.Cache.MemoryBytes, t.causes.ListShortage()),
		HasVariants:    b.HasVariants(),
		FillsChunks:    b.FillChunks, Prefetches: b.Prefetch, FinishesFetches: cfg.Cache.FinishAbandonedBytes > 0,
	}, true
}

// listReceiver passes the lists of other nodes to the cache, the search for repeated lists and the prefetcher.
type listReceiver struct {
	*node.Node
	causes      *causes.Explainer
	prefetching *prefetching
}

// ApplyListing implements listings.Node.
func (r listReceiver) ApplyListing(l *object.Listing) {
	r.causes.Listed(l)
	r.prefetching.listed(l)
	r.Node.ApplyListing(l)
}

// ListedEmpty implements listings.Node.
func (r listReceiver) ListedEmpty(page object.PageID) { r.causes.Listed(&object.Listing{Page: page}) }

// s3Counter counts one bucket's use of S3 in the ledger and the metrics. Safe for concurrent use.
type s3Counter struct {
	live           *current
	ledger         *savings.Ledger
	clients        *savings.Ledger
	refusedClients *metrics.Counter
	// A node may have thousands of buckets with few causes each, so these series begin with their first count.
	requests, bytes [object.CauseCount]func() *metrics.Counter
}

func newS3Counter(t *telemetry, bucket string) *s3Counter {
	set := t.metrics
	c := &s3Counter{
		live: t.live, ledger: t.ledger, clients: t.clients,
		refusedClients: set.GetOrCreateCounter(fmt.Sprintf("rookery_origin_refused_clients_total{bucket=%q}", bucket)),
	}
	for cause := range object.CauseCount {
		counter := func(name string) func() *metrics.Counter {
			return sync.OnceValue(func() *metrics.Counter {
				return set.GetOrCreateCounter(
					fmt.Sprintf("%s{bucket=%q,cause=%q}", name, bucket, savings.Causes[cause].Name))
			})
		}
		c.requests[cause] = counter("rookery_origin_cause_requests_total")
		c.bytes[cause] = counter("rookery_origin_cause_bytes_total")
	}
	c.requests[object.CauseUncached]()
	c.bytes[object.CauseUncached]()
	return c
}

// count implements s3client.Options.Used.
func (c *s3Counter) count(bucket, name string, u s3client.Usage) {
	if u.IsOfClient && savings.IsCharged(u.Cause) {
		c.clients.CountCharged(bucket, u.Client,
			savings.Charged{Gets: uint64(u.Gets), Heads: uint64(u.Heads), Bytes: uint64(u.Bytes)})
	}
	if u.Requests == 0 {
		c.bytes[u.Cause]().AddInt64(u.Bytes)
		c.ledger.CountFetched(bucket, name, u.Cause, u.Bytes)
		return
	}
	c.requests[u.Cause]().Add(u.Requests)
	c.refusedClients.Add(u.RefusedClients)
	counts := savings.Counts{
		savings.S3Gets: uint64(u.Gets), savings.S3Heads: uint64(u.Heads), savings.S3Lists: uint64(u.Documents),
		savings.S3Errors:      uint64(u.Errors),
		savings.S3FailedReads: uint64(min(u.Errors, u.Gets+u.Heads)),
		savings.S3FailedLists: uint64(min(u.Errors, u.Documents)),
	}
	counts.AddCaused(u.Cause, savings.Caused{
		Requests: uint64(u.Requests), Avoidable: u.Avoidable, ExclusiveOnly: c.exclusiveOnly(bucket, name, &u),
	})
	c.ledger.Add(bucket, name, counts)
}

// exclusiveOnly returns a request's savings.Caused.ExclusiveOnly.
func (c *s3Counter) exclusiveOnly(bucket, name string, u *s3client.Usage) float64 {
	if u.Avoidable == 0 {
		return 0
	}
	b := c.live.config().Bucket(bucket)
	if b == nil {
		return 0
	}
	isMissing, isList := u.Cause == object.CauseMissing, u.Cause == object.CauseRepeatedList
	switch {
	case (isMissing || u.Cause == object.CauseNoLifetime) && ruleSetOf(b).IsPointer(name):
		return u.Avoidable
	case isMissing && hasOwnWrites(b), isList && !b.IsImmutable():
		return u.Avoidable - causes.AvoidableIfShared(u.Avoidable)
	}
	return 0
}
