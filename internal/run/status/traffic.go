package status

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"time"

	"rookery/admin"
	"rookery/internal/lib/pause"
	"rookery/internal/obs/history"
	"rookery/internal/obs/readout"
	"rookery/internal/peer/mesh"
)

// trafficPath is the path at which nodes give each other their traffic of the last hour.
const trafficPath = "/traffic"

// Traffic is the view of the responses to clients.
type Traffic struct {
	Mesh      *mesh.Mesh
	Readout   *readout.Reader    // has the gateway's counters
	Durations *readout.Histogram // of the requests to buckets

	samples history.Traffic
	recent  history.Recent
}

// Register serves this node's traffic to other nodes.
func (t *Traffic) Register() {
	t.Mesh.HandleJSON(trafficPath, func(url.Values) any { return t.own() })
}

// Start takes the first sample, and samples the traffic in the background until stop is called. Call it before the
// node serves clients.
func (t *Traffic) Start() (stop func()) {
	t.samples.Sample(time.Now(), history.Answers{})
	t.recent.Sample(time.Now(), nil)
	return start(t.sample)
}

func (t *Traffic) sample(ctx context.Context) {
	for pause.For(ctx, time.Until(time.Now().Truncate(history.StepLength).Add(history.StepLength))) == nil {
		total := t.total()
		t.samples.Sample(time.Now(), total.Answers)
		t.recent.Sample(time.Now(), total.buckets)
	}
}

// total returns the responses to clients since the node started.
func (t *Traffic) total() responseCounts {
	total := readResponses(t.Readout)
	total.bounds, total.Durations = t.Durations.Counts()
	return total
}

// status returns this node's responses since its start, and those of each bucket in the last minutes.
func (t *Traffic) status() (admin.Traffic, []admin.BucketResponses) {
	total := t.total()
	recent, details := t.recent.Since(history.RecentSpan, total.buckets), admin.NewTrafficDetails(total.Details)
	lastMinute := t.recent.Since(time.Minute, total.buckets)
	var buckets []admin.BucketResponses
	for _, name := range slices.Sorted(maps.Keys(recent)) {
		r, last := recent[name], admin.ErrorShare{Responses: lastMinute[name].All}
		for _, n := range lastMinute[name].Errors {
			last.Errors += n
		}
		buckets = append(buckets, admin.BucketResponses{
			Bucket: name, Responses: r.All, Errors: r.Errors, LastMinute: &last,
			DeniedByS3: admin.S3Denials{Node: r.NodeDenied, Clients: r.ClientsDenied},
		})
	}
	return admin.Traffic{
		Hot: total.Hot, Disk: total.Disk, Peer: total.Peer, Redis: total.Redis, Origin: total.Origin,
		Other: total.Other, Seconds: total.bounds, Counts: total.Durations, Details: details,
		SentBytes: total.sentBytes,
	}, buckets
}

// own returns this node's traffic of the last hour.
func (t *Traffic) own() history.Series {
	total := t.total()
	return history.Series{Bounds: total.bounds, Steps: t.samples.Steps(time.Now(), total.Answers)}
}

// Recent adds up the traffic of all nodes.
func (t *Traffic) Recent(ctx context.Context) admin.RecentTraffic {
	return sumTraffic(mesh.Gather(ctx, t.Mesh, trafficPath, nil, t.own()))
}

func sumTraffic(all []mesh.Reply[history.Series]) admin.RecentTraffic {
	sum := admin.RecentTraffic{Missing: faults(all)}
	series := make([]history.Series, len(all))
	for i, a := range all {
		series[i] = a.Value
	}
	sum.Series = history.Merge(series...)
	return sum
}
