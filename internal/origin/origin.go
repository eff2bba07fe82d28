package origin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/retry"
)

// Protection configures how a bucket's replicas are protected from overload. Each replica has its own breaker, slots,
// rate limit and hedge.
type Protection struct {
	Breaker     Breaker
	MaxRequests int // maximum number of concurrent requests; 0 means no limit
	// Bodies is the node-wide limit for long response bodies. If it is nil, long bodies count against MaxRequests.
	Bodies *Bodies
	// Growth lets the limits grow beyond MaxRequests, and is shared by the whole node. If it is nil, MaxRequests is
	// fixed, and all writes share one further limit of that size.
	Growth            *Growth
	RequestsPerSecond int // 0 is no limit
	Hedge             retry.HedgePolicy
	Routing           Routing
	// IsForCDN selects the GETs that the first replica sends to a CDN instead of its usual server. It may be nil. These
	// GETs have their own breaker and limits, so that a failure of one server does not block the other.
	IsForCDN func(object.Fetch) bool

	probeEvery time.Duration // the interval between probes; 0 means the constant probeEvery
}

// Options say where a replica is and how to access it.
type Options = s3client.Options

// Origin sends a node's requests to the replicas of one bucket, and protects each replica from overload. Safe for
// concurrent use.
type Origin struct {
	replicas  []*replica // in order of priority
	router    *router
	cdn       *cdn // nil unless Protection.IsForCDN is set
	addresses *addresses
	failover  atomic.Pointer[Failover] // nil: everything fails over

	probing    context.Context // the context of the probes; Close cancels it
	cancel     context.CancelFunc
	probeEvery time.Duration
	probers    sync.WaitGroup
}

// Open creates a bucket's origin from the options of its replicas, which are given in order of priority. The first
// replica is authoritative, and the others may lag behind. Replicas that fail are probed until Close. Like
// s3client.New, Open sends nothing to S3. The origin's gauges appear among the metrics only after Show.
func Open(ctx context.Context, protection Protection, by ...Options) (*Origin, error) {
	o := &Origin{}
	for _, options := range by {
		m, err := newReplica(ctx, protection, options)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", cmp.Or(options.Replica, s3client.Primary), err)
		}
		o.replicas, m.anyIsHealthy = append(o.replicas, m), o.Healthy
	}
	o.replicas[0].isOnlyOne = len(by) == 1
	if protection.IsForCDN != nil {
		o.cdn = newCDN(by[0].Name, o.replicas[0], protection)
	}
	o.router = newRouter(protection.Routing, o.replicas, o.replicas[0].now)
	o.probing, o.cancel = context.WithCancel(context.Background())
	o.addresses = newAddresses(o.probing, o.replicas[0], by[0].Log)
	o.probeEvery = cmp.Or(protection.probeEvery, probeEvery)
	for _, m := range o.replicas {
		o.probers.Go(func() { o.probe(o.probing, m, o.probeEvery) })
	}
	return o, nil
}

// Failover says for which requests a replica other than the first may say which versions are current.
type Failover struct {
	Names func(name string) bool
	Lists bool
}

// UseFailover limits the failover of new requests.
func (o *Origin) UseFailover(f Failover) { o.failover.Store(&f) }

// Counts returns the number of requests sent and of body bytes received since the origin was opened.
func (o *Origin) Counts() (requests, bytes uint64) {
	for _, m := range o.replicas {
		r, b := m.client.Counts()
		requests, bytes = requests+r, bytes+b
	}
	return requests, bytes
}

// HasLiteralNames reports whether all replicas are known to use each object key exactly as it is spelled.
func (o *Origin) HasLiteralNames() bool {
	return !slices.ContainsFunc(o.replicas, func(r *replica) bool { return !r.client.HasLiteralNames() })
}

// Healthy reports whether at least one replica has a closed breaker.
func (o *Origin) Healthy() bool { return slices.ContainsFunc(o.replicas, (*replica).isHealthy) }

// IsReachable reports whether at least one replica responds to the node, and accepts its credentials. The faults that
// Watch has found are ignored, because they may be out of date.
func (o *Origin) IsReachable() bool {
	return slices.ContainsFunc(o.replicas, func(r *replica) bool {
		responds := r.isHealthy() || r.client.ReportsOutage()
		return responds && r.client.Refused() == "" && !r.cutOff.is()
	})
}

// HasReplicas reports whether the bucket has more than one replica.
func (o *Origin) HasReplicas() bool { return len(o.replicas) > 1 }

// ChoosesReplicas reports whether reads may go to other replicas even while the first replica is healthy.
func (o *Origin) ChoosesReplicas() bool { return o.router.chooses }

// Refused returns S3's error code and the replica's name if a replica refuses the node's credentials. Otherwise it
// returns "".
func (o *Origin) Refused() string {
	for _, m := range o.replicas {
		if code := m.client.Refused(); code != "" {
			return code + " (" + m.name + ")"
		}
	}
	return ""
}

// Renew calls s3client.Client.Renew on the replica with the given index.
func (o *Origin) Renew(index int, c s3client.Credentials) { o.replicas[index].client.Renew(c) }

// Show adds the origin's gauges to the metrics. If the origin replaces another origin of the same bucket, call Hide on
// the old origin first.
func (o *Origin) Show() {
	for _, m := range o.protected() {
		m.gauges.show()
	}
}

// Hide removes the gauges from the metrics.
func (o *Origin) Hide() {
	for _, m := range o.protected() {
		m.gauges.hide()
	}
}

// Close stops the probes, and closes idle connections. Open bodies stay readable. Requests that already use this origin
// may go on using it, without probes.
func (o *Origin) Close() {
	o.cancel()
	o.probers.Wait()
	o.addresses.wait()
	for _, m := range o.protected() {
		m.client.Close()
	}
}
