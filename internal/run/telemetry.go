package run

import (
	"context"
	"fmt"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/cost/causes"
	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/obs/hottest"
	"rookery/internal/obs/metricspage"
	"rookery/internal/obs/readout"
	"rookery/internal/obs/tail"
	"rookery/internal/obs/trace"
	"rookery/internal/origin/s3client"
	"rookery/internal/peer/mesh"
	"rookery/internal/run/status"
	"rookery/internal/serve"
	"rookery/internal/serve/observe"
	"rookery/store"
)

// outputs are where records of single requests go.
type outputs struct {
	audit  *audit.Log    // nil if disabled
	tracer *trace.Tracer // nil if disabled
}

// openOutputs runs before the ports open, so that every refused request is recorded.
func openOutputs(ctx context.Context, e env) (o outputs, err error) {
	if o.audit, err = openAudit(ctx, e); err != nil {
		return o, err
	}
	o.tracer, err = openTracer(ctx, e)
	return o, err
}

// openTracer starts the node's tracer; nil if the configuration has none.
func openTracer(ctx context.Context, e env) (*trace.Tracer, error) {
	e.metrics.GetOrCreateCounter(trace.LostMetric)
	t := &e.cfg.Tracing
	if !t.Enabled {
		return nil, nil
	}
	o := trace.Options{
		Endpoint: t.Endpoint, Headers: make(map[string]string), Sample: t.Ratio, Service: t.Service,
		Node: e.cfg.Node.Name, Version: e.options.Version, Log: e.log, Metrics: e.metrics,
	}
	for _, h := range t.Headers {
		o.Headers[h.Name] = string(h.Value)
	}
	tracer, err := trace.New(ctx, o)
	if err != nil {
		return nil, err
	}
	e.life.add(closer{what: "traces", close: tracer.Close, isSideChannel: true})
	return tracer, nil
}

// newForecast returns the simulation of the disk with other sizes.
func newForecast(e env, live *current) *forecast.Forecast {
	f := forecast.New(e.cfg.Cache.TotalDiskBytes(), nil)
	f.SmallSize = live.sharedSize
	f.MaxRate = 50_000 // so its lock is held for about a tenth of the time
	return f
}

// telemetry owns what measures the node's traffic. Safe for concurrent use.
type telemetry struct {
	zone    string // of this node
	live    *current
	members *mesh.Members
	metrics *metrics.Set

	outputs   outputs
	exemplars metricspage.Exemplars // the latest traced requests
	readout   readout.Reader        // of metrics
	durations durations
	ledger    *savings.Ledger
	clients   *savings.Ledger
	hottest   *hottest.Counter
	forecast  *forecast.Forecast
	causes    *causes.Explainer
	watches   tail.Watches
	denials   status.Denials
}

// newTelemetry begins to count. The ledger counts the node's hours from this call.
func newTelemetry(
	e env, live *current, m *membership, o outputs, f *forecast.Forecast, p *purges,
) *telemetry {
	depth := e.cfg.Savings.PrefixDepth
	return &telemetry{
		zone: e.cfg.Node.Zone, live: live, members: m.members, metrics: e.metrics, outputs: o, forecast: f,
		causes:  newExplainer(live, p, f, m.ring),
		readout: readout.Reader{Set: e.metrics}, durations: newDurations(e.cfg),
		ledger: savings.New(savings.Options{Depth: depth, Log: e.log}), hottest: hottest.New(depth, time.Now),
		clients: savings.New(savings.Options{Depth: savings.OfClients, Log: e.log}),
	}
}

// keepLedger stores the ledger's counts until the node closes.
func keepLedger(e env, name string, ledger *savings.Ledger, disk *store.Store, others *mesh.Mesh) *status.LedgerKeeper {
	keeper := &status.LedgerKeeper{
		Name: name, Ledger: ledger, Store: disk, Mesh: others, Log: e.log,
		InCluster: func() bool { return !e.cfg.Cluster.Alone() && e.life.isReady() },
	}
	e.life.onStop(name+" ledger", keeper.Start())
	return keeper
}

// observers returns the observers of a route for tail and for the ledger of clients.
func (t *telemetry) observers(r *serve.Route) []serve.Observer {
	all := []serve.Observer{observe.Tail(&t.watches)}
	if r.Bucket != "" && !r.Unbilled {
		all = append(all, observe.Clients(t.clients, r))
	}
	return all
}

// countS3 returns the function that counts a bucket's requests to S3.
func (t *telemetry) countS3(configured string) func(bucket, name string, u s3client.Usage) {
	t.zoneBytes(configured) // so that /metrics has it from the start
	return newS3Counter(t, configured).count
}

func (t *telemetry) explainS3(configured string) func(*object.Reply) (object.Cause, float64) {
	return func(r *object.Reply) (object.Cause, float64) {
		t.denials.Count(configured, r)
		return t.causes.Explain(r)
	}
}

func (t *telemetry) timeS3(bucket, replica string) func(time.Duration) {
	return t.durations.ofReplica(bucket, replica)
}

func (t *telemetry) removeMetrics(unregister func()) { t.readout.Remove(unregister) }

// countZoneBytes counts bytes from a node in another zone, if both zones are known.
func (t *telemetry) countZoneBytes(node string, key object.Key, bytes int64) {
	if t.addZoneBytes(node, key, bytes) {
		t.forecast.ReadFromZone(bytes)
	}
}

// countZoneList is countZoneBytes for a list, which the forecast does not simulate.
func (t *telemetry) countZoneList(node, bucket, prefix string, bytes int64) {
	t.addZoneBytes(node, object.Key{Bucket: bucket, Name: prefix}, bytes)
}

// addZoneBytes adds bytes to the ledger and the metrics if the node is in another zone, and reports whether it is.
func (t *telemetry) addZoneBytes(node string, key object.Key, bytes int64) bool {
	own, other := t.zone, t.members.Zone(node)
	if own == "" || other == "" || own == other {
		return false
	}
	t.ledger.Add(key.Bucket, key.Name, savings.Counts{savings.ZoneBytes: uint64(bytes)})
	var configured string // stays empty if a reload has removed the bucket
	if b := t.live.config().Bucket(key.Bucket); b != nil {
		configured = b.Name
	}
	t.zoneBytes(configured).AddInt64(bytes)
	return true
}

// zoneBytes returns the counter of bytes that nodes in other zones have sent for a bucket.
func (t *telemetry) zoneBytes(bucket string) *metrics.Counter {
	return t.metrics.GetOrCreateCounter(fmt.Sprintf("rookery_zone_bytes_total{bucket=%q}", bucket))
}

// readCounter counts the clients' reads for the savings and for the list of the hottest objects.
type readCounter struct {
	*savings.Ledger
	hottest *hottest.Counter
}

// CountRead implements observe.Ledger.
func (c readCounter) CountRead(bucket, name string, from object.Source, bytes int64) {
	c.Ledger.CountRead(bucket, name, from, bytes)
	c.hottest.Add(bucket, name)
}

// CountUnbilled counts a read that saves no money.
func (c readCounter) CountUnbilled(bucket, name string) { c.hottest.Add(bucket, name) }
