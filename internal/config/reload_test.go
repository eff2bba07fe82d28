package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const before = `
node: {name: rook-0}
admin: {token: one}
cache: {ttl: 1h}
buckets:
  - {name: a, s3: {bucket: a, access_key: AK, secret_key: SK}, auth: {enabled: false}}
  - {auth: {enabled: false}, name: b, s3: {bucket: b}}
`

func TestCompare(t *testing.T) {
	cases := map[string]struct {
		replace        []string // pairs
		changed, fixed []string
	}{
		"nothing":     {},
		"a token":     {[]string{"token: one", "token: two"}, []string{"admin.token"}, nil},
		"credentials": {[]string{"SK}", "other}"}, []string{"buckets.a.s3.secret_key"}, nil},
		"buckets": {
			[]string{"name: b, s3: {bucket: b}", "name: c, s3: {bucket: b}"},
			[]string{"buckets.c (added)", "buckets.b (removed)"},
			nil,
		},
		"inside a bucket": {
			[]string{
				"bucket: b}}", "bucket: x, hedge: {}, retry: {max_attempts: 1}, connection_pool_size: 7}, " +
					"path_prefix: /x, cache: {tag_header: [], identity: i, freshness: {default: 1m, negative_404: 1s}}}",
			},
			[]string{
				"buckets.b.path_prefix", "buckets.b.s3.bucket", "buckets.b.s3.connection_pool_size",
				"buckets.b.s3.connection_pool_counts_bodies", "buckets.b.s3.connection_pool_grows", "buckets.b.s3.retry.max_attempts",
				"buckets.b.s3.retry.max_refused_attempts",
				"buckets.b.s3.hedge.enabled", "buckets.b.cache.ttl",
				"buckets.b.cache.freshness.default", "buckets.b.cache.freshness.negative_404",
				"buckets.b.cache.tag_header", "buckets.b.cache.identity",
			},
			nil,
		},
		"bounds of requests": {
			[]string{
				"node: {name: rook-0}", "node: {name: rook-0}\nserver: {security_limits: {max_body_size: 1MiB, max_header_size: 32KiB}}",
			},
			nil,
			[]string{"server.security_limits.max_header_size", "server.security_limits.max_body_size"},
		},
		"connections": {
			[]string{"node: {name: rook-0}", "node: {name: rook-0}\nserver: {max_connections: 5, max_connections_per_address: 2}"},
			[]string{"server.max_connections", "server.max_connections_per_address"},
			nil,
		},
		"keys that need a restart": {
			[]string{
				"ttl: 1h", "ttl: 1h, memory: 1GiB",
				"node: {name: rook-0}", "node: {name: rook-1, zone: z}\nserver: {port: 81, domain: d}\n" +
					"log: {level: debug, format: json}\ncluster: {gossip_key: MDEyMzQ1Njc4OWFiY2RlZg==}",
			},
			[]string{"server.domain", "server.max_concurrent_requests", "log.level"},
			[]string{"node.name", "node.zone", "server.port", "cluster.gossip_key", "cache.memory", "log.format"},
		},
	}
	for name, c := range cases {
		was, is := mustParse(t, before, environment()), mustParse(t, strings.NewReplacer(c.replace...).Replace(before), environment())
		changed, fixed := Compare(was, is)
		if !slices.Equal(changed, c.changed) || !slices.Equal(fixed, c.fixed) {
			t.Errorf("%s:\nchanged %q\n   want %q\nfixed %q\n want %q", name, changed, c.changed, fixed, c.fixed)
		}
	}
}

// A bucket's origin ID depends only on the bucket and the prefix at S3, or on cache.identity and the prefix.
func TestOriginID(t *testing.T) {
	originID := func(s3, cache string) uint64 {
		text := "buckets: [{name: x, auth: {enabled: false}, s3: {" + s3 + "}, cache: {" + cache + "}}]" + ttlLine
		return mustParse(t, text, environment()).Buckets[0].OriginID()
	}
	first := originID("bucket: b, endpoint: \"http://one\"", "")
	for name, other := range map[string]uint64{
		"another bucket":   originID("bucket: c, endpoint: \"http://one\"", ""),
		"another endpoint": originID("bucket: b, endpoint: \"http://two\"", ""),
		"an identity":      originID("bucket: b, endpoint: \"http://one\"", "identity: i"),
		"a prefix":         originID("bucket: b, endpoint: \"http://one\", prefix: a/", ""),
	} {
		if other == first {
			t.Errorf("%s has the same origin ID", name)
		}
	}
	same := "bucket: b, endpoint: \"http://one\", access_key: a, secret_key: s, region: r, replicas: [{name: two, bucket: c}]"
	if originID(same, "") != first {
		t.Error("other credentials give another origin ID")
	}
	if originID("bucket: b", "identity: i") != originID("bucket: c, endpoint: \"http://two\"", "identity: i") {
		t.Error("one identity has two origin IDs")
	}
	if originID("bucket: b, prefix: a/", "identity: i") == originID("bucket: b, prefix: b/", "identity: i") {
		t.Error("two prefixes have one origin ID, because they have the same identity")
	}
}

// A reload notices a change of every field, so each field belongs to a key.
func TestEveryFieldHasAKey(t *testing.T) {
	old := mustParse(t, before, environment())
	next := mustParse(t, before, environment())
	fields := fieldsOf("Config", reflect.ValueOf(next).Elem())
	delete(fields, "Config.Buckets")
	delete(fields, "Config.source")
	delete(fields, "Config.old")
	delete(fields, "Config.Cluster.ElectsFounder") // only a start uses it, so naming the default founder needs none
	maps.Copy(fields, fieldsOf("Bucket", reflect.ValueOf(&next.Buckets[0]).Elem()))
	delete(fields, "Bucket.Name")
	delete(fields, "Bucket.S3.Location.Ambient") // only serve s3:// sets it, and that node has no file to reload
	delete(fields, "Bucket.Freshness.Unsettled") // a profile copies it from cache.freshness
	delete(fields, "Config.Cache.Freshness.Unsettled")
	delete(fields, "Bucket.Freshness.ExpiresOnly") // each mirror has it
	delete(fields, "Config.Cache.Freshness.ExpiresOnly")
	delete(fields, "Bucket.Freshness.IsPreset") // a profile or a mirror sets it
	delete(fields, "Config.Cache.Freshness.IsPreset")
	delete(fields, "Bucket.Freshness.TrustsClients") // the node sets it for auth.s3
	delete(fields, "Config.Cache.Freshness.TrustsClients")
	delete(fields, "Bucket.Freshness.MayResolvePaths") // the node sets it by its stores
	delete(fields, "Config.Cache.Freshness.MayResolvePaths")
	delete(fields, "Bucket.Freshness.IsSuspended") // the node sets it while a followed bucket gets no events
	delete(fields, "Config.Cache.Freshness.IsSuspended")
	delete(fields, "Bucket.Freshness.Basis") // it belongs to both ttl and default: see TestStatingATTLIsAChange
	delete(fields, "Config.Cache.Freshness.Basis")
	// The node sets it when a bucket gets a TTL.
	maps.DeleteFunc(fields, func(path string, _ reflect.Value) bool { return strings.Contains(path, ".TTLFrom") })
	for path, field := range fields {
		kept := reflect.ValueOf(field.Interface())
		field.Set(another(t, field))
		if changed, fixed := Compare(old, next); len(changed)+len(fixed) != 1 {
			t.Errorf("%s belongs to no key: %v, %v", path, changed, fixed)
		}
		field.Set(kept)
	}
}

// fieldsOf returns the fields of a struct and of those within it.
func fieldsOf(path string, of reflect.Value) map[string]reflect.Value {
	if of.Kind() != reflect.Struct {
		return map[string]reflect.Value{path: of}
	}
	all := map[string]reflect.Value{}
	for i := range of.NumField() {
		maps.Copy(all, fieldsOf(path+"."+of.Type().Field(i).Name, of.Field(i)))
	}
	return all
}

// another returns a value that differs from the field's.
func another(t *testing.T, field reflect.Value) reflect.Value {
	t.Helper()
	is := reflect.New(field.Type()).Elem()
	switch {
	case !field.IsZero():
	case field.Kind() == reflect.Bool:
		is.SetBool(true)
	case field.CanInt():
		is.SetInt(1)
	case field.CanFloat():
		is.SetFloat(1)
	case field.Kind() == reflect.String:
		is.SetString("x")
	case field.Kind() == reflect.Pointer:
		is.Set(reflect.New(field.Type().Elem()))
	case field.Kind() == reflect.Slice:
		is.Set(reflect.MakeSlice(field.Type(), 1, 1))
	case field.Kind() == reflect.Map:
		is.Set(reflect.MakeMap(field.Type()))
	default:
		t.Fatalf("no other value of a %s", field.Type())
	}
	return is
}
