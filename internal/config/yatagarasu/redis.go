package yatagarasu

import (
	"slices"
	"strings"
)

// Yatagarasu's defaults for its records in Redis.
const (
	defaultRedisPrefix = "yatagarasu:"
	defaultRedisTTL    = "3600s"
)

// redis translates cache.cache_layers and cache.redis. A mistake in them does not stop a node: Redis stays off then.
func (t *translator) redis(cache *section) {
	layers, f := cache.take("cache_layers"), cache.take("redis")
	isLayer := t.namesLayer(layers, "redis")
	if layers != nil && (!t.namesLayer(layers, "memory") || !t.namesLayer(layers, "disk")) {
		t.remark(layers.At, nil, "%s: memory and disk are always used", cache.key("cache_layers"))
	}
	if f == nil {
		return
	}
	problem := "it is not a section"
	if f.Value.Kind == Section {
		problem = t.redisSection(cache.section("redis"), isLayer)
	}
	if problem != "" {
		t.remark(f.At, nil, "%s: has no effect: %s", cache.key("redis"), problem)
	}
}

func (t *translator) namesLayer(layers *Field, name string) bool {
	return layers != nil && slices.ContainsFunc(layers.Value.Items, func(v *Value) bool { return t.text(v) == name })
}

// redisSection adds cache.redis to the new file, or returns why it does not.
func (t *translator) redisSection(old *section, isLayer bool) (problem string) {
	defer old.skip()
	enabled := old.take("enabled")
	switch {
	case enabled != nil && !strings.EqualFold(t.text(enabled.Value), "true"):
		return "it is not enabled"
	case !isLayer:
		return "cache.cache_layers does not name redis"
	case !t.cached:
		return "the file does not say cache.enabled: true"
	}
	to := &node{name: "redis", from: old.at}
	if problem = t.redisKeys(old, to); problem == "" && t.CheckRedis != nil {
		var alone writer
		alone.node(to, "", "")
		problem = t.CheckRedis(alone.text.Bytes())
	}
	if problem != "" {
		return problem
	}
	*t.file.at("cache.redis", old.at) = *to
	for _, b := range t.uncached {
		b.set("cache.tiers", "[memory, disk]", b.from)
	}
	for _, f := range old.fields {
		if !old.read[f.Name] {
			old.ignore("Yatagarasu had no such key", f.Name)
		}
	}
	return ""
}

// redisKeys copies the keys, or returns what is wrong with one. Rookery's secret_file is allowed too, because only open
// buckets use Redis without it.
func (t *translator) redisKeys(old *section, to *node) (problem string) {
	for _, f := range old.fields {
		if f.Value != nil && (f.Value.Kind == Section || f.Value.Kind == List) {
			return f.Name + ": want one value"
		}
	}
	url := old.take("redis_url")
	if url == nil {
		return "redis_url is missing"
	}
	to.set("url", quote(t.withDatabase(url.Value.Text, old.take("redis_db"))), url.Value.At)
	if f := old.take("redis_password"); f != nil && (t.CheckRedis == nil || t.text(f.Value) != "") {
		to.set("password", quote(f.Value.Text), f.Value.At)
	}
	if old.copy("secret_file", to, "secret_file") == nil {
		waiver := to.set("without_secret", "true", old.at)
		waiver.comments = append(waiver.comments,
			"as before, whoever reaches Redis can forge objects: give secret_file instead")
	}
	if old.copy("redis_key_prefix", to, "prefix") == nil {
		to.set("prefix", quote(defaultRedisPrefix), old.at)
	}
	if old.copyWith("redis_ttl_seconds", "s", to, "ttl") == nil {
		to.set("ttl", defaultRedisTTL, old.at)
	}
	return ""
}

// withDatabase returns the URL with the number of the database as its path, unless that is missing or 0.
func (t *translator) withDatabase(url string, database *Field) string {
	if database == nil || t.text(database.Value) == "0" {
		return url
	}
	if scheme, rest, ok := strings.Cut(url, "://"); ok {
		host, _, _ := strings.Cut(rest, "/")
		url = scheme + "://" + host
	}
	return url + "/" + database.Value.Text
}
