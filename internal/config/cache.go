package config

import (
	"math"
	"time"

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
			"Memory for popular objects, fetches under way, buffers and the index together. "+
				"The process needs up to 128 MiB more"),
		key("memory_max_object",
			size(&c.MemoryObjectBytes, leastMemoryObject, leastMemoryObject, largestMemoryObject), "10MiB",
			"The largest object that is kept in memory. A bucket without the disk in its `cache.tiers` "+
				"gets larger ones from Redis or S3"),
		key("disk", size(&c.DiskBytes, 10*gib, minDiskBytes, math.MaxInt64).orSection(c.oldDiskKeys(n)), "200GiB",
			"Disk for everything under the data directory"),
		nested("disks", list(&c.Disks, (*Disk).keys, c.checkDisk)),
		key("finish_abandoned", size(&c.FinishAbandonedBytes, 8*mib, 0, math.MaxInt64), "0",
			"A fetch goes on to its end if no more than this is left of it, also when its readers pause or leave. "+
				"Other fetches then store one more MiB, unless this is less. `0` saves bytes if clients ask for "+
				"`bytes=N-` and read little"),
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
		}), "10m",
			"How long an object is fresh if S3 sends no lifetime in Cache-Control or Expires"),
		key("stale_while_revalidate", lifetime(&f.StaleWhileRevalidate, time.Minute), "0s",
			"How long a stale object is still served while the node asks S3 about it, if S3 sends no lifetime. "+
				"If S3 sends one, only Cache-Control counts. `0s` if `default` is `0s`"),
		key("stale_if_error", lifetime(&f.StaleIfError, 24*time.Hour), "1h",
			"How long a stale object is still served while S3 fails, unless Cache-Control says otherwise"),
		key("negative", lifetime(&f.NotFound, 0).input().as("", "those of the next two").
			after(func(*section) { f.Forbidden = f.NotFound }), "1s",
			"How long a 404 or 403 of S3 is cached"),
		key("negative_404", lifetime(&f.NotFound, 10*time.Second), "1s",
			"How long a 404 is cached, if not as long as `negative`"),
		key("negative_403", lifetime(&f.Forbidden, 10*time.Second), "0s",
			"How long a 403 is cached, if not as long as `negative`"),
		key("ignore_origin", boolean(&f.IgnoreOrigin, false), "true",
			"Ignore S3's Cache-Control, CDN-Cache-Control and Expires, even `no-store` and `private`"),
		key("ignore_lifetimes", boolean(&f.IgnoreLifetimes, false), "true",
			"As `ignore_origin`, but `no-store` and `private` still apply"),
		key("on_head", choice(&f.OnHead, object.ConfirmPartial, onHeadWords...), "always",
			"When S3 confirms a client's HEAD of a fresh object. `partial`: if the object is only partly cached, "+
				"or expires soon. See [ranges and HEADs](consistency.md#ranges-and-heads)"),
		key("immutable", boolean(&f.Immutable, false), "true",
			"Treat objects as if S3 sent `Cache-Control: immutable`: "+
				"while they are fresh, neither `on_head` nor a client's `max-age` causes a request to S3"),
		key("no_store", boolean(&f.Unstored, false), "true",
			"Keep nothing in the cache. Each read gets the object from S3"),
		key("max_size", size(&f.MaxSize, 0, 0, math.MaxInt64).as("", "no limit"), "10GiB",
			"Larger objects are not stored, as with `no_store`"),
		nested("override",
			part(windowKeys(&f.Override, "Replaces what S3 says, even `no-cache`, but not `no-store` and `private`",
				"Replaces what S3 says, even `must-revalidate`"))),
		nested("max", part(windowKeys(&f.Max,
			"No answer is fresh for longer, whatever S3 or this file says", "No answer is served stale for longer"))),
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
		return formatDuration(**to)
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
