package compat

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const pollEvery = 100 * time.Millisecond

// pool tracks the nodes that a load balancer would use: those whose last poll of /ready returned 200.
type pool struct {
	backends []*backend
	turn     atomic.Uint64
	stop     context.CancelFunc
	polling  sync.WaitGroup
}

type backend struct {
	*node
	client *http.Client
	in     atomic.Bool
}

func newPool(ctx context.Context, nodes []*node) *pool {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	p := &pool{stop: stop}
	for _, n := range nodes {
		b := &backend{
			node: n, client: &http.Client{
				Timeout: awaitTimeout, Transport: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 2 * clients},
			},
		}
		b.in.Store(true)
		p.backends = append(p.backends, b)
		p.polling.Go(func() {
			tick := time.NewTicker(pollEvery)
			defer tick.Stop()
			for ctx.Err() == nil {
				b.in.Store(n.ready(ctx))
				<-tick.C
			}
		})
	}
	return p
}

func (p *pool) close() {
	p.stop()
	p.polling.Wait()
	for _, b := range p.backends {
		b.client.CloseIdleConnections()
	}
}

// ready returns the ready nodes, or all nodes if none is ready.
func (p *pool) ready() (ready []*backend) {
	for _, b := range p.backends {
		if b.in.Load() {
			ready = append(ready, b)
		}
	}
	if len(ready) == 0 { // polls are late on a busy machine
		return p.backends
	}
	return ready
}

// next returns the ready nodes round robin.
func (p *pool) next() *backend {
	ready := p.ready()
	return ready[p.turn.Add(1)%uint64(len(ready))]
}
