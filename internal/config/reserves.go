package config

import (
	"math"
	"slices"
	"strings"
	"time"

	"rookery/internal/lib/disksize"
	"rookery/internal/object"
)

// Reserve keeps some of a bucket's objects on the disk.
type Reserve struct {
	Match string
	Bytes int64
	Idle  time.Duration
}

func (r *Reserve) keys() keys {
	return keys{
		key("match", text(&r.Match, plainText, "").must(), `"models/llama/*"`,
			"Key pattern of a [reserve](../guide/capacity.md#pin-objects-with-reserves). The first match applies"),
		key("size", size(&r.Bytes, 0, 1, math.MaxInt64).as("", "required"), "5GiB",
			"Bytes that each node keeps. All reserves may total 80 % of the disks"),
		key("idle", duration(&r.Idle, 24*time.Hour, time.Second, longest), "72h",
			"A full reserve replaces bytes unread for this long"),
	}
}

// checkReserve checks a reserve before it is added to the bucket's. c has the buckets before this one.
func (b *Bucket) checkReserve(c *Config, r *Reserve, s *section) {
	most := disksize.MostReserved(c.Cache.TotalDiskBytes())
	left := most - sumOfReserves(b.Reserves)
	for i := range c.Buckets {
		left -= sumOfReserves(c.Buckets[i].Reserves)
	}
	hides := func(earlier Reserve) bool { return object.Matches(earlier.Match, r.Match) }
	switch {
	case !s.has("size"):
		s.missing("size")
	case b.Tiers.NoDisk:
		s.fail("match", "a reserve is space on the disk, which is not among the bucket's tiers")
	case r.Match != "" && slices.ContainsFunc(b.Reserves, hides):
		s.fail("match", "an earlier reserve has all objects of %q: put this one first", r.Match)
	case r.Bytes > left:
		s.fail("size", "with this one, the reserves have %dMiB, but disks of this size allow %dMiB: "+
			"lower a size, or add to cache.disk or cache.disks", (most-left)/mib+(r.Bytes-1)/mib+1, most/mib)
		r.Bytes = 0 // so that the sum cannot overflow
	case r.Bytes < mib:
		s.doc.warn(s.keyAt("size"), "%s: is %d bytes: give a unit such as GiB", s.key("size"), r.Bytes)
	}
	if hint := b.hintForMatch(r.Match); hint != "" {
		s.doc.warn(s.keyAt("match"), "%s: %q %s", s.key("match"), r.Match, hint)
	}
}

// hintForMatch says why a pattern may match no name of the bucket, or returns "".
func (b *Bucket) hintForMatch(pattern string) string {
	switch {
	case strings.HasPrefix(pattern, "/"):
		return "starts with a slash, which keys of objects rarely do"
	case strings.HasPrefix(pattern, b.Name+"/"), strings.HasPrefix(pattern, b.Name+":"):
		return "starts with the bucket's name, which is no part of the keys of its objects"
	case strings.HasSuffix(pattern, "/"):
		return "matches nothing under that prefix: add *"
	case strings.ContainsAny(pattern, "{[?"):
		return "matches { [ and ? only as they stand: the only wildcard is *"
	}
	return ""
}

func sumOfReserves(all []Reserve) (bytes int64) {
	for _, r := range all {
		bytes += r.Bytes
	}
	return bytes
}
