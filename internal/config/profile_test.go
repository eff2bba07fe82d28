package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// withCache parses a file with one bucket. global is cache.freshness, and own is the bucket's section cache.
func withCache(t *testing.T, global, own string) *Config {
	t.Helper()
	return mustParse(t,
		"node: {name: n}\ncache: {freshness: {"+global+"}}\nbuckets: [{name: b, s3: {bucket: b}, "+writes+"cache: {"+own+"}}]", environment())
}

// writes are the keys of a bucket that accepts writes.
const writes = "writes: true, auth: {enabled: true, s3: {enabled: true}}, "

func policyOf(c *Config, name string) *Freshness {
	return c.Buckets[0].Rules.For(name, &c.Buckets[0].Freshness)
}

func lifetimeOf(c *Config, name, cacheControl string) object.Lifetime {
	return policyOf(c, name).Lifetime(&object.Info{Header: []object.Field{{Name: "Cache-Control", Value: cacheControl}}})
}

const (
	uuid = "02c5e188-91a6-43cc-971b-38b1b6bcfdfa"
	// query is the ID of a query of Trino.
	query = "20270102_110203_00012_hy9dt"
	// generous are global settings and originDirectives are headers that no profile may follow.
	generous = "default: 2h, negative: 1m, on_head: never, immutable: true, override: {fresh: 3h, stale_while_revalidate: 1h}"
)

var (
	originDirectives = []string{"", "no-cache", "max-age=60, immutable, stale-while-revalidate=60, stale-if-error=60"}

	tableFiles = []string{
		"lineitem/part-000.parquet", "sales/year=2026/000000_0.orc",
		"events/part-00000-" + uuid + "-c000.snappy.parquet", "events/deletion_vector_" + uuid + ".bin",
		"events/_delta_log/00000000000000000029.json", "_delta_log/00000000000000000000.json",
		"events/_delta_log/00000000000000000010.checkpoint.parquet",
		"db/t/data/00000-0-" + uuid + ".parquet", "db/t/data/00000-0-" + uuid + "-00001.avro",
		"db/t/data/00000-0-" + uuid + "-00001-deletes.puffin",
		"db/t/metadata/00001-" + uuid + ".metadata.json", "db/t/metadata/" + uuid + "-m0.avro",
		"db/t/metadata/snap-3051729675574597004-0-" + uuid + ".avro",
		"emb.lance/data/001000010110011110110100234e7d4e8eaa88c6b86f1d2441.lance",
		"emb.lance/_deletions/0-1-7453417392.arrow", "emb.lance/_indices/" + uuid + "/index.idx",
		query + "_" + uuid, "sales/day=1/" + query + "_" + uuid, "events/" + query + "-" + uuid,
		"events/_change_data/" + query + "_" + uuid, "text/" + query + "_" + uuid + ".gz", "text/" + query + "_" + uuid + ".zst",
		"bucketed/000017_0_" + uuid + "_" + query, "bucketed/000017_0_" + uuid + "_" + query + ".gz",
		"db/t/metadata/" + query + "-" + uuid + ".stats", "db/t/metadata/3051729675574597004-" + uuid + ".stats",
		"db/t/metadata/partition-stats-3051729675574597004-" + uuid + ".parquet",
	}
	pointers = []string{
		"events/_delta_log/_last_checkpoint", "db/t/metadata/version-hint.text",
		"emb.lance/_versions/1.manifest", "emb.lance/_latest.manifest",
		"cube.zarr/zarr.json", "zarr.json", "cube.zarr/t/.zarray", "cube.zarr/.zattrs", "cube.zarr/.zgroup", "cube.zarr/.zmetadata",
		"env:/prod/terraform.tfstate", "terraform.tfstate.tflock", "jobs/nightly.lock",
		"events/_delta_log/_trino_meta/extended_stats.json", "_delta_log/_trino_meta/extended_stats.json",
		"events/_delta_log/_starburst_meta/extendeded_stats.json",
	}
	otherNames = []string{
		"cube.zarr/c/0/1", "cube.zarr/t/0.1", "db/t/metadata/v1.metadata.json", "emb.lance/_refs/tags/prod.json", "lineitem/_SUCCESS",
		"lineitem/_metadata", "export.csv", "data/users.avro", "model.safetensors", "locks/" + uuid,
		// These only resemble the names of Trino and Iceberg.
		query, "t/" + query + "_" + uuid + "/state", "t/" + query + "_" + uuid + "/", "t/" + query + "_" + uuid + ".json",
		"t/x" + query + "_" + uuid, "t/" + query + "_" + uuid + "0", "t/" + query + "_" + uuid + "\n", "t/" + query + "_" + uuid[1:],
		"t/" + query + "/" + uuid, "t/20270102_110203_" + uuid, "users/a_b_c_d_" + uuid, "t/user_data_of_today_a-b-c-d-e",
		"t/000017_0", "t/000017_0_" + query, "t/delta_0000001_0000001_0000/bucket_00000",
		"db/t/metadata/table.stats", "db/t/metadata/" + uuid + ".stats", "hosts/web-" + uuid + ".stats",
		"users/42-" + uuid + ".stats", "daily/20270102-" + uuid + ".stats", "runs/1798916057649-" + uuid + ".stats",
		"db/t/metadata/3051729675574597004-" + uuid + ".stats/latest", object.TrinoDataShape,
	}
	allNames = slices.Concat(tableFiles, pointers, otherNames)
)

func TestProfiles(t *testing.T) {
	for _, c := range []struct {
		profile string
		names   []string
		fresh   time.Duration
	}{
		{"strict", allNames, 0},
		{"lakehouse", pointers, 0},
		{"lakehouse", otherNames, 0},
		{"lakehouse", tableFiles, 24 * time.Hour},
	} {
		cfg := withCache(t, generous, "profile: "+c.profile)
		for _, name := range c.names {
			if f := policyOf(cfg, name); f.NotFound != 0 || f.Forbidden != 0 || f.OnHead != object.ConfirmAlways {
				t.Errorf("%s, %s: absences or HEADs are not confirmed: %+v", c.profile, name, f)
			}
			for _, directives := range originDirectives {
				if got := lifetimeOf(cfg, name, directives); got != (object.Lifetime{Keep: true, Fresh: c.fresh}) {
					t.Errorf("%s, %s, %q: %+v, want fresh for %v", c.profile, name, directives, got, c.fresh)
				}
			}
		}
		if cfg.Buckets[0].Lists != 0 {
			t.Errorf("%s caches lists", c.profile)
		}
	}
}

func TestImmutableProfile(t *testing.T) {
	cfg := withCache(t, "override: {fresh: 1s}", "profile: immutable")
	for _, name := range allNames {
		for _, directives := range originDirectives {
			if got := lifetimeOf(cfg, name, directives); !got.Keep || got.Fresh != longest || !got.Immutable {
				t.Errorf("%s, %q: %+v", name, directives, got)
			}
		}
	}
}

func TestProfilesKeepLimits(t *testing.T) {
	for _, profile := range []string{"exclusive", "immutable", "lakehouse", "strict"} {
		cfg := withCache(t, "max: {fresh: 1m}, max_size: 1MiB", "profile: "+profile)
		if lifetimeOf(cfg, "a.parquet", "no-store").Keep || lifetimeOf(cfg, "a.parquet", "private").Keep {
			t.Errorf("%s stores what the origin forbids", profile)
		}
		if lifetimeOf(cfg, "a.parquet", "").Fresh > time.Minute || policyOf(cfg, "a.parquet").MaxSize != mib {
			t.Errorf("%s ignores the limits of cache.freshness", profile)
		}
	}
}

const overridden = `rules: [{match: "tmp/*", freshness: {default: 2s}}, {match: "*.orc", freshness: {default: 3s}}],
  freshness: {default: 10m, on_head: partial}, profile: lakehouse`

func TestOwnKeysOverrideTheProfile(t *testing.T) {
	cfg := withCache(t, "", overridden)
	for name, want := range map[string]time.Duration{
		"tmp/a.parquet": 2 * time.Second, "a.orc": 3 * time.Second, "a.csv": 10 * time.Minute, "a.parquet": 24 * time.Hour, "a.tfstate": 0,
	} {
		if got := lifetimeOf(cfg, name, "").Fresh; got != want || policyOf(cfg, name).OnHead != object.ConfirmPartial {
			t.Errorf("%s: fresh for %v, want %v: %+v", name, got, want, policyOf(cfg, name))
		}
	}
}

func TestOwnRulesAreToldFromTheProfiles(t *testing.T) {
	const lock = `rules: [{match: "*.lock", freshness: {max: {fresh: 1s}}}]`
	for _, c := range []struct {
		keys      string
		own       []string
		isPointer bool // of tmp/a.lock
	}{
		{"profile: lakehouse", nil, true},
		{"profile: lakehouse, freshness: {default: 1m, max: {fresh: 1h}}", nil, true},
		{"profile: lakehouse, " + lock, []string{"*.lock"}, false},
		{"profile: strict, " + lock, []string{"*.lock"}, false},
		{overridden, []string{"tmp/*", "*.orc"}, false},
	} {
		b := &withCache(t, "", c.keys).Buckets[0]
		set := RuleSet{Profile: b.Profile, Base: b.Freshness, Rules: b.Rules}
		var own []string
		for _, r := range set.Own() {
			own = append(own, r.Match)
		}
		if got := set.IsPointer("tmp/a.lock"); !slices.Equal(own, c.own) || got != c.isPointer || set.IsPointer("a.parquet") {
			t.Errorf("got the rules %q and a pointer: %t, want %+v", own, got, c)
		}
	}
}

func TestARuleOverridesAShape(t *testing.T) {
	cfg := withCache(t, "", `profile: lakehouse, rules: [{match: "<trino-data>", freshness: {default: 1m}}]`)
	if got := lifetimeOf(cfg, "t/"+query+"_"+uuid, "").Fresh; got != time.Minute {
		t.Errorf("got %v, want a minute", got)
	}
}

func TestProfilesArePrinted(t *testing.T) {
	for _, own := range []string{
		"profile: exclusive", "profile: exclusive, lists: 0s", "profile: immutable", "profile: strict", "profile: lakehouse",
		overridden,
	} {
		cfg := withCache(t, generous, own)
		printed := string(cfg.Effective())
		if again := mustParse(t, printed, environment()); !reflect.DeepEqual(again, cfg) {
			t.Errorf("%s: the printed file means something else:\n%s", own, printed)
		}
		if strings.Contains(printed, "*_last_checkpoint") != strings.Contains(own, "lakehouse") {
			t.Errorf("%s: wrong rules:\n%s", own, printed)
		}
	}
}

func TestProfileIsReloadable(t *testing.T) {
	changed, fixed := Compare(withCache(t, "", ""), withCache(t, "on_head: never", "profile: lakehouse"))
	if len(fixed) > 0 || !slices.Contains(changed, "buckets.b.cache.profile") || !slices.Contains(changed, "cache.freshness.on_head") {
		t.Errorf("changed %v, fixed %v", changed, fixed)
	}
}

func TestOnHeadIsInherited(t *testing.T) {
	const rules = `rules: [{match: a, freshness: {on_head: always}}, {match: b}]`
	for global, want := range map[string]object.OnHead{"": object.ConfirmPartial, "on_head: never": object.ConfirmNever} {
		cfg := withCache(t, global, rules)
		if policyOf(cfg, "a").OnHead != object.ConfirmAlways || policyOf(cfg, "b").OnHead != want || policyOf(cfg, "c").OnHead != want {
			t.Errorf("%q: %+v", global, cfg.Buckets[0])
		}
	}
}

func TestExclusiveProfile(t *testing.T) {
	cfg := withCache(t, "default: 10m, override: {fresh: 1m}", "profile: exclusive")
	b := &cfg.Buckets[0]
	for _, directives := range originDirectives {
		if got := lifetimeOf(cfg, "a", directives).Fresh; got != 24*time.Hour {
			t.Errorf("%q: got %v, want a day", directives, got)
		}
	}
	if f := b.Freshness; f.NotFound != time.Hour || f.Forbidden != 10*time.Second || b.Lists != time.Hour {
		t.Errorf("got %v for 404s, %v for 403s and %v for lists; want 1h, 10s and 1h", f.NotFound, f.Forbidden, b.Lists)
	}
	for field, isUnsettled := range map[object.Field]bool{
		{Name: "X-Amz-Restore", Value: `ongoing-request="true"`}: true,
		{Name: "X-Amz-Replication-Status", Value: "PENDING"}:     true,
		{Name: "X-Amz-Replication-Status", Value: "COMPLETED"}:   false,
	} {
		info := &object.Info{Header: []object.Field{field}}
		fresh, onHead := b.Freshness.Lifetime(info).Fresh, b.Freshness.OnHeadOf(info)
		if (fresh == time.Minute) != isUnsettled || (onHead == object.ConfirmPartial) != isUnsettled {
			t.Errorf("%v: got %v and on_head %v; want the settings without a profile: %v", field, fresh, onHead, isUnsettled)
		}
	}
}

func TestRiskySettingsOfProfilesGetWarnings(t *testing.T) {
	for keys, want := range map[string]string{
		writes + "cache: {profile: exclusive, lists: 1h}": "",
		writes + "cache: {profile: exclusive, lists: 2h}": "cache.lists is above 60 minutes",
		writes + "cache: {lists: 6m}":                     "cache.lists is above 5 minutes",
		"cache: {ttl: 1h, lists: 5m}":                     "",
		"cache: {profile: immutable, lists: 24h}":         "or delete by these listings",
		"cache: {profile: lakehouse}":                     "",
		"cache: {profile: lakehouse, prefetch: true}":     "never prefetched",
		"cache: {profile: immutable, prefetch: true}":     "",

		"cache: {profile: lakehouse, prefetch: true, freshness: {default: 1h}}":                               "",
		"cache: {profile: lakehouse, prefetch: true, rules: [{match: '*.zarr/*', freshness: {default: 1h}}]}": "",

		"cache: {profile: exclusive}": "writes: true",

		"auth: {enabled: true, s3: {enabled: true}}, cache: {profile: exclusive}": "accepts none: say writes: true",
	} {
		_, warnings, err := Parse("test", []byte("node: {name: n}\nbuckets: [{name: b, s3: {bucket: b}, "+
			testkit.Stated(keys)+"}]"), environment())
		if got := fmt.Sprint(warnings, err); want == "" && got != "[] <nil>" || !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", keys, got, want)
		}
	}
}
