package config

import (
	"math"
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
			"Memory of all workers, besides `cache.memory`. A job that can never fit gets 413"),
		key("workers", integer(&d.Workers, 0, 1024).as("", "one for each CPU"), "2",
			"Low-priority processes, started on demand, each running one job"),
		key("queue", integer(&d.Queue, 128, 65536), "32",
			"Jobs that may wait. Further ones get 503"),
		key("timeout", duration(&d.Timeout, 30*time.Second, 100*time.Millisecond, time.Hour), "1m",
			"Time limit for one job"),
	}
}

// Compress configures the compression of a bucket's text objects. It is the zero value unless it is enabled.
type Compress struct {
	Enabled          bool
	Encodings        []string // br, zstd and gzip; the preferred one first
	MinSize, MaxSize int64    // of the source, in bytes
}

func (c *Compress) section() value {
	const doc = "[Compress](../features/images.md#compress-text-and-fonts) text and fonts"
	return switched(c, &c.Enabled, doc, keys{
		key("encodings", someOf(&c.Encodings, "br", "zstd", "gzip"), "[gzip]",
			"Offered encodings. Their order breaks ties"),
		key("min_size", size(&c.MinSize, 1024, 0, gib), "4KiB", "Smallest object to compress"),
		key("max_size", size(&c.MaxSize, 16*mib, 1, gib), "64MiB", "Largest object to compress"),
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
