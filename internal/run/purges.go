package run

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"rookery/cluster"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/peer/mesh"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/purge/events"
	"rookery/internal/purge/exclusive"
	"rookery/internal/purge/follow"
	"rookery/internal/purge/written"
	"rookery/internal/run/councilmember"
	"rookery/store"
)

// maxLeaseWait is how long a node waits for its first lease. After that it serves without one,
// and revalidates every hit at S3.
const maxLeaseWait = 10 * time.Second

// purges owns the node's purge state and its membership in the council. Safe for concurrent use.
type purges struct {
	name    string // of this node
	cluster *config.Cluster
	log     *slog.Logger
	state   *purge.State
	council *councilmember.Member
	writes  *written.Log

	register  council.Register
	exclusive *exclusive.Buckets
	follower  *follow.Follower // set once the mesh exists
}

// newPurges returns an empty state. The council's methods return council.ErrNoCouncil until join.
func newPurges(e env, members *mesh.Members) *purges {
	writes := written.New(purge.WriteID)
	e.life.onStop("log of writes", writes.Close)
	p := &purges{
		name: e.cfg.Node.Name, cluster: &e.cfg.Cluster, log: e.log,
		state: purge.NewState(), council: councilmember.New(members, e.log), writes: writes,
	}
	p.register = council.Register{Council: p.council.Council}
	p.exclusive = exclusive.New(p.state, p.register, e.log, exclusiveBuckets(e.cfg))
	return p
}

// councilParts are what must be open before the node joins the council.
type councilParts struct {
	disk     *store.Store
	gossip   *cluster.Cluster
	identity *identity
	feed     *events.Feed // its journal needs the replay of the council's log
	live     *current
}

// join keeps the node in the council until it closes.
func (p *purges) join(ctx context.Context, e env, with councilParts) error {
	c := p.cluster
	observe := func(step *purge.Step) {
		p.writes.Observe(step)
		p.follower.Observe(step)
		with.feed.Record(step)
	}
	err := p.council.Join(ctx, councilmember.Options{
		Store: with.disk, Gossip: with.gossip,
		Council: council.Options{
			Name: p.name, State: p.state, Founder: c.Founder == p.name, Expect: c.Expect,
			Elect: c.ElectsFounder, DefaultFounder: c.Founder, NoVote: !c.Voter, RecoverAfter: c.RecoverAfter,
			Alone: c.Alone(), Lease: c.Lease, ForgetAfter: c.ForgetAfter, Dial: with.identity.dialCouncil,
			Observe: observe, HasEvents: with.live.hasEvents, Log: p.log, Metrics: e.metrics,
		},
	})
	if err != nil {
		return err
	}
	e.life.onClose("council", withoutError(p.council.Leave))
	e.life.goUntilClose("record of exclusive buckets", p.exclusive.Run)
	return nil
}

// councilID returns the id of the council whose purges this node has applied.
func (p *purges) councilID() [16]byte { return p.state.PurgeIndex().Council }

// isPurged reports whether a purge covers a stored record, judging by its key alone. Records
// that only a purge by tag covers are evicted later.
func (p *purges) isPurged(key object.Key, _ object.Version, index object.PurgeIndex) bool {
	return p.state.Judge(key, nil, index) == purge.Dead
}

// purgeReplaced implements node.Options.Purge. It gives no event: a read causes it, so the event would depend on what
// is cached, and repeat that of the write or of S3's notification.
func (p *purges) purgeReplaced(ctx context.Context, o purge.Order, wait time.Duration) error {
	o.Details = slices.Repeat([]purge.Details{{Cause: purge.Quiet}}, len(o.Scopes))
	_, err := p.council.PurgeMany(ctx, []purge.Order{o}, wait)
	if errors.Is(err, council.ErrNoCouncil) { // no node has a lease
		return nil
	}
	return err
}

// leader returns the name of the council's leader. A single node leads even if its disk has failed its council.
func (p *purges) leader() string {
	if p.cluster.Alone() {
		return p.name
	}
	return p.council.Status().Leader
}

// waitForLease waits for the first lease, at most maxLeaseWait. whyNone gives the reason for the log.
func (p *purges) waitForLease(ctx context.Context, whyNone func() string) {
	if timedOut := p.council.AwaitLease(ctx, maxLeaseWait); timedOut {
		p.log.Warn("serving without a lease: no council answers, so each hit is revalidated at S3",
			"founder", p.cluster.Founder, "reason", whyNone())
	}
}
