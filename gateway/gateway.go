package gateway

import (
	"cmp"
	"context"
	"log/slog"

	"rookery/internal/serve"
)

// Options are the settings that both engines share. The zero value is valid.
type Options struct {
	// Log gets the failures of connections and streams; nil discards them.
	Log *slog.Logger
	// Timeouts apply to clients; the zero value means DefaultTimeouts.
	Timeouts Timeouts
	// RecordBytes limits the memory in which TLS records are gathered before they are written. 0: no limit.
	RecordBytes int64
	// LargeWriteBytes limits the unsent bytes that the sockets of fast clients may hold beyond their usual limit.
	LargeWriteBytes int64
}

// Gateway holds what both engines share, and passes their requests to a serve.Core. It is safe for concurrent use. It
// starts goroutines only for streams: see EndStreams.
type Gateway struct {
	core        *serve.Core
	log         *slog.Logger
	timeouts    Timeouts
	streams     streams
	records     recordLimit
	largeWrites chan struct{} // the slots; see largewrites.go
}

// New returns a Gateway for core. Handler and NewFront return its engines.
func New(core *serve.Core, o Options) *Gateway {
	g := &Gateway{core: core, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)), timeouts: o.Timeouts.orDefault()}
	g.streams.ctx, g.streams.end = context.WithCancel(context.Background())
	g.streams.open = serve.NewSlowReaders(core.Now)
	g.records.maxBytes = o.RecordBytes
	g.largeWrites = make(chan struct{}, o.LargeWriteBytes/largeWriteBytes)
	return g
}

// endSlowest makes room for a connection. It aborts the request that has waited longest for its client, or else the
// oldest stream, whose client can resume it.
func (g *Gateway) endSlowest() bool {
	return g.core.SlowReaders().EndSlowest() || g.streams.open.EndSlowest()
}
