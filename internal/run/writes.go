package run

import (
	"cmp"
	"context"

	"rookery/internal/config"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
	"rookery/internal/writes"
	"rookery/internal/writes/writethrough"
	"rookery/store"
)

// openWrites returns the gateway's writer, which sends clients' writes to S3 and purges what they change.
func openWrites(
	e env, live *current, disk *store.Store, reader *warmer, purges *purges, ledger *savings.Ledger,
) writethrough.Writer {
	cache := reader.cache
	sender := writes.Sender{
		Buckets: func() writes.Buckets { return writeBuckets{live.get()} }, Announce: cache.Announce,
	}
	send := func(ctx context.Context, w *object.Write) (*object.Written, error) {
		written, err := sender.Send(ctx, w)
		if err == nil && len(w.Changes) > 0 {
			ledger.Add(w.Key.Bucket, w.Key.Name, savings.Counts{savings.Writes: 1})
		}
		return written, err
	}
	versions := writethrough.Versions{Node: cache, Twins: live.twins, Origin: live.origin}
	w := writes.New(writes.Options{
		Send: send, State: purges.state, Purge: purges.council.PurgeMany, Twins: live.twins,
		Watch: versions.Watch, Recheck: versions.Recheck, Events: writeEvents(live), Log: e.log,
		ServesWithoutLease: live.servesWithoutLease, ReliesOnPurges: live.reliesOnPurges,
		IsExclusive: live.isExclusive, Register: purges.register, Metrics: e.metrics,
		IsFollowed: func(bucket string) bool {
			b := live.config().Bucket(bucket)
			return b != nil && b.IsFollowed()
		},
		Disk: func(ctx context.Context) (writes.Disk, error) { return disk.Durable(ctx, "writes") },
	})
	e.life.onStop("writes", w.Close)
	onWrite := func(bucket string) (isOn, isLazy bool) {
		b := live.config().Bucket(bucket)
		return b != nil && b.OnWrite != config.OnWriteOff, b != nil && b.OnWrite == config.OnWriteLazy
	}
	warm := writethrough.NewWarmer(reader, warmRule(live), e.log, e.metrics)
	e.life.goUntilClose("warming of writes", warm.Run)
	return writethrough.Writer{Writer: w, Node: cache, OnWrite: onWrite, Warmer: warm, Log: e.log}
}

func warmRule(live *current) writethrough.WarmRule {
	return func(key object.Key) (maxSize, tail int64, ok bool) {
		if b := live.config().Bucket(key.Bucket); b != nil {
			if rule := b.WarmWriteFor(key.Name); rule != nil {
				return rule.MaxBytes, rule.TailBytes, true
			}
		}
		return 0, 0, false
	}
}

func writeEvents(live *current) *writes.Events {
	return &writes.Events{
		Wanted: live.hasEvents, SizeOf: live.sizeAtS3,
		Origin: func(bucket string) uint64 {
			if b := live.config().Bucket(bucket); b != nil {
				return b.OriginID()
			}
			return 0
		},
		SameS3: func(written, twin string) bool {
			g := live.get()
			return g.cfg.SameS3(g.views, written, twin)
		},
	}
}

// writeBuckets implements writes.Buckets.
type writeBuckets struct{ of *generation }

func (w writeBuckets) Find(name string) (writes.Bucket, bool) {
	at := w.of.origin(name)
	if at == nil {
		return writes.Bucket{}, false
	}
	b := w.of.cfg.Bucket(name)
	endpoint := cmp.Or(b.S3.Endpoint, b.S3.Store())
	if b.HuggingFace != nil { // no S3 can copy from a mirror, whatever its address
		endpoint = "huggingface"
	}
	return writes.Bucket{Origin: at, Endpoint: endpoint, OriginID: b.OriginID()}, true
}

func (w writeBuckets) Views() object.Views { return w.of.views }
