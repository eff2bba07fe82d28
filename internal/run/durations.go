package run

import (
	"cmp"
	"time"

	"rookery/internal/config"
	"rookery/internal/origin/s3client"
	"rookery/internal/readout"
	"rookery/internal/serve/observe"
	"rookery/internal/yatagarasu/facade"
)

// durations are the histograms that the node reads itself.
type durations struct {
	toBuckets *readout.Histogram // of clients' requests, for the view of the traffic
	facade    *facade.Durations  // nil unless the configuration is one of Yatagarasu
}

func newDurations(cfg *config.Config) durations {
	d := durations{toBuckets: readout.NewHistogram(observe.DurationBounds)}
	if cfg.IsOld() {
		d.facade = facade.NewDurations(observe.DurationBounds)
	}
	return d
}

// addRequest implements gateway.Options.Timed.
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

// addImage counts the time that making an image took.
func (d *durations) addImage(took time.Duration) {
	if d.facade != nil {
		d.facade.AddImage(took)
	}
}
