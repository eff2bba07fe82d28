package s3client

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"
)

// Primary is the default name of a bucket's first replica.
const Primary = "primary"

// Labels are the labels of all metrics of one replica of a bucket.
type Labels struct {
	Set  *metrics.Set // holds the metrics
	both string
}

// NewLabels returns the labels for a replica. Options.Complete must have been called on o.
func NewLabels(o Options) Labels {
	return Labels{o.Metrics, fmt.Sprintf(`bucket=%q,replica=%q`, o.Name, o.Replica)}
}

// Name returns a metric's name followed by its labels. The parameter further holds additional labels, and must be empty
// or begin with a comma.
func (l Labels) Name(metric, further string) string { return metric + "{" + l.both + further + "}" }

// Counter returns the counter whose name is l.Name(metric, further), and creates the counter if necessary.
func (l Labels) Counter(metric, further string) *metrics.Counter {
	return l.Set.GetOrCreateCounter(l.Name(metric, further))
}
