package inprocess

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/cost/advice"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// inRounds sends a request for each of 60 objects, three times. header is that of the objects.
func inRounds(method, target string, header http.Header, pause time.Duration, request ...string) func(application) {
	return func(a application) {
		for round := range 3 {
			a.awaitAge(time.Duration(min(round, 1)) * pause)
			for n := range 60 {
				if round == 0 {
					a.put(fmt.Sprintf("dir/%d", n), 1000, s3test.Meta{Header: header})
				}
				a.call(0, method, fmt.Sprintf(target, n), nil, request...)
			}
			a.awaitFetches()
		}
	}
}

func reads(header http.Header, pause time.Duration, request ...string) func(application) {
	return inRounds(http.MethodGet, "b/dir/%d", header, pause, request...)
}

// listsBesideWrites repeats lists. Each third one follows a write that changes no page, but ends the cached ones.
func listsBesideWrites(a application) {
	for n := range 200 {
		if n%3 == 0 {
			a.upload(0, "b/dir/sub/k", n, 10)
		}
		a.call(0, http.MethodGet, "b?list-type=2&delimiter=/&prefix=dir/", nil)
	}
}

// locks takes and frees a lock, and then finds it missing three times.
func locks(a application) {
	for n := range 60 {
		a.upload(0, "b/dir/lock", n, 1)
		a.S3.Delete(bucket, "dir/lock") // before any read, so the purge of the upload covers it
		for range 3 {
			a.call(0, http.MethodHead, "b/dir/lock", nil)
		}
	}
}

// besidePointers reads objects, and as often a name that the profile lakehouse revalidates whatever the bucket's TTL.
func besidePointers(a application) {
	a.put("dir/_last_checkpoint", 10, s3test.Meta{})
	reads(nil, 0)(a)
	for range 120 {
		a.call(0, http.MethodGet, "b/dir/_last_checkpoint", nil)
	}
}

func besideMissingPointers(a application) {
	inRounds(http.MethodGet, "b/dir/no%d", nil, 0)(a)
	inRounds(http.MethodGet, "b/dir/no%d.lock", nil, 0)(a)
}

// besideChanges reads objects, and one in another folder that is overwritten at S3.
func besideChanges(a application) {
	reads(nil, 0)(a)
	for size := range int64(2) {
		a.download(0, a.put("other/k", 10+size, s3test.Meta{}))
		a.awaitFetches()
	}
}

func readsOfUploads(a application) {
	for n := range 110 {
		a.download(0, a.upload(0, fmt.Sprintf("b/dir/%d", n), 1, 10_000))
	}
}

const (
	atOnce    = "freshness: {default: 1ms, stale_while_revalidate: 0s, negative_404: 0s}"
	capped    = "freshness: {max: {fresh: 0s, stale_while_revalidate: 0s}}"
	maxFresh  = "buckets[].cache.freshness.max.fresh to 24h"
	aMoment   = 2 * time.Millisecond
	readOnly  = "read-only "
	unwritten = "unwritten "
	noSetting = ""
)

// adviceCases have the keys of cache before and after the advice. The bucket accepts writes unless the name begins with
// readOnly, and gets a first write unless it begins with readOnly or unwritten.
var adviceCases = []struct {
	name, cause, before, after string
	says                       string
	work                       func(application)
}{
	{"expired", "expired", atOnce, "profile: exclusive", "", reads(nil, aMoment)},
	{"no-cache", "no_cache", noSetting, "profile: exclusive", "", reads(cacheControl("no-cache"), 0)},
	{"lakehouse", "no_lifetime", "profile: lakehouse", "profile: exclusive", "exclusive. That saves", besidePointers},
	{"HEADs", "head", noSetting, "profile: exclusive", "", inRounds(http.MethodHead, "b/dir/%d", nil, pastMaxAge)},
	{"404s", "missing", atOnce, "profile: exclusive", "", inRounds(http.MethodGet, "b/dir/no%d", nil, 0)},
	{"404s beside writes", "missing", atOnce, "profile: exclusive", "buckets[].cache.freshness.negative_404, which would", locks},
	{
		"an overridden profile", "expired", "profile: exclusive, " + atOnce, "profile: exclusive",
		"buckets[].cache.freshness.default, which overrides", reads(nil, aMoment),
	},
	{
		"overridden lists", "repeated_list", "profile: exclusive, lists: 0s", "profile: exclusive", "buckets[].cache.lists",
		listsBesideWrites,
	},
	{"lists", "repeated_list", noSetting, "profile: exclusive", "", listsBesideWrites},
	{"capped", "no_lifetime", capped, "profile: exclusive", "Also raise " + maxFresh, reads(nil, 0)},
	{
		"a capped profile", "no_lifetime", "profile: exclusive, " + capped, "profile: exclusive", "Raise " + maxFresh,
		reads(nil, 0),
	},
	{readOnly + "capped", "no_lifetime", capped, "freshness: {default: 24h}", "Also raise " + maxFresh, reads(nil, 0)},
	{
		readOnly + "capped max-age", "no_cache", capped, "freshness: {override: {fresh: 24h}}", maxFresh,
		reads(cacheControl("max-age=60"), 0),
	},
	{
		readOnly + "capped by a rule", "no_lifetime",
		`freshness: {default: 24h}, rules: [{match: "dir/*", ` + capped + "}]",
		"freshness: {default: 24h}", "Raise " + maxFresh, reads(nil, 0),
	},
	{"uploads", "written", noSetting, "on_write: lazy", "", readsOfUploads},
	{
		"clients", "requested", "client_cache_control: true", "client_cache_control: false", "",
		reads(nil, 0, "Cache-Control", "no-cache"),
	},
	{
		"no-store", "no_store", noSetting, "freshness: {ignore_origin: true}", "ignore_origin: true",
		reads(cacheControl("no-store"), 0),
	},
	{"max_size", "excluded", "freshness: {max_size: 10B}", noSetting, "raise buckets[].cache.freshness.max_size", reads(nil, 0)},
	{readOnly + "a short ttl", "expired", "ttl: 1ms", "ttl: 24h", "", reads(nil, aMoment)},
	{readOnly + "a ttl below max-age", "expired", "ttl: 1ms", "ttl: 24h", "", reads(cacheControl("max-age=9999"), aMoment)},
	{readOnly + "no ttl", "no_lifetime", "ttl: 0s", "ttl: 24h", "", reads(nil, 0)},
	{
		readOnly + "no-cache under ttl", "no_cache", "ttl: 1ms", "ttl: 24h, freshness: {override: {fresh: 24h}}",
		"override.fresh: 24h. Also raise buckets[].cache.ttl to 24h", reads(cacheControl("no-cache"), aMoment),
	},
	{
		readOnly + "404s under ttl", "missing", "ttl: 1ms", "ttl: 5m, freshness: {negative_404: 5m}",
		"negative_404: 5m. Also raise buckets[].cache.ttl to 5m", inRounds(http.MethodGet, "b/dir/no%d", nil, aMoment),
	},
	{
		"a ttl beside a profile", "expired", "profile: exclusive, ttl: 1ms", "profile: exclusive",
		"Remove buckets[].cache.ttl, which overrides", reads(nil, aMoment),
	},
	{readOnly + "expired", "expired", atOnce, "freshness: {default: 24h}", "default: 24h", reads(nil, aMoment)},
	{
		readOnly + "strict", "no_lifetime", "profile: strict", "profile: strict, ttl: 24h", "cache.ttl: 24h",
		reads(nil, 0),
	},
	{
		readOnly + "strict beside changes", "no_lifetime", "profile: strict",
		`profile: strict, rules: [{match: "dir/*", ttl: 24h}]`,
		`match: "dir/*". Set buckets[].cache.rules[].ttl: 24h`, besideChanges,
	},
	{
		readOnly + "max-age", "max_age", noSetting, "freshness: {override: {fresh: 24h}}", "override.fresh: 24h",
		reads(cacheControl("max-age=1"), pastMaxAge),
	},
	{
		readOnly + "no-cache", "no_cache", noSetting, "freshness: {override: {fresh: 24h}}", "override.fresh: 24h",
		reads(cacheControl("no-cache"), 0),
	},
	{
		readOnly + "HEADs", "head", noSetting, "freshness: {on_head: never}", "on_head: never",
		inRounds(http.MethodHead, "b/dir/%d", nil, pastMaxAge),
	},
	{
		readOnly + "404s", "missing", atOnce, "freshness: {negative_404: 5m}", "negative_404: 5m",
		inRounds(http.MethodGet, "b/dir/no%d", nil, 0),
	},
	{
		readOnly + "lists", "repeated_list", noSetting, "lists: 5m", "",
		inRounds(http.MethodGet, "b?list-type=2&prefix=dir/x%d", nil, 0),
	},
	{
		unwritten + "lists", "repeated_list", "profile: lakehouse", "profile: lakehouse, lists: 5m", "cache.lists: 5m",
		inRounds(http.MethodGet, "b?list-type=2&prefix=dir/x%d", nil, 0),
	},
	{
		unwritten + "404s", "missing", atOnce, "freshness: {negative_404: 5m}", "negative_404: 5m",
		inRounds(http.MethodGet, "b/dir/no%d", nil, 0),
	},
	{
		unwritten + "lakehouse", "no_lifetime", "profile: lakehouse", "profile: lakehouse, ttl: 24h",
		"ttl: 24h, which overrides the profile. If no writer", besidePointers,
	},
	{
		readOnly + "lakehouse", "no_lifetime", "profile: lakehouse", "profile: lakehouse, ttl: 24h",
		"ttl: 24h, which overrides the profile. If no writer", besidePointers,
	},
	{
		readOnly + "404s of pointers", "missing", "profile: lakehouse", "profile: lakehouse, freshness: {negative_404: 5m}",
		"negative_404: 5m", besideMissingPointers,
	},
}

// wantSaving compares the advice for a cause with what the same work has cost less on a cluster that follows it.
func wantSaving(before, after *testCluster, cause, says string) {
	before.T.Helper()
	given, _ := before.why()
	i := slices.IndexFunc(given.Advice, func(p advice.Piece) bool { return p.Cause == cause && strings.Contains(p.Text, says) })
	if i < 0 {
		before.T.Fatalf("got the advice %+v for the causes %+v, want %q for %s", given.Advice, given.Total, says, cause)
	}
	piece := given.Advice[i]
	if !slices.Equal(piece.Folders, []string{"dir/"}) || piece.GivesUp == "" {
		before.T.Errorf("got %+v, want the folder dir/, and what it gives up", piece)
	}
	then, _ := after.why()
	paid := func(v admin.Why) (sum float64) {
		for _, row := range v.Total {
			sum += row.Cost
		}
		return sum
	}
	if saved := paid(given) - paid(then); math.Abs(saved-piece.Saving) > piece.Saving/5 {
		before.T.Errorf("the advice has saved %g, want %g within a fifth: %s", saved, piece.Saving, piece.Text)
	}
	if slices.ContainsFunc(then.Advice, func(p advice.Piece) bool { return p.Cause == cause }) {
		before.T.Errorf("after the advice was followed, got %+v, want none for %s", then.Advice, cause)
	}
}

func TestAdviceSavesWhatItNames(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, c := range adviceCases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			start := func(keys string) *testCluster {
				a := newApplication(t, 1, "cache: {"+keys+"}", func(cfg *config.Config, o *run.Options) {
					withRoundPrices(cfg, o)
					alone(cfg, o)
					cfg.Buckets[0].Writes = !strings.HasPrefix(c.name, readOnly)
				})
				if !strings.HasPrefix(c.name, readOnly) && !strings.HasPrefix(c.name, unwritten) {
					a.upload(0, "b/written", 1, 10) // without a write, no bucket is advised to become exclusive
				}
				c.work(a)
				return a.testCluster
			}
			says := c.says
			if says == "" {
				says = "cache." + c.after
			}
			wantSaving(start(c.before), start(c.after), c.cause, says)
		})
	}
}

func TestAdviceCountsListsThatOtherNodesHaveFetched(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	start := func(keys string) *testCluster {
		a := newApplication(t, 3, keys, withRoundPrices)
		for n := range 60 {
			a.upload(n%3, fmt.Sprintf("b/dir/%d", n), 1, 10)
			for i := range 3 {
				a.call(i, http.MethodGet, "b?list-type=2&prefix=dir/", nil)
			}
		}
		return a.testCluster
	}
	wantSaving(start(noSetting), start("cache: {profile: exclusive}"), "repeated_list", "cache.profile: exclusive")
}

func TestAdviceOnPermissionsSavesWhatItNames(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	before, after := newCluster(t, 1, withS3Access), newApplication(t, 1, noSetting, withRoundPrices)
	client := clientAt(t, before.Address(0), aliceKey, aliceSecret, true)
	o := before.put("dir/k", 1000, s3test.Meta{})
	after.put(o.Key, o.Size, s3test.Meta{})
	for range 120 {
		before.readAsAlice(client, o)
		after.download(0, o)
	}
	wantSaving(before, after.testCluster, "permission", "buckets[].auth.sessions")
}

func TestAdviceOnDisksSavesWhatItNames(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	start := func(disk int64) *testCluster {
		c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
			withRoundPrices(cfg, o)
			cfg.Cache.DiskBytes, cfg.Cluster.Lease = disk, time.Minute
		})
		var objects []pattern.Object
		for n := range 640 {
			objects = append(objects, c.put(fmt.Sprintf("dir/%d", n), mib, s3test.Meta{}))
		}
		for n, o := range slices.Concat(objects, objects) {
			c.read(0, o)
			if n%4 == 0 { // a slow disk would otherwise skip objects
				testkit.Until(t, "the objects are written", func() bool { return c.metrics(0)["rookery_flight_bytes"] == 0 })
			}
		}
		return c
	}
	wantSaving(start(512*mib), start(1024*mib), "evicted", "cache.disk 2 times as large")
}

func TestNoAdviceFromAFewRequests(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 1, noSetting, withRoundPrices)
	a.upload(0, "b/written", 1, 10)
	a.put("k", 1, s3test.Meta{})
	for range 10 {
		a.call(0, http.MethodGet, "b?list-type=2", nil)
	}
	if v, _ := a.why(); len(v.Advice) > 0 || len(v.TooFew) != 1 || !strings.Contains(v.TooFew[0], "9 of 100") {
		t.Errorf("got the advice %+v and the notes %q, want only a note that 9 of 100 requests are too few", v.Advice, v.TooFew)
	}
}

// The tests' S3 refuses to stream events, so the bucket is never followed.
func TestAdviceForABucketThatHasFallenBack(t *testing.T) {
	t.Parallel()
	c := afterWork(t, 1, "profile: followed", reads(nil, 0))
	var v admin.Why
	testkit.Until(t, "there is advice", func() bool { c.getAdmin(0, "/admin/savings/why", &v); return len(v.Advice) > 0 })
	if len(v.Advice) != 1 || v.Advice[0].Cause != "no_lifetime" || !strings.Contains(v.Advice[0].Text, "Repair its subscription") {
		t.Errorf("got %+v, want only the advice to mend the subscription", v.Advice)
	}
}
