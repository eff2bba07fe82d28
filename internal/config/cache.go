package config

import (
	"math"
	"time"

	durations "rookery/internal/lib/duration"
	"rookery/internal/object"
)

// Cache bounds the size of the cache and the lifetime of its objects.
type Cache struct {
	MemoryBytes int64  // hot set, fetches, buffers and index caches together
	DiskBytes   int64  // everything under the data directory
	Disks       []Disk // in addition to it
	// MemoryObjectBytes is the size of the largest object in the hot set.
	MemoryObjectBytes int64
	// A fetch without readers goes on if at most FinishAbandonedBytes are left of it. Otherwise
	// it ends with the current chunk.
	FinishAbandonedBytes int64
	Freshness            Freshness
	Redis                *Redis // nil: none
}

// Freshness is how long cached objects are served without asking S3 (RFC 9111 §4.2, RFC 5861).
type Freshness = object.Freshness

// A node needs this much memory for fetches and index caches, and this much disk for the segments
// that it writes and reclaims.
const (
	minMemoryBytes = 64 * mib
	minDiskBytes   = 512 * mib
)

const longest = 365 * 24 * time.Hour

func (c *Cache) keys(n *Node) keys {
	return append(keys{
		key("memory", size(&c.MemoryBytes, 512*mib, minMemoryBytes, math.MaxInt64).orSection(c.oldMemoryKeys()), "2GiB",
			"[Memory](../guide/capacity.md#memory) for popular objects, fetches, buffers and the index"),
		key("memory_max_object",
			size(&c.MemoryObjectBytes, leastMemoryObject, leastMemoryObject, largestMemoryObject), "10MiB",
			"Largest object kept in memory"),
		key("disk", size(&c.DiskBytes, 10*gib, minDiskBytes, math.MaxInt64).orSection(c.oldDiskKeys(n)), "200GiB",
			"Disk for everything under the data directory"),
		nested("disks", list(&c.Disks, (*Disk).keys, c.checkDisk)),
		key("finish_abandoned", size(&c.FinishAbandonedBytes, 8*mib, 0, math.MaxInt64), "0",
			"If its readers pause or leave, a fetch still finishes if at most this much remains. Otherwise it "+
				"stops after one more MiB, or after this size if that is smaller. Use `0` if clients request "+
				"`bytes=N-` and read little"),
		ttlKey(&c.Freshness, "none", "The longest time for which a cached object is served "+
			"[without a revalidation](../guide/freshness.md). Without a TTL, each read is revalidated"),
		nested("freshness", part(freshnessKeys(&c.Freshness)).live()),
		nested("redis", c.redisSection()),
	}, obsolete("cache")...)
}

var onHeadWords = []word[object.OnHead]{
	{"partial", object.ConfirmPartial}, {"always", object.ConfirmAlways}, {"never", object.ConfirmNever},
}

func freshnessKeys(f *Freshness) keys {
	lifetime := func(to *time.Duration, initial time.Duration) value { return duration(to, initial, 0, longest) }
	return keys{
		key("default", defaultTTL(f), "10m",
			"TTL if the object's headers give none, by [HTTP's rules](../guide/freshness.md). "+
				"It excludes `ttl` in the same section, and `0s` is no TTL"),
		key("stale_while_revalidate",
			lifetime(&f.StaleWhileRevalidate, time.Minute).stated(&f.HasStaleWhileRevalidate), "0s",
			"How long a stale object is served during revalidation, if S3 sends no TTL. "+
				"With `ttl` it applies only if you set it, and without a TTL only if you set it beside a profile"),
		key("stale_if_error", lifetime(&f.StaleIfError, 24*time.Hour).stated(&f.HasStaleIfError), "1h",
			"How long a stale object is served while S3 fails, unless Cache-Control says otherwise. "+
				"With `ttl`, without a TTL and for cached 404s, it applies only if you set it"),
		key("negative", lifetime(&f.NotFound, 0).input().as("", "see the next two").
			after(func(*section) { f.Forbidden = f.NotFound }), "1s",
			"TTL of a 404 or 403, if the key has a TTL or the bucket has a profile. `ttl` caps it"),
		key("negative_404", lifetime(&f.NotFound, 10*time.Second), "1s",
			"Overrides `negative` for 404"),
		key("negative_403", lifetime(&f.Forbidden, 10*time.Second), "0s",
			"Overrides `negative` for 403"),
		key("ignore_origin", boolean(&f.IgnoreOrigin, false), "true",
			"Ignore S3's Cache-Control, CDN-Cache-Control and Expires, even `no-store` and `private`"),
		key("ignore_lifetimes", boolean(&f.IgnoreLifetimes, false), "true",
			"Like `ignore_origin`, but `no-store` and `private` still apply"),
		key("on_head", choice(&f.OnHead, object.ConfirmPartial, onHeadWords...), "always",
			"When [a HEAD](../guide/freshness.md#mixed-versions) revalidates a fresh object. "+
				"`partial`: if it is partly cached, or expires soon. `never` also exempts ranges"),
		key("immutable", boolean(&f.Immutable, false), "true",
			"Neither `on_head` nor a client's `max-age` revalidates a fresh object"),
		key("no_store", boolean(&f.Unstored, false), "true",
			"Cache nothing"),
		key("max_size", size(&f.MaxSize, 0, 0, math.MaxInt64).as("", "no limit"), "10GiB",
			"Larger objects are not cached"),
		nested("override",
			part(windowKeys(&f.Override, "Replaces the TTL in the object's headers, even `no-cache`, but not "+
				"`no-store` and `private`",
				"Replaces what S3 says, even `must-revalidate`"))),
		nested("max", part(windowKeys(&f.Max,
			"Caps every TTL", "Caps stale serving"))),
	}
}

// ttlKey declares the key ttl of the section that holds f's keys. initial is its default in the manual.
func ttlKey(f *Freshness, initial, doc string) keySpec {
	v := duration(&f.Default, 0, 0, longest).as("", initial).live().
		shownIf(func() bool { return f.Basis == object.UpperBound })
	v.reset = nil // the key default does that
	if f.Basis != object.UpperBound {
		v.field = nil // a change of f.Default is one of the key default
	}
	return key("ttl", v.after(func(s *section) {
		f.Basis = object.UpperBound
		hasOldKey := s.has("ttl_seconds") || s.isSection("memory") && s.section("memory").has("default_ttl_seconds")
		if hasOldKey || s.section("freshness").has("default") {
			s.fail("ttl", "this section also has a default TTL: keep ttl for an upper bound, "+
				"or freshness.default for HTTP's rules")
		}
	}), "1h", doc)
}

// defaultTTL is the value of the key default.
func defaultTTL(f *Freshness) value {
	v := duration(&f.Default, time.Hour, 0, longest).as("", "none")
	v.field = [...]any{&f.Default, &f.Basis}
	if f.Basis == object.UpperBound { // a change of f.Default is one of the key ttl
		v.field = [...]any{new(time.Hour), new(object.Unstated)}
	}
	v.reset = func() { f.Default, f.Basis = time.Hour, object.Unstated }
	isShown := func() bool { // a profile's own zero is left out, because the key would mean more
		if f.Default == 0 {
			return f.Basis == object.Unstated
		}
		return f.Basis == object.Fallback
	}
	return v.shownIf(isShown).after(func(*section) { useDefault(f) })
}

// useDefault completes f after a key has set f.Default as the TTL of objects whose headers give none.
func useDefault(f *Freshness) {
	f.Basis = object.Fallback
	if f.Default == 0 {
		f.Basis, f.StaleWhileRevalidate = object.Unstated, 0
	}
}

func windowKeys(w *object.Windows, fresh, stale string) keys {
	return keys{
		key("fresh", window(&w.Fresh), "24h", fresh),
		key("stale_while_revalidate", window(&w.StaleWhileRevalidate), "1m", stale+", while S3 is asked"),
		key("stale_if_error", window(&w.StaleIfError), "1h", stale+", while S3 fails"),
	}
}

// window is a duration that is nil if the file does not have it.
func window(to **time.Duration) value {
	own := new(time.Duration)
	v := duration(own, 0, 0, longest).after(func(*section) { *to = own }).as("", "none")
	v.field, v.reset = to, nil
	v.shown = func() any {
		if *to == nil {
			return nil
		}
		return durations.Format(**to)
	}
	return v
}

// inherited names another section as the origin of the defaults.
func inherited(keys keys, from string) keys {
	for i := range keys {
		keys[i].value = keys[i].value.as("", "that of `"+from+"`")
		inherited(keys[i].value.keys, from)
	}
	return keys
}
