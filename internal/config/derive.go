package config

import (
	"math"
	"slices"
	"time"
)

// Derive bounds the worker processes that make images and compressed objects.
type Derive struct {
	MemoryBytes int64         // of all workers together, beside Cache.MemoryBytes
	Workers     int           // 0: as many as the node has CPUs
	Queue       int           // jobs that may wait for a worker
	Timeout     time.Duration // of one job
}

func (d *Derive) keys() keys {
	return keys{
		key("memory", size(&d.MemoryBytes, 512*mib, 64*mib, math.MaxInt64), "1GiB",
			"Memory of all workers together, in addition to `cache.memory`. A job reserves its estimated need first, "+
				"and one that can never fit gets 413. Used only while a bucket has derived objects"),
		key("workers", integer(&d.Workers, 0, 1024).as("", "one for each CPU"), "2",
			"Worker processes, each with one job at a time. They start on demand and have a low priority"),
		key("queue", integer(&d.Queue, 128, 65536), "32",
			"Jobs that may wait for a worker or for memory. Further ones get 503 with `Retry-After`"),
		key("timeout", duration(&d.Timeout, 30*time.Second, 100*time.Millisecond, time.Hour), "1m",
			"A worker that needs longer for one job is ended, and the request fails"),
	}
}

// Derives reports whether a bucket has derived objects, so that the node may start workers.
func (c *Config) Derives() bool {
	return slices.ContainsFunc(c.Buckets, func(b Bucket) bool {
		return b.Images.Enabled || b.Compress.Enabled || b.Video.Enabled || len(b.Transforms) > 0
	})
}

// Compress configures the compression of a bucket's text objects. It is the zero value unless it is enabled.
type Compress struct {
	Enabled          bool
	Encodings        []string // br, zstd and gzip; the preferred one first
	MinSize, MaxSize int64    // of the source, in bytes
}

func (c *Compress) section() value {
	const doc = "Compress text and fonts for clients that send `Accept-Encoding`, once for the cluster. " +
		"See [compression](../features/compression.md)"
	return switched(c, &c.Enabled, doc, keys{
		key("encodings", someOf(&c.Encodings, "br", "zstd", "gzip"), "[gzip]",
			"The encodings on offer. Of those that a client accepts equally, it gets the first"),
		key("min_size", size(&c.MinSize, 1024, 0, gib), "4KiB", "Smaller objects are sent as they are"),
		key("max_size", size(&c.MaxSize, 16*mib, 1, gib), "64MiB", "Larger objects are sent as they are"),
	}, func(s *section) {
		if c.MinSize > c.MaxSize {
			s.fail("min_size", "is above max_size, so nothing would be compressed")
		}
	})
}

// switched is a section with the key enabled, which a file must give if it gives another key. The checks run even if
// the section is off. Then it becomes the zero value.
func switched[T any](to *T, enabled *bool, doc string, own keys, checks ...func(*section)) value {
	all := keys{key("enabled", boolean(enabled, false), "true", doc)}
	for _, k := range own {
		k.value = k.shownIf(func() bool { return *enabled })
		all = append(all, k)
	}
	return part(all, append(checks, func(s *section) {
		if len(s.order) > 0 {
			s.missing("enabled")
		}
		if !*enabled {
			*to = *new(T)
		}
	})...)
}
