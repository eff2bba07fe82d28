package purgesim

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/testkit/history"
)

const (
	// announceWait is how long a list waits for the other nodes.
	announceWait = 250 * time.Millisecond
	// announceFor is the timeout of the messages that announce a list.
	announceFor = 10 * time.Second
)

// Announce implements node.Announcer. Late messages are still delivered.
func (p *peers) Announce(ctx context.Context, l *object.Listing) {
	if len(l.Entries) == 0 && l.Scope == nil { // it only serves statistics
		return
	}
	w := p.world
	page := w.memoryS3.takeUnsent(l)
	if page == nil {
		w.fail(errors.New("a node announces a list that S3 has not just sent"))
		return
	}
	w.record.Receive(page, p.self.cache)
	members := w.members()
	ended := make(chan struct{}, len(members))
	for _, name := range members {
		go func() {
			if name != p.own.Name {
				p.deliver(w.hosts[name], *l, page)
			}
			ended <- struct{}{}
		}()
	}
	ctx, cancel := context.WithTimeout(ctx, announceWait)
	defer cancel()
	for range members {
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
	page.Announced = w.record.Now()
}

// deliver returns when another host has acknowledged a listing, or has refused the connection.
func (p *peers) deliver(other *host, l object.Listing, page *history.Page) {
	ctx, cancel := context.WithTimeout(p.self.life, announceFor)
	defer cancel()
	if rand.IntN(4) == 0 { // reads overtake a large message
		_ = pause.For(ctx, rand.N(originTakes))
	}
	err := p.world.network.Travel(ctx, p.own.Machine, other.Machine)
	if i := other.running(); err == nil && i != nil {
		l.Sent = other.Now().Add(l.Sent.Sub(p.own.Now()))
		if i.apply(&l) {
			p.world.record.Receive(page, i.cache)
		}
		err = p.world.network.Travel(ctx, other.Machine, p.own.Machine)
	}
	if err != nil {
		<-ctx.Done()
	}
}

// apply gives a listing to the node, and reports whether its process was still running.
func (i *instance) apply(l *object.Listing) bool {
	if !i.applying.TryRLock() {
		return false
	}
	defer i.applying.RUnlock()
	if i.life.Err() != nil {
		return false
	}
	i.node.ApplyListing(l)
	return true
}
