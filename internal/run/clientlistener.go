package run

import (
	"crypto/tls"
	"log/slog"
	"net"
	"slices"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/config"
	"rookery/internal/lib/sendgate"
	"rookery/internal/peer/cuts"
	"rookery/internal/run/sample"
	"rookery/internal/run/yatagarasu"
	"rookery/internal/serve"
	"rookery/internal/serve/chain"
	"rookery/internal/serve/observe"
	"rookery/internal/serve/upload"
	"rookery/node"
)

// coreParts are the parts that the serve.Core calls.
type coreParts struct {
	cuts        *cuts.Table
	cache       *node.Node
	writer      upload.Writer
	gate        *sendgate.Gate
	telemetry   *telemetry
	prefetching *prefetching
	sampler     *sample.Sampler
	facade      *yatagarasu.Facade // nil unless the configuration is one of Yatagarasu
	isReady     func() bool        // for the probes of load balancers
}

// newCore returns the part that answers the clients' requests.
func newCore(e env, policy serve.Policy, p coreParts) (*serve.Core, error) {
	t, share := p.telemetry, divideMemory(e.cfg.Cache.MemoryBytes)
	outputs := &observe.Options{
		Log: e.log, AccessLog: e.options.AccessLog, Metrics: e.metrics, Audit: t.outputs.audit,
		Ledger: readCounter{t.ledger, t.hottest}, Exemplar: t.exemplars.Add, Timed: t.durations.addRequest,
		Further: func(r *serve.Route) []serve.Observer {
			return append(t.observers(r), p.prefetching.observer(r), p.sampler.Observer())
		},
	}
	if p.facade != nil {
		outputs.Answered = p.facade.Answered
	}
	sender := &upload.Sender{Writer: p.writer, SpoolDir: e.cfg.Node.DataDir, Log: e.log}
	core := serve.New(serve.Options{
		Reader: p.cache, Writes: p.writer != nil, Chain: chain.With(sender), Observers: outputs.Observers,
		BufferBytes: share.buffers, MemoryBytes: share.requests, SendGate: p.gate, Cuts: p.cuts,
		Log: e.log, Metrics: e.metrics, Ready: p.isReady,
		Audit: t.outputs.audit, Tracer: t.outputs.tracer, IsWatched: t.watches.IsWatched,
	})
	return core, core.SetPolicy(policy)
}

// clients owns the server for clients and the limits of its connections. Safe for concurrent use.
type clients struct {
	log         *slog.Logger
	connections *gateway.Connections
	server      *gateway.Front
}

// serveClients serves the gateway until the node closes. secure is nil without TLS. The facade, which may be nil,
// stands before the gateway.
func serveClients(e env, ln net.Listener, secure *tls.Config, core *serve.Core, f *yatagarasu.Facade) *clients {
	c := &clients{log: e.log, connections: gateway.NewConnections(e.metrics)}
	c.follow(e.cfg)
	g := gateway.New(core, gateway.Options{
		Log: e.log, Timeouts: clientTimeouts(e.cfg), RecordBytes: divideMemory(e.cfg.Cache.MemoryBytes).buffers,
		LargeWriteBytes: min(e.cfg.Cache.MemoryBytes/4, 256*mib),
	})
	c.connections.SpareSlowest(g)
	handler := g.Handler()
	if f != nil {
		handler = f.Before(handler)
	}
	server := gateway.NewServer(handler, serverOptions(e, secure))
	c.server = gateway.NewFront(g, server, c.connections.Listener(withProxyProtocol(e, ln)))
	if f != nil {
		c.server.Leave(f.Has)
	}
	e.life.serve("clients", c.server, c.server.Serve)
	e.life.onStop("streams", g.EndStreams)
	return c
}

// follow applies a configuration's limits of connections.
func (c *clients) follow(cfg *config.Config) { c.connections.Bound(connectionBounds(cfg, c.log)) }

// serverOptions returns the settings of the clients' server. They change only with a restart.
func serverOptions(e env, secure *tls.Config) gateway.ServerOptions {
	upload, connection := uploadWindows(e.cfg)
	return gateway.ServerOptions{
		UploadWindow: upload, ConnectionWindow: connection,
		Log: e.log, MaxHeaderBytes: e.cfg.Server.SecurityLimits.MaxHeaderBytes, Timeouts: clientTimeouts(e.cfg),
		TLS: secure, Uploads: slices.ContainsFunc(e.cfg.Buckets, func(b config.Bucket) bool { return b.Writes }),
	}
}

// withProxyProtocol adds the PROXY protocol to a listener if it is configured.
func withProxyProtocol(e env, ln net.Listener) net.Listener {
	s := &e.cfg.Server
	if len(s.ProxyProtocol) == 0 {
		return ln
	}
	return gateway.ProxyListener(ln, gateway.ProxyOptions{
		From: auth.NewNetworks(s.ProxyProtocol), Timeout: s.Timeouts.Header, Log: e.log, Metrics: e.metrics,
	})
}

// clientTimeouts returns the timeouts for clients. They change only with a restart.
func clientTimeouts(cfg *config.Config) gateway.Timeouts {
	s := &cfg.Server
	return gateway.Timeouts{
		Header: s.Timeouts.Header, Idle: s.Timeouts.Idle, Stall: s.Timeouts.Stall, MinRate: s.MinRate,
	}
}
