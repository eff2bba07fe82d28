package yatagarasu

import (
	"regexp"
	"slices"
	"strings"
)

// buckets translates the list of buckets.
func (t *translator) buckets(file *section) {
	audited := file.section("audit_log").isOn("enabled", false)
	for _, old := range file.list("buckets") {
		b := t.file.add("buckets", old.at)
		t.name(old, b)
		if key := old.copy("path_prefix", b, "path_prefix"); key != nil && key.text == "/" {
			t.file.set("server.probes", "/", key.from) // they hide objects, as they did
		}
		b.set("name_in_path", "false", old.at)
		b.set("s3_cors", "true", old.at)
		t.s3(old.section("s3"), b)
		t.auth(old, b)
		t.authorization(old.section("authorization"), b)
		t.bucketCache(old.section("cache"), file.section("cache"), b)
		t.addresses(old.section("ip_filter"), b)
		t.images(file, old, b)
		old.compression()
		if audited {
			b.set("audit", "reads", old.at)
		}
	}
}

// notInNames are characters that names of Rookery do not have.
var notInNames = regexp.MustCompile(`^[^A-Za-z0-9]+|[^A-Za-z0-9._-]+`)

func validName(old string) string {
	return strings.TrimLeft(notInNames.ReplaceAllString(old, "-"), "-")
}

func (t *translator) name(old *section, b *node) {
	key := old.copy("name", b, "name")
	if key == nil {
		return
	}
	is := t.text(old.take("name").Value)
	name := validName(is)
	if name != is && name != "" {
		key.text = quote(name)
		t.remark(key.from, key, "%s: is now %s: names have only letters, digits, dots, dashes and underscores",
			old.key("name"), name)
	}
}

// replicaKeys are the keys of a bucket at S3, which replicas have too.
var replicaKeys = []string{"bucket", "region", "endpoint", "access_key", "secret_key", "timeout"}

// s3 translates the origin. With replicas, Yatagarasu used nothing else.
func (t *translator) s3(old *section, b *node) {
	s3 := b.at("s3", old.at)
	replicas := old.list("replicas")
	slices.SortStableFunc(replicas, func(a, b *section) int {
		first, _ := a.number("priority")
		second, _ := b.number("priority")
		return first - second
	})
	first := old
	if len(replicas) > 0 {
		for _, name := range replicaKeys {
			old.take(name)
		}
		first, replicas = replicas[0], replicas[1:]
		first.take("name")
	}
	first.copyReplica(s3)
	for _, one := range replicas {
		replica := s3.add("replicas", one.at)
		one.copy("name", replica, "name")
		one.copy("priority", replica, "priority")
		one.copyReplica(replica)
	}
	old.copy("connection_pool_size", s3, "connection_pool_size")
	t.protection(old, s3)
	limit := old.section("rate_limit")
	if key := limit.copy("requests_per_second", b, "rate_limits.total.requests_per_second"); key != nil {
		t.remark(key.from, key, "%s.rate_limit: limits the requests of clients, as it did", old.path)
	}
}

func (s *section) copyReplica(to *node) {
	for _, name := range replicaKeys {
		s.copy(name, to, name)
	}
}

// protection translates the sections that have the same keys in both programs.
func (t *translator) protection(old *section, s3 *node) {
	breaker, retry := old.section("circuit_breaker"), old.section("retry")
	for _, name := range []string{
		"failure_threshold", "success_threshold", "timeout_seconds", "half_open_max_requests",
	} {
		breaker.copy(name, s3, "circuit_breaker."+name)
	}
	for _, name := range []string{"max_attempts", "initial_backoff_ms", "max_backoff_ms"} {
		retry.copy(name, s3, "retry."+name)
	}
}

// StateProxies is the error for a filter in a file without server.trusted_proxies.
const StateProxies = "behind a balancer it would check the balancer's address: add server.trusted_proxies " +
	"with the addresses of your balancers, or trusted_proxies: [] if there are none"

// addresses translates a filter. Yatagarasu read it and let everybody in.
func (t *translator) addresses(old *section, b *node) {
	for _, name := range []string{"allowlist", "blocklist"} {
		switch key := old.copy(name, b, "ip_filter."+name); {
		case key == nil:
		case t.knowsProxies:
			t.remark(key.from, key, "%s: now restricts the clients; %s", old.key(name), behindABalancer)
		default:
			t.refuse(key.from, "%s: now restricts the clients, and %s", old.key(name), StateProxies)
		}
	}
}
