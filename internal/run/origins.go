package run

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"reflect"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
	"rookery/internal/mirror"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
	"rookery/internal/run/pools"
)

// maxChecks is how many buckets are checked at the same time.
const maxChecks = 32

// origins opens the S3 clients and the Redis of drafts. The generations own what it has opened.
type origins struct {
	zone           string
	allowLinkLocal bool
	log            *slog.Logger
	metrics        *metrics.Set
	meter          originMeter
	reserve        reserveFunc
	pools          *pools.Pools
	mirrors        *mirror.Host // nil if no node runs
	// checks has an element for each running check of a bucket; nil without Options.CheckBuckets.
	checks chan struct{}
	// dial is nil without Options.Network.
	dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// reserveFunc reserves memory for the body of a write.
type reserveFunc = func(bucket string, size int64) (free func(), ok bool)

// originMeter measures the requests to S3. A function that it returns is nil if nothing is measured.
type originMeter interface {
	// countS3 returns the function that counts the requests of a configured bucket.
	countS3(configured string) func(bucket, name string, u s3client.Usage)
	// explainS3 returns the function that finds the cause of a configured bucket's request.
	explainS3(configured string) func(*object.Reply) (object.Cause, float64)
	// timeS3 returns the function that records the durations at a replica; "" is the first one.
	timeS3(bucket, replica string) func(time.Duration)
	// removeMetrics calls unregister while nothing reads the metrics.
	removeMetrics(unregister func())
}

// newOrigins opens nothing yet. reserve may be nil if no write is sent.
func newOrigins(e env, meter originMeter, reserve reserveFunc) *origins {
	o := &origins{
		zone: e.cfg.Node.Zone, allowLinkLocal: e.cfg.Network.AllowLinkLocal, log: e.log, metrics: e.metrics,
		meter: meter, reserve: reserve, dial: e.dial(),
		pools: pools.New(e.cfg.Cache.MemoryBytes, maxRunningBodies(e.cfg.Cache.MemoryBytes)),
	}
	if e.options.CheckBuckets {
		o.checks = make(chan struct{}, maxChecks)
	}
	return o
}

// open gives a draft its origins and its Redis. It does not use the network. After an error, drop the draft.
func (o *origins) open(ctx context.Context, d *draft) error {
	if err := o.openS3(ctx, d); err != nil {
		return err
	}
	d.next.mirrors = mirrorsOf(&d.next, o.mirrors)
	return o.openRedis(d)
}

// start opens the first draft and puts it into use. The shutdown closes the origins and the Redis that are in use then.
func (o *origins) start(ctx context.Context, life *lifecycle, live *current, first *draft) error {
	if err := o.open(ctx, first); err != nil {
		first.drop()
		return err
	}
	live.set(first.next)
	o.resizeGrowth(first.next.cfg)
	o.show(first)
	o.useRedis(first)
	o.pools.Show(o.metrics)
	life.onStop("origins", func() {
		for _, at := range live.get().origins {
			at.Close()
		}
	})
	life.onStop("Redis", func() { live.get().closeRedis(nil) })
	return nil
}

// openS3 opens an origin for each new bucket and for each bucket whose S3 settings have
// changed. Other buckets keep theirs, with its connections and the state of its circuit
// breaker.
func (o *origins) openS3(ctx context.Context, d *draft) error {
	buckets := d.next.cfg.Buckets
	d.next.origins = make(map[string]*origin.Origin, len(buckets))
	for i := range buckets {
		b := &buckets[i]
		if kept := d.before.origins[b.Name]; kept != nil && sameOrigin(d.before.cfg.Buckets, b) {
			d.next.origins[b.Name] = kept
			continue
		}
		at, err := o.openBucket(ctx, b)
		if err != nil {
			return fmt.Errorf("bucket %s: %w", b.Name, err)
		}
		d.next.origins[b.Name], d.opened = at, append(d.opened, at)
	}
	return nil
}

// sameOrigin reports whether a bucket's S3 settings are unchanged, apart from credentials in files.
func sameOrigin(before []config.Bucket, b *config.Bucket) bool {
	for i := range before {
		if before[i].Name != b.Name {
			continue
		}
		was, is := before[i].S3, b.S3
		was.Protection.Retry, is.Protection.Retry = config.Retry{}, config.Retry{} // the node does the retries
		was.Protection.Parallel, is.Protection.Parallel = 0, 0                     // and divides the fetches
		was, is = was.WithoutSecretsOfFiles(), is.WithoutSecretsOfFiles()
		return reflect.DeepEqual(was, is) && reflect.DeepEqual(before[i].HuggingFace, b.HuggingFace)
	}
	return false
}

// openBucket opens a bucket's S3 and its replicas. The caller closes the origin.
func (o *origins) openBucket(ctx context.Context, b *config.Bucket) (*origin.Origin, error) {
	all := []origin.Options{o.replicaOptions(b, "", &b.S3.Location)}
	protection := o.pools.Protection(&b.S3)
	if err := useHub(&all[0], &protection, b.HuggingFace, o.mirrors); err != nil {
		return nil, err
	}
	for i := range b.S3.Replicas {
		r := &b.S3.Replicas[i]
		all = append(all, o.replicaOptions(b, r.Name, &r.Location))
	}
	return origin.Open(ctx, protection, all...)
}

func (o *origins) replicaOptions(b *config.Bucket, replica string, p *config.Location) origin.Options {
	ambient, _ := p.Ambient.(*s3client.Ambient)
	return origin.Options{
		Name: b.Name, Replica: replica, Bucket: p.Bucket, Prefix: b.S3.Prefix, Region: p.Region, Endpoint: p.Endpoint,
		AccessKey: string(p.AccessKey), SecretKey: string(p.SecretKey),
		SessionToken: string(p.Credentials.SessionToken),
		Anonymous:    p.Anonymous, KeysFromFile: p.Credentials.Path != "", WebServer: b.S3.WebServer,
		LiteralNames: b.S3.LiteralNames,
		Near:         p.Zone != "" && p.Zone == o.zone, Weight: p.Weight, PathStyle: p.PathStyle, CAFile: p.CAFile,
		AllowLinkLocal: o.allowLinkLocal, Timeout: p.Timeout, LongTimeout: p.LongTimeout, Dial: o.dial,
		MaxConns: b.S3.MaxConns, Log: o.log, Metrics: o.metrics,
		RequesterPays: p.RequesterPays, Used: o.meter.countS3(b.Name), Reserve: o.reserve,
		Explain: o.meter.explainS3(b.Name), Timed: o.meter.timeS3(b.Name, replica),
		NoTrailers: p.UploadTrailers != nil && !*p.UploadTrailers, AvoidsTrailers: p.UploadTrailers == nil,
		Ambient: ambient,
	}
}

// hasLiteralNames reports whether a bucket's stores use each key as it is spelled. Only its origin can tell for sure,
// because an endpoint may come from the environment. at is nil for commands that open no origin.
func hasLiteralNames(b *config.Bucket, at *origin.Origin) bool {
	if at != nil {
		return at.HasLiteralNames()
	}
	isOther := func(r config.Replica) bool { return !r.IsAWS() }
	isAWS := b.S3.IsAWS() && !slices.ContainsFunc(b.S3.Replicas, isOther)
	return b.S3.LiteralNames || isAWS && !b.S3.WebServer
}

// useS3 is called when a reload puts a draft into use. It replaces the metrics of the origins that have changed, and
// renews the credentials of all. Any change of the configuration ends the proofs of addresses, and a change of an
// entry ends the trust in its store.
func (o *origins) useS3(d *draft) {
	for name, at := range d.before.origins {
		if d.next.origins[name] != at {
			o.meter.removeMetrics(at.Hide)
		}
	}
	o.resizeGrowth(d.next.cfg)
	o.show(d)
	changed, _ := config.Compare(d.before.cfg, d.next.cfg)
	for i := range d.next.cfg.Buckets {
		b := &d.next.cfg.Buckets[i]
		renewCredentials(d.next.origins[b.Name], &b.S3)
		if len(changed) > 0 {
			d.next.origins[b.Name].ForgetAddresses()
		}
	}
}

func (o *origins) resizeGrowth(cfg *config.Config) {
	files := divideFiles(cfg, OpenFiles())
	o.pools.Resize(files.reads, files.writes)
}

// show tells a draft's origins which names may fail over. It adds the new ones to the metrics, and starts the checks of
// their buckets.
func (o *origins) show(d *draft) {
	for i := range d.next.cfg.Buckets {
		b := &d.next.cfg.Buckets[i]
		d.next.origins[b.Name].UseFailover(origin.Failover{
			Names: func(name string) bool { return b.FreshnessOf(name).FailsOver() },
			Lists: !b.HasPolicy(func(f *object.Freshness) bool { return !f.FailsOver() }),
		})
	}
	for _, at := range d.opened {
		at.Show()
		if o.checks != nil {
			at.Watch(o.checks)
		}
	}
}

// renewCredentials gives an origin the credentials that are in files now.
func renewCredentials(o *origin.Origin, s *config.S3) {
	all := []config.Location{s.Location}
	for _, r := range s.Replicas {
		all = append(all, r.Location)
	}
	for i, p := range all {
		if p.Credentials.Path != "" && p.AccessKey != "" {
			o.Renew(i, s3client.Credentials{
				AccessKey: string(p.AccessKey), SecretKey: string(p.SecretKey),
				SessionToken: string(p.Credentials.SessionToken),
			})
		}
	}
}
