package sim

import (
	"context"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/purge/council"
	"rookery/internal/run/access"
	"rookery/internal/run/pools"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/readers"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/writes"
	"rookery/internal/writes/writethrough"
	"rookery/node"
)

// S3 keeps the old versions of objects only in versioned.
const plain, versioned = "plain", "versioned"

var signer = sigtest.Signer{AccessKey: "AKSIMULATION", Secret: "the secret of the simulation's clients"}

// newConfig returns the configuration of the buckets, which have no TTL if lifetime is 0. Timeouts, retries and limits
// have the product's defaults.
func newConfig(lifetime time.Duration) (*config.Config, error) {
	text, cache := "node: {name: sim, data_dir: /cache}\nbuckets:\n", "ttl: 0s"
	if lifetime > 0 {
		cache = fmt.Sprintf("freshness: {default: %v}", lifetime)
	}
	for _, name := range []string{plain, versioned} {
		text += fmt.Sprintf(`  - name: %[1]s
    s3: {bucket: %[1]s, region: us-east-1, endpoint: "http://s3.test", access_key: AKNODE, secret_key: secret}
    writes: true
    anonymous_versions: true
    cache: {%[2]s}
    auth:
      enabled: true
      public: true
      sigv4: {keys: [{access_key: %[3]s, secret_key: %[4]q, actions: [read, list, write]}]}
      jwt: %[5]s
`, name, cache, signer.AccessKey, signer.Secret, readers.JWTKeys)
	}
	cfg, _, err := config.Parse("sim.yaml", []byte(text), func(string) (string, bool) { return "", false })
	return cfg, err
}

// openOrigins connects the buckets to S3.
func (p *process) openOrigins() (map[string]node.Bucket, error) {
	all, memory := make(map[string]node.Bucket), p.world.config.Cache.MemoryBytes
	shared := pools.New(memory, int(3*p.world.plan.flightBytes/mib))
	shared.Resize(pools.Ceiling(memory), pools.Ceiling(memory))
	shared.Show(p.metrics)
	p.origins = make(map[string]*origin.Origin)
	for i := range p.world.config.Buckets {
		b := &p.world.config.Buckets[i]
		s, retry := &b.S3, b.S3.Protection.Retry
		at, err := origin.Open(p.life, shared.Protection(s), origin.Options{
			Name: b.Name, Bucket: s.Bucket, Region: s.Region, Endpoint: s.Endpoint, PathStyle: true,
			AccessKey: string(s.AccessKey), SecretKey: string(s.SecretKey), Timeout: s.Timeout, MaxConns: s.MaxConns,
			Now: p.Now, Log: discard, Metrics: p.metrics,
			Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
				conn, err := p.world.network.Dial(ctx, p.Machine, address, 3*time.Second)
				if os.IsTimeout(err) && ctx.Err() == nil {
					err = syscall.ETIMEDOUT // as TCP does after that time without an acknowledgement
				}
				return conn, err
			},
			Reserve: func(bucket string, size int64) (func(), bool) { return p.node.ReserveUpload(bucket, size) },
		})
		if err != nil {
			return nil, err
		}
		at.Show()
		p.onStop(at.Close)
		p.origins[b.Name] = at
		all[b.Name] = node.Bucket{
			Origin: watchedOrigin{at, p}, OriginID: b.OriginID(), Freshness: b.Freshness, Parallel: s.Protection.Parallel,
			Retry: node.Retry{
				MaxAttempts: retry.MaxAttempts, InitialBackoff: retry.InitialBackoff, MaxBackoff: retry.MaxBackoff,
				MaxRefusedAttempts: retry.MaxRefusedAttempts,
				StallLimit:         s.Timeout * 3 / 2,
			},
		}
	}
	return all, nil
}

// Find implements writes.Buckets.
func (p *process) Find(name string) (writes.Bucket, bool) {
	b := p.world.config.Bucket(name)
	return writes.Bucket{Origin: p.origins[name], Endpoint: b.S3.Endpoint, OriginID: b.OriginID()}, true
}

// Views implements writes.Buckets.
func (p *process) Views() object.Views { return p.world.config.Views() }

func (p *process) openWriter() writethrough.Writer {
	sender := writes.Sender{Buckets: func() writes.Buckets { return p }, Announce: p.node.Announce}
	twins := func(of object.Key) []object.Key { return []object.Key{of} }
	versions := writethrough.Versions{
		Node: p.node, Twins: twins, Origin: func(name string) *origin.Origin { return p.origins[name] },
	}
	w := writes.New(writes.Options{
		Send: sender.Send, State: p.state, Purge: p.council.PurgeMany, Twins: twins, Now: p.Now, Log: discard,
		Watch: versions.Watch, Recheck: versions.Recheck,
		Register: council.Register{Council: func() (*council.Council, error) { return p.council, nil }},
		Disk:     func(ctx context.Context) (writes.Disk, error) { return p.store.Durable(ctx, "writes") },
	})
	p.onStop(w.Close)
	never := func(object.Key) (_, _ int64, _ bool) { return 0, 0, false }
	return writethrough.Writer{
		Writer: w, Node: p.node, OnWrite: func(bucket string) (isOn, isLazy bool) { return bucket == versioned, false }, Log: discard,
		Warmer: writethrough.NewWarmer(nil, never, discard, p.metrics),
	}
}

func (p *process) openGateway() error {
	cfg := p.world.config
	guards, err := access.New(p.life, cfg, access.Options{Log: discard, Metrics: p.metrics})
	if err != nil {
		return err
	}
	policy := serve.Policy{NoAccessLog: true, AnswerWithin: cfg.Server.RequestTimeout}
	for _, name := range []string{plain, versioned} {
		b := cfg.Bucket(name)
		policy.Routes = append(policy.Routes, serve.Route{
			Bucket: name, Guard: guards.Bucket(name).Guard, Writes: true,
			Freshness: b.Freshness, HasStrongNames: b.Freshness.IsStronglyConsistent(),
		})
	}
	p.core, err = gatewaytest.NewCore(gatewaytest.Options{
		Reader: p.node, Writer: p.openWriter(), Policy: policy, BufferBytes: 4 * mib, MemoryBytes: 48 * mib,
		Now: p.Now, Log: discard, Metrics: p.metrics,
	})
	return err
}
