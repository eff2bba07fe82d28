package status

import (
	"bufio"
	"bytes"
	"context"
	"net/url"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/admin"
	"rookery/internal/history"
	"rookery/internal/mesh"
)

// trafficPath is the path at which nodes give each other their traffic of the last hour.
const trafficPath = "/traffic"

// Traffic is the view of the responses to clients.
type Traffic struct {
	Mesh    *mesh.Mesh
	Metrics *metrics.Set // the gateway counts its responses here

	samples history.Traffic
}

// Register serves this node's traffic to other nodes.
func (t *Traffic) Register() {
	t.Mesh.HandleJSON(trafficPath, func(url.Values) any { return t.own() })
}

// Start takes the first sample, and samples the traffic in the background until stop is called. Call it before the
// node serves clients.
func (t *Traffic) Start() (stop func()) {
	t.samples.Sample(time.Now(), history.Answers{})
	return start(t.sample)
}

func (t *Traffic) sample(ctx context.Context) {
	for {
		select {
		case <-time.After(time.Until(time.Now().Truncate(history.StepLength).Add(history.StepLength))):
			t.samples.Sample(time.Now(), answersOf(t.total()))
		case <-ctx.Done():
			return
		}
	}
}

// total returns the responses to clients since the node started.
func (t *Traffic) total() admin.Traffic {
	var text bytes.Buffer
	t.Metrics.WritePrometheus(&text)
	return trafficOf(bufio.NewScanner(&text))
}

func answersOf(t admin.Traffic) history.Answers {
	return history.Answers{Hot: t.Hot, Disk: t.Disk, Peer: t.Peer, Origin: t.Origin, Other: t.Other, Durations: t.Counts}
}

// own returns this node's traffic of the last hour.
func (t *Traffic) own() history.Series {
	total := t.total()
	return history.Series{Bounds: total.Seconds, Steps: t.samples.Steps(time.Now(), answersOf(total))}
}

// Recent adds up the traffic of all nodes.
func (t *Traffic) Recent(ctx context.Context) admin.RecentTraffic {
	all := mesh.Gather(ctx, t.Mesh, trafficPath, nil, t.own())
	series := make([]history.Series, len(all))
	for i, a := range all {
		series[i] = a.Value
	}
	return admin.RecentTraffic{Series: history.Merge(series...), Missing: faults(all)}
}
