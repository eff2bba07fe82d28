package inprocess

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// afterWork returns a cluster that has done some work. Its bucket has the keys of cache, and no other freshness.
func afterWork(t *testing.T, nodes int, keys string, work func(application)) *testCluster {
	t.Helper()
	a := newApplication(t, nodes, "cache: {"+keys+"}", func(cfg *config.Config, o *run.Options) {
		withRoundPrices(cfg, o)
		cfg.Buckets[0].Writes = false
		if f := &cfg.Buckets[0].Freshness; f.Basis == object.Fallback && !f.IsPreset { // the default at the top
			f.Basis = object.Unstated
		}
		if nodes == 1 {
			alone(cfg, o)
		}
	})
	work(a)
	return a.testCluster
}

func TestOnlyRequestsThatALifetimeSavesCountAsConfirmed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		work func(application)
		want counts
	}{
		"reads":    {readThrice(nil, 0), counts{"uncached": 1, "confirmed": 2}},
		"max-age":  {readThrice(cacheControl("max-age=999"), 0), counts{"uncached": 1, "confirmed": 2}},
		"no-cache": {readThrice(cacheControl("no-cache"), 0), counts{"uncached": 1, "no_cache": 2}},
		"no-store": {readThrice(cacheControl("no-store"), 0), counts{"no_store": 3}},
		"404s": {func(a application) {
			for range 3 {
				a.wantStatus(http.MethodGet, "b/none", http.StatusNotFound)
			}
		}, counts{"missing": 1, "confirmed": 2}},
		"HEADs of a cached object": {func(a application) {
			a.download(0, a.put("k", 1000, s3test.Meta{}))
			a.awaitFetches()
			a.awaitAge(pastMaxAge)
			a.wantStatus(http.MethodHead, "b/k", http.StatusOK)
		}, counts{"uncached": 1, "confirmed": 1}},
		"HEADs that on_head revalidates too": {func(a application) {
			a.put("k", 1000, s3test.Meta{})
			a.wantStatus(http.MethodHead, "b/k", http.StatusOK)
			a.awaitAge(pastMaxAge)
			a.wantStatus(http.MethodHead, "b/k", http.StatusOK)
		}, counts{"uncached": 1, "head": 1}},
		"ranges of a partly cached object": {func(a application) {
			a.put("k", 3*mib, s3test.Meta{})
			for range 2 {
				web.Do(a.T, a.Client.Do, http.MethodGet, a.target(0, "k").String(), web.Header("Range", "bytes=0-9")).
					RequireStatus(http.StatusPartialContent)
				a.awaitFetches()
				a.awaitAge(pastMaxAge)
			}
		}, counts{"uncached": 1, "head": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newApplication(t, 1, noSetting, func(cfg *config.Config, o *run.Options) {
				withRoundPrices(cfg, o)
				alone(cfg, o)
				b := &cfg.Buckets[0]
				b.Auth.Public, b.Freshness.Basis, b.Freshness.NotFound = true, object.Unstated, time.Hour
			})
			c.work(a)
			a.wantCauses(c.want)
		})
	}
}

func TestAdviceOnConfirmedReadsSavesWhatItNames(t *testing.T) {
	t.Parallel()
	const hour = "ttl: 1h"
	for name, nodes := range map[string]int{"one node": 1, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before, after := afterWork(t, nodes, noSetting, reads(nil, 0)), afterWork(t, nodes, hour, reads(nil, 0))
			wantSaving(before, after, "confirmed", "buckets[].cache.ttl: 1h")
		})
	}
}

func TestOtherAdviceNamesTheTTLThatItNeeds(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const also = "so also set buckets[].cache.ttl: 1h"
	for _, c := range []struct {
		cause, after, says string
		work               func(application)
	}{
		{"head", "ttl: 1h, freshness: {on_head: never}", also, inRounds(http.MethodHead, "b/dir/%d", nil, pastMaxAge)},
		{"no_store", "ttl: 1h, freshness: {ignore_origin: true}", also, reads(cacheControl("no-store"), 0)},
		{"confirmed", "ttl: 1h", "Set buckets[].cache.ttl: 1h", func(a application) { // 404s
			for n := range 180 {
				a.call(0, http.MethodGet, fmt.Sprint("b/dir/no", n/3), nil)
			}
		}},
		{"no_cache", "freshness: {override: {fresh: 24h}}", ". Set buckets[].cache.freshness.override", reads(cacheControl("no-cache"), 0)},
	} {
		t.Run(c.cause, func(t *testing.T) {
			t.Parallel()
			wantSaving(afterWork(t, 1, noSetting, c.work), afterWork(t, 1, c.after, c.work), c.cause, c.says)
		})
	}
}
