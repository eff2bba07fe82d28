package run

import (
	"cmp"
	"context"
	"time"

	"rookery/internal/config"
	"rookery/internal/derive"
	"rookery/internal/object"
	"rookery/internal/obs/readout"
	"rookery/internal/origin/s3client"
	"rookery/internal/run/yatagarasu"
	"rookery/internal/serve/observe"
)

// durations are the histograms that the node reads itself.
type durations struct {
	toBuckets *readout.Histogram    // of clients' requests, for the view of the traffic
	facade    *yatagarasu.Durations // nil unless the configuration is one of Yatagarasu
}

func newDurations(cfg *config.Config) durations {
	d := durations{toBuckets: readout.NewHistogram(observe.DurationBounds)}
	if cfg.IsOld() {
		d.facade = yatagarasu.NewDurations(observe.DurationBounds)
	}
	return d
}

// addRequest implements observe.Options.Timed.
func (d *durations) addRequest(bucket string, took time.Duration) {
	if bucket != "" {
		d.toBuckets.Add(took)
	}
	if d.facade != nil {
		d.facade.AddRequest(took)
	}
}

// ofReplica returns the s3client.Options.Timed of a replica; "" is the first one.
func (d *durations) ofReplica(bucket, replica string) func(time.Duration) {
	if d.facade == nil {
		return nil
	}
	return d.facade.Replica(bucket, cmp.Or(replica, s3client.Primary))
}

// ofImages returns a maker that also counts the time for each image that it makes.
func (d *durations) ofImages(maker derive.Maker) derive.Maker {
	if d.facade == nil {
		return maker
	}
	return timedMaker{maker, d.facade.AddImage}
}

type timedMaker struct {
	derive.Maker
	add func(time.Duration)
}

func (m timedMaker) Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error) {
	begun := time.Now()
	made, err := m.Maker.Derive(ctx, key, source)
	if err == nil && !made.Unchanged {
		m.add(time.Since(begun))
	}
	return made, err
}
