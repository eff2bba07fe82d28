package config

import (
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

const allLayers = "enabled: true, cache_layers: [memory, disk, redis], "

func TestCompatTurnsRedisOn(t *testing.T) {
	getenv := environment("URL", "redis://h:1", "PASSWORD", "p@ss/word", "EMPTY", "")
	for section, want := range map[string]Redis{
		`enabled: true, redis_url: "redis://h:1/2"`:                             {URL: "redis://h:1/2"},
		`redis_url: "${URL}", redis_db: 0, redis_password: "${EMPTY}"`:          {URL: "redis://h:1"},
		`redis_url: "${URL}", redis_db: 3, redis_password: "${PASSWORD}"`:       {URL: "redis://h:1/3", Password: "p@ss/word"},
		`redis_url: "rediss://h/2", redis_db: 3, redis_password: 1234`:          {URL: "rediss://h/3", Password: "1234"},
		`redis_url: "redis://h", timeout: 5, secret_file: /key`:                 {URL: "redis://h", SecretFile: "/key"},
		`redis_url: "redis://h", redis_key_prefix: "a:", redis_ttl_seconds: 60`: {URL: "redis://h", Prefix: "a:", TTL: time.Minute},
	} {
		if want.Prefix == "" {
			want.Prefix, want.TTL = "yatagarasu:", time.Hour
		}
		c, warnings := parseOld(t, simpleOld+"cache: {"+allLayers+"redis: {"+section+"}}\n", getenv)
		got := c.Cache.Redis
		if got == nil || got.URL != want.URL || got.Password != want.Password || got.SecretFile != want.SecretFile ||
			got.Prefix != want.Prefix || got.TTL != want.TTL || c.Buckets[0].Tiers != (object.Tiers{}) {
			t.Errorf("%s: %+v\n%s", section, got, warnings)
		}
	}
}

func TestCompatLayersRemoveNoTier(t *testing.T) {
	const uncached = "  - {name: drafts, path_prefix: /d, s3: {bucket: d, region: eu-1}, cache: {enabled: false}}\n"
	const cache = `cache: {enabled: true, cache_layers: [redis], redis: {enabled: true, redis_url: "redis://h"}}`
	c, warnings := parseOld(t, simpleOld+uncached+cache, environment())
	if c.Buckets[0].Tiers != (object.Tiers{}) || c.RedisOf(&c.Buckets[0]) == nil || !strings.Contains(warnings, "always used") {
		t.Errorf("%+v\n%s", c.Buckets[0].Tiers, warnings)
	}
	if c.RedisOf(&c.Buckets[1]) != nil {
		t.Error("a bucket without a cache uses Redis")
	}
}

// None of these mistakes may stop a node.
func TestCompatStartsWithoutRedis(t *testing.T) {
	const url = `redis_url: "redis://user:hunter2@h"`
	for cache, why := range map[string]string{
		"enabled: true, redis: {enabled: true, " + url + "}":                      "does not name redis",
		"enabled: true, cache_layers: redis, redis: {enabled: true, " + url + "}": "does not name redis",
		"cache_layers: [redis], redis: {enabled: true, " + url + "}":              "cache.enabled",
		allLayers + "redis: {enabled: false, " + url + "}":                        "not enabled",
		allLayers + "redis: {enabled: maybe, " + url + "}":                        "not enabled",
		allLayers + "redis: [1]":                                                  "not a section",
		allLayers + `redis: {enabled: true, url: "redis://h"}`:                    "redis_url is missing",
		allLayers + `redis: {redis_url: "http://user:hunter2@h"}`:                 "url",
		allLayers + `redis: {redis_url: "${UNSET}"}`:                              "UNSET",
		allLayers + "redis: {redis_db: x, " + url + "}":                           "url",
		allLayers + "redis: {redis_ttl_seconds: 0, " + url + "}":                  "ttl",
		allLayers + "redis: {redis_key_prefix: {a: b}, " + url + "}":              "want one value",
	} {
		c, warnings := parseOld(t, simpleOld+"cache: {"+cache+"}\n", environment())
		_, said, _ := strings.Cut(warnings, "cache.redis: has no effect: ")
		if said, _, _ = strings.Cut(said, "\n"); c.Cache.Redis != nil || !strings.Contains(said, why) || strings.Contains(said, "hunter2") {
			t.Errorf("%s: %+v\n%s", cache, c.Cache.Redis, warnings)
		}
	}
}
