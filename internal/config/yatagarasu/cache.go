package yatagarasu

import "strconv"

// The least cache.disk, and Yatagarasu's defaults, in MiB.
const (
	leastDisk     = 512
	defaultMemory = 1024
	defaultDisk   = 10240
)

// cache translates the sizes of the cache and the TTL of its objects.
func (t *translator) cache(old *section) {
	old.ignore("use rookery warm", "warming")
	memory, disk := old.section("memory"), old.section("disk")
	memory.ignoreListed("cache.memory")
	disk.ignoreListed("cache.disk")
	if !old.isOn("enabled", false) && !t.cached {
		memory.skip()
		disk.skip()
		t.size("memory", old, "", max(leastMemory, t.memory))
		t.size("disk", old, "", leastDisk)
		revalidate(t.file, old.at)
		t.remark(old.at, t.file.at("cache", old.at),
			"cache: each read is revalidated at S3, since the file does not say cache.enabled: true. "+
				"The cache makes reads faster and cheaper")
		return
	}
	t.cached = true
	for _, b := range t.uncached {
		revalidate(b, b.from)
	}
	inMemory := t.size("memory", memory, "max_cache_size_mb", defaultMemory)
	if memory.copyWith("default_ttl_seconds", "s", t.file, "cache.freshness.default") == nil {
		hour := t.file.set("cache.freshness.default", "1h", old.at)
		hour.comments = append(hour.comments, "as before. Without a TTL, each read is revalidated")
	}
	if disk.isOn("enabled", false) {
		t.size("disk", disk, "max_disk_cache_size_mb", defaultDisk)
		disk.copy("cache_dir", t.file, "node.data_dir")
		return
	}
	disk.skip()
	key := t.file.set("cache.disk", mib(max(inMemory, leastDisk)), old.at)
	t.remark(old.at, key, "cache: objects are kept on disk too, in node.data_dir")
}

// size sets cache.memory or cache.disk to an old size, or to the least size if that is smaller.
func (t *translator) size(name string, old *section, key string, initial int) int {
	is, from := initial, old.at
	if f := old.take(key); key != "" && f != nil {
		n, ok := old.number(key)
		if !ok {
			t.refuse(f.Value.At, "%s: want a whole number", old.key(key))
			return initial
		}
		is, from = n, f.Value.At
	}
	least := leastDisk
	if name == "memory" {
		least = max(leastMemory, t.memory)
	}
	to := t.file.set("cache."+name, mib(max(is, least)), from)
	if is < least {
		t.remark(from, to, "%s: is %d MiB instead of %d: a node needs as much", old.key(key), least, is)
	}
	return max(is, least)
}

func mib(n int) string { return strconv.Itoa(n) + "MiB" }

// revalidated are the settings for objects that are not cached: S3 is asked before each answer.
var revalidated = [][2]string{
	{"negative", "0s"}, {"max.fresh", "0s"}, {"max.stale_while_revalidate", "0s"}, {"max.stale_if_error", "0s"},
}

// revalidate adds these settings to the file or to a bucket.
func revalidate(to *node, from Position) {
	for _, key := range revalidated {
		to.set("cache.freshness."+key[0], key[1], from)
	}
}

// bucketCache translates a bucket's section cache. global is the section at the top, which counts where the bucket
// says nothing. A TTL of 0 counts as a cache that is off.
func (t *translator) bucketCache(old, global *section, b *node) {
	old.ignoreListed("buckets.cache")
	if old.isOn("enabled", global.isOn("enabled", false)) {
		t.cached = true
		ttl, isKnown := global.section("memory").number("default_ttl_seconds")
		if old.copyWith("ttl_seconds", "s", b, "cache.freshness.default") != nil {
			ttl, isKnown = old.number("ttl_seconds")
		}
		if !isKnown || ttl != 0 {
			return
		}
	} else {
		old.skip()
	}
	t.uncached = append(t.uncached, b)
	if b.at("s3", b.from).has("replicas") {
		key := b.set("cache.freshness.stale_if_error", "1h", b.from)
		key.comments = append(key.comments,
			"a replica answers while the primary fails, as before. max.stale_if_error keeps the cache from doing so")
	}
}
