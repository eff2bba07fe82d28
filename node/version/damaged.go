package version

import (
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// EndDamaged removes an object from all nodes, because the bytes that S3 has sent contradict its checksum. All copies
// have a lower purge index than the purge, so it also covers those that are still being written. EndDamaged waits
// at most timing.ReplacedWait, and repeats a purge that fails.
func (r *Replacements) EndDamaged(key object.Key, v object.Version, sum object.Field) {
	r.LogDamage(key, sum)
	r.Entries.DropInfo(key, v)
	if r.purge == nil {
		return
	}
	ctx, order, done := r.Tasks.Context, orderFor(key), make(chan struct{})
	r.Tasks.Start(func() {
		defer close(done)
		for r.purge(ctx, order, timing.ReplacedWait) != nil && pause.For(ctx, timing.PurgeAgain) == nil {
			r.Log.Debug("repeating the purge of damaged bytes", "key", key.String())
		}
	})
	select {
	case <-done:
	case <-time.After(timing.ReplacedWait):
	}
}
