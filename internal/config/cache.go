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
			"A fetch whose readers pause or leave finishes if at most this much remains. Otherwise it stores one "+
				"more MiB, or this much if less. Use `0` if clients request `bytes=N-` and read little"),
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
		key("default", lifetime(&f.Default, time.Hour).after(func(*section) {
			if f.Default == 0 {
				f.StaleWhileRevalidate = 0 // ask S3 each time, unless the next key is set too
			}
		}).stated(&f.HasDefault), "10m",
			"[TTL](../guide/freshness.md#set-lifetimes) if S3 sends none. "+
				"It applies to S3 clients only if you set it: otherwise S3 confirms each of their reads"),
		key("stale_while_revalidate", lifetime(&f.StaleWhileRevalidate, time.Minute), "0s",
			"How long a stale object is served during revalidation, if S3 sends no TTL. `0s` if `default` is `0s`"),
		key("stale_if_error", lifetime(&f.StaleIfError, 24*time.Hour).stated(&f.HasStaleIfError), "1h",
			"How long a stale object is served while S3 fails, unless Cache-Control says otherwise. "+
				"It applies to confirmed reads and cached 404s only if you set it"),
		key("negative", lifetime(&f.NotFound, 0).input().as("", "those of the next two").
			after(func(*section) { f.Forbidden = f.NotFound }), "1s",
			"TTL of a 404 or 403"),
		key("negative_404", lifetime(&f.NotFound, 10*time.Second), "1s",
			"Overrides `negative` for 404"),
		key("negative_403", lifetime(&f.Forbidden, 10*time.Second), "0s",
			"Overrides `negative` for 403"),
		key("ignore_origin", boolean(&f.IgnoreOrigin, false), "true",
			"Ignore S3's Cache-Control, CDN-Cache-Control and Expires, even `no-store` and `private`"),
		key("ignore_lifetimes", boolean(&f.IgnoreLifetimes, false), "true",
			"As `ignore_origin`, but `no-store` and `private` still apply"),
		key("on_head", choice(&f.OnHead, object.ConfirmPartial, onHeadWords...), "always",
			"When [a HEAD](consistency.md#ranges-and-heads) revalidates a fresh object. "+
				"`partial`: if it is partly cached, or expires soon"),
		key("immutable", boolean(&f.Immutable, false), "true",
			"Neither `on_head` nor a client's `max-age` revalidates a fresh object"),
		key("no_store", boolean(&f.Unstored, false), "true",
			"Cache nothing"),
		key("max_size", size(&f.MaxSize, 0, 0, math.MaxInt64).as("", "no limit"), "10GiB",
			"Larger objects are not cached"),
		nested("override",
			part(windowKeys(&f.Override, "Replaces what S3 says, even `no-cache`, but not `no-store` and `private`",
				"Replaces what S3 says, even `must-revalidate`"))),
		nested("max", part(windowKeys(&f.Max,
			"Caps every TTL", "Caps stale serving"))),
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
