package config

import (
	"reflect"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

func parseRedis(section, more string) (*Config, []Warning, error) {
	text := "node: {name: n}\ncache: {ttl: 1h, redis: " + section + "}\n" +
		"buckets: [{name: b, s3: {bucket: b}, " + testkit.Stated(more) + "}]\n"
	return Parse("test", []byte(text+noProxies), docsEnvironment())
}

const sealed = `secret: "${REDIS_SECRET}"`

func TestRedisServer(t *testing.T) {
	for keys, want := range map[string]RedisServer{
		`url: "redis://h"`: {Address: "h:6379"},
		`url: "rediss://u:p%40ss@[::1]:7000/3"`: {
			Address: "[::1]:7000", TLS: true, Database: 3, Username: "u", Password: "p@ss",
		},
		`url: "redis://u:p@h/", username: v, password: q`:               {Address: "h:6379", Username: "v", Password: "q"},
		`sentinel: {master: m, addresses: ["s:1"]}`:                     {},
		`url: "rediss:///2", sentinel: {master: m, addresses: ["s:1"]}`: {TLS: true, Database: 2},
	} {
		c, warnings, err := parseRedis("{"+keys+", "+sealed+"}", "")
		if err != nil || len(warnings) > 0 {
			t.Fatalf("%s: %v %v", keys, warnings, err)
		}
		if got := c.Cache.Redis.Server(); got != want {
			t.Errorf("%s: got %#v", keys, got)
		}
	}
}

func TestRefusedRedis(t *testing.T) {
	const sentinel = `sentinel: {master: m, addresses: ["s:1"]}`
	for keys, want := range map[string]string{
		`url: "http://u:hunter2@h"`: "want a URL", `url: "redis://u:hunter2@h:0"`: "the port", `url: "redis://u:hunter2@h/x"`: "database",
		`url: "redis://u:hunter2%@h"`: "want a URL", `url: "redis://h?db=1"`: "want a URL", `url: "redis:///1"`: "has no host",
		`url: "redis://:***@h"`: "mask", `url: "redis://u@h"`: "has no password", `url: "redis://h", ca_file: ca`: "rediss://",
		`url: "redis://h/1", cluster: true`: "only the database 0", `url: "redis://h", addresses: ["a:1"]`: "say cluster: true",
		`url: "redis://h", secret: short`: "32 characters", `url: "redis://h", max_size: 17MiB`: "at most 16MiB",
		"cluster: true, " + sentinel: "not both",
		"sentinel: {master: m}":      "addresses: is missing", "sentinel: {master: m, addresses: []}": "at least one",
		"sentinel: null": "url: is missing",
	} {
		_, _, err := parseRedis("{"+keys+"}", "")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestPasswordOfTheRedisURLIsNotPrinted(t *testing.T) {
	c, _, err := parseRedis(`{url: "rediss://u:hunter2@h:1/2", without_secret: true}`, "")
	if err != nil {
		t.Fatal(err)
	}
	if text := string(c.Effective()); !strings.Contains(text, "rediss://u:***@h:1/2") || strings.Contains(text, "hunter2") {
		t.Error(text)
	}
}

func TestRedisSectionsWithoutEffect(t *testing.T) {
	for section, warns := range map[string]int{
		`{enabled: true, url: "redis://h"}`: 1, `{redis_url: "${UNSET}", other: 1}`: 1, `{pool: 3}`: 1, "true": 1, "[a]": 1, "null": 1,
		`{url: "${UNSET:-}", secret_file: /missing}`: 0,
		`{url: "h:6379", pool_size: 10}`:             1, `{url: "redis://h", secrets: x}`: 1, `{sentinel: [a], db: 1}`: 1,
	} {
		c, warnings, err := parseRedis(section, "")
		if err != nil || c.Cache.Redis != nil || len(warnings) != warns {
			t.Errorf("%s: %v %v", section, warnings, err)
		}
	}
}

func TestOnlyOldRedisSectionsLookLikeYatagarasu(t *testing.T) {
	for section, want := range map[string]bool{
		`{redis_url: "redis://h"}`: true, "true": true,
		`{url: "redis://h"}`: false, `{sentinel: {master: m, addresses: ["s:1"]}}`: false,
	} {
		s := &source{name: "test", text: []byte("cache: {redis: " + section + "}"), getenv: docsEnvironment()}
		if hint := s.looksOld(); (hint != nil) != want {
			t.Errorf("%s: got the hint %v", section, hint)
		}
	}
}

func TestOnlyOpenBucketsUseRedisWithoutASecret(t *testing.T) {
	for rule, isOpen := range map[string]bool{
		"": true, "compress: {enabled: true}": true, `hooks: {request: [{match: a, rewrite: "'b'"}]}`: true,
		`auth: {enabled: true, signed_urls: {keys: [{id: k, ` + sealed + `}]}}`:   false,
		`authorization: {type: opa, opa_url: "http://h:1", opa_policy_path: a/b}`: false,
		"ip_filter: {allowlist: [10.0.0.0/8]}":                                    false, "ip_filter: {blocklist: [10.0.0.0/8]}": false,
		"hooks: {request: [{match: a, deny: true}]}":                                                                      false,
		`hooks: {request: [{transform: r}]}, transforms: {r: {url: "http://h/"}}`:                                         false,
		"images: {enabled: true, allow: any, watermarks: [{match: a, marks: [{type: text, text: x, position: center}]}]}": false,
	} {
		c, warnings, err := parseRedis(`{url: "redis://h", without_secret: true}`, rule)
		if err != nil || len(warnings) != 1 {
			t.Fatalf("%s: %v %v", rule, warnings, err)
		}
		if uses := c.RedisOf(&c.Buckets[0]) != nil; uses != isOpen || strings.Contains(warnings[0].Message, "(b)") == isOpen {
			t.Errorf("%s: uses Redis: %t, %v", rule, uses, warnings)
		}
		c, warnings, err = parseRedis(`{url: "redis://h", `+sealed+"}", rule)
		if err != nil || len(warnings) > 0 || c.RedisOf(&c.Buckets[0]) == nil {
			t.Errorf("%s, with a secret: %v %v", rule, warnings, err)
		}
	}
}

func TestRedisMayChangeInAReload(t *testing.T) {
	without, _, _ := parseRedis(`{url: ""}, memory: 128MiB`, "")
	with, warnings, _ := parseRedis(`{url: "redis://h", max_size: 16MiB, `+sealed+"}, memory: 128MiB", "")
	if len(warnings) != 1 || !strings.Contains(warnings[0].Message, "a sixteenth of cache.memory") {
		t.Errorf("warnings: %v", warnings)
	}
	if changed, _ := Compare(without, with); !reflect.DeepEqual(changed, []string{"cache.redis"}) {
		t.Errorf("changed: %v", changed)
	}
}
