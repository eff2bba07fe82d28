package config

import (
	"math"

	"rookery/internal/object"
)

// WarmWrite is a rule for objects that are read back from S3 after a client has written them.
type WarmWrite struct {
	Match     string
	MaxBytes  int64 // of the whole object
	TailBytes int64 // 0: all of it
}

// WarmWriteFor returns the first rule that matches an object's name, or nil.
func (b *Bucket) WarmWriteFor(name string) *WarmWrite {
	for i := range b.WarmWrites {
		if object.Matches(b.WarmWrites[i].Match, name) {
			return &b.WarmWrites[i]
		}
	}
	return nil
}

func (w *WarmWrite) keys() keys {
	return keys{
		key("match", text(&w.Match, namePattern, "").must(), `"*.parquet"`,
			"Key pattern of uploads to [read back](../guide/writes.md#warm-large-uploads). The first match applies"),
		key("max_size", size(&w.MaxBytes, 256*mib, 1, math.MaxInt64).as("", "`256MiB`; no limit with `tail`"), "20GiB",
			"Larger objects are not read back"),
		key("tail", size(&w.TailBytes, 0, 0, math.MaxInt64).as("", "the whole object"), "8MiB",
			"Read only this much of the end"),
	}
}

// check lifts the default limit for a tail, whose cost does not grow with the object.
func (w *WarmWrite) check(s *section) {
	if w.TailBytes > 0 && !s.has("max_size") {
		w.MaxBytes = math.MaxInt64
	}
}
