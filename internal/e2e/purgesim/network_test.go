package purgesim

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/simkit"
)

// answerTimeout is how long a node waits for a peer that it has reached.
const answerTimeout = time.Second

// peers is one node's client for the other nodes.
type peers struct {
	world *world
	own   *host
	self  *instance
}

// route collects the nodes that answer a client's read with an info or an error.
type route struct {
	mu    sync.Mutex
	nodes []*instance
	last  int            // the version in the last answer of another node
	sent  history.Moment // when that answer left the node
}

type routeKey struct{}

// Do asks another node about an object.
func (p *peers) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	var requested, answered history.Moment
	sent := p.self.state.PurgeIndex()
	a, from, err := p.exchange(ctx, p.world.hosts[name], func(i *instance) (*object.Result, error) {
		requested = p.world.record.Now()
		defer func() { answered = p.world.record.Now() }()
		return i.node.Perform(ctx, op)
	})
	req, isRead := op.(peerop.Read)
	if isRead && req.Pin == nil && req.Key.Variant == "" && (err == nil || isNotFound(err)) {
		t := history.Transfer{Key: withoutOriginID(req.Key), Version: numberOf(a), Requested: requested}
		p.recordAnswer(ctx, from, t, answered)
		p.self.found.answered(req.Key, fmt.Sprintf("after version %d from %s", numberOf(a), from.name), false)
		if err != nil {
			p.self.found.receivedAbsence(req.Key)
		} else if a.Outcome != object.Stale {
			p.self.found.received(req.Key, a.Info, sent)
		}
	}
	return a, err
}

// exchange lets another host's process answer a request. If that host is cut off, paused or killed, the caller
// gets an error after a timeout.
func (p *peers) exchange(
	ctx context.Context, other *host, answer func(*instance) (*object.Result, error),
) (*object.Result, *instance, error) {
	waiting, cancel := context.WithTimeout(ctx, simkit.Unanswered)
	defer cancel()
	if err := p.world.network.Travel(waiting, p.own.Machine, other.Machine); err != nil {
		<-waiting.Done()
		return nil, nil, simkit.Lost(ctx)
	}
	running := other.running()
	if running == nil {
		return nil, nil, simkit.Lost(ctx) // the connection is refused
	}
	a, err := answer(running) // it may take as long as S3 does
	if err == nil {
		a.OwnerSource = a.Source
		if a.Body != nil {
			a.Body = &peerBody{ReadCloser: a.Body, ctx: ctx, peers: p, other: other, running: running}
		}
	}
	back, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if way := p.world.network.Travel(back, other.Machine, p.own.Machine); way != nil || other.running() != running {
		if err == nil && a.Body != nil {
			a.Body.Close()
		}
		return nil, nil, simkit.Lost(ctx)
	}
	return a, running, err
}

// recordAnswer records that another node has answered about an object. The answer left that node at sent.
func (p *peers) recordAnswer(ctx context.Context, from *instance, t history.Transfer, sent history.Moment) {
	t.From, t.To = from.cache, p.self.cache
	p.world.record.Transfer(t)
	if r, ok := ctx.Value(routeKey{}).(*route); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.nodes, r.last, r.sent = append(r.nodes, from), t.Version, sent
	}
}

// peerBody is the body of a peer's answer. It arrives after the header, and fails if the connection breaks.
type peerBody struct {
	io.ReadCloser
	ctx     context.Context
	peers   *peers
	other   *host
	running *instance
	came    bool
}

func (b *peerBody) Read(p []byte) (int, error) {
	if !b.came {
		b.came = true
		if err := b.peers.world.network.Travel(b.ctx, b.other.Machine, b.peers.own.Machine); err != nil {
			return 0, simkit.Lost(b.ctx)
		}
	}
	n, err := b.ReadCloser.Read(p)
	reaches := b.peers.world.network.Reaches(b.peers.own.Name, b.other.Name)
	if !reaches || b.other.running() != b.running || b.other.Gate.Pass(b.ctx) != nil || b.peers.own.Gate.Pass(b.ctx) != nil {
		return 0, simkit.Lost(b.ctx)
	}
	return n, err
}
