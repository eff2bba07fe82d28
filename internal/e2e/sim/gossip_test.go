package sim

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"rookery/cluster"
	"rookery/internal/lib/pause"
	"rookery/internal/origin"
	"rookery/internal/peer/listings"
	"rookery/internal/run/sicknodes"
	"rookery/ring"
)

// gossipEvery is the longest time for which a node does not notice that another one has come or gone.
const gossipEvery = 4 * time.Second

// rings has the snapshots of all schedules by their members, because building one takes milliseconds.
var rings sync.Map

// gossip stands in for package cluster. Nodes look at different times, so their rings differ for a while.
func (p *process) gossip() {
	every := gossipEvery / time.Duration(1+slices.Index(p.world.hosts, p.host))
	for pause.For(p.life, every) == nil && p.Gate.Pass(p.life) == nil {
		p.updateMembers()
	}
}

// updateMembers gives the node the members and the ring that it can see now.
func (p *process) updateMembers() {
	var all []cluster.Member
	var ready []ring.Member
	for _, h := range p.world.hosts {
		m, other := cluster.Member{Name: h.Name, PeerAddress: h.Name + ":" + peerPort, Weight: h.weight}, h.process.Load()
		if h == p.host {
			other = p
		}
		switch {
		case other == nil || other != p && !p.world.network.Sees(p.Machine, h.Machine):
			m.State = cluster.Failed
		case other.isDraining.Load():
			m.State = cluster.Draining
		case h.weight == 0:
			m.State = cluster.Ready
		default:
			m.State, ready = cluster.Ready, append(ready, ring.Member{Name: h.Name, Weight: h.weight})
		}
		if other != nil {
			m.Complaints, _ = other.complaints.Load().(cluster.Complaints)
		}
		all = append(all, m)
	}
	p.members.Set(all)
	if !p.ring.Load().IsOf(ready) {
		first := sync.OnceValue(func() *ring.Snapshot { return ring.BuildWeighted(ready) })
		build, _ := rings.LoadOrStore(fmt.Sprint(ready), first)
		p.ring.Store(build.(func() *ring.Snapshot)())
	}
}

func (p *process) newSickNodes() *sicknodes.Watcher {
	return sicknodes.New(sicknodes.Options{
		Name: p.Name, Members: &p.members, Now: p.Now, Log: discard, Metrics: p.metrics,
		Configured: func(bucket string) string { return bucket },
		Origins:    func() map[string]*origin.Origin { return p.origins },
		Announce: func(own cluster.Complaints) error {
			p.complaints.Store(own)
			return nil
		},
	})
}

func (p *process) otherLiveMembers() (others []listings.Member) {
	all, _ := p.members.All()
	for _, m := range all {
		if m.State != cluster.Failed && m.Name != p.Name {
			others = append(others, listings.Member{Name: m.Name})
		}
	}
	return others
}
