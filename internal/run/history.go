package run

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rookery/admin"
	"rookery/internal/history"
	"rookery/internal/mesh"
)

// histories is the recent past that the operators' page shows.
type histories struct {
	traffic history.Traffic
	purges  history.Purges
	// synthetic is set if the savings ledger has counts that no client has caused.
	synthetic atomic.Bool
}

// The paths at which nodes give each other their histories.
const (
	trafficPath = "/traffic"
	purgesPath  = "/purges"
)

// keepHistories samples the traffic and stores the history of purges until the node closes.
func (n *Node) keepHistories(context.Context) error {
	n.histories.traffic.Sample(time.Now(), history.Answers{})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	var stored uint64
	running.Go(func() { n.sampleTraffic(ctx) })
	running.Go(func() { stored = n.keepPurges(ctx) })
	n.onClose("histories", func(closing context.Context) error {
		cancel()
		running.Wait()
		n.storePurges(closing, stored)
		return nil
	})
	return nil
}

func (n *Node) sampleTraffic(ctx context.Context) {
	for {
		select {
		case <-time.After(time.Until(time.Now().Truncate(history.StepLength).Add(history.StepLength))):
			n.histories.traffic.Sample(time.Now(), answersOf(n.traffic()))
		case <-ctx.Done():
			return
		}
	}
}

func answersOf(t admin.Traffic) history.Answers {
	return history.Answers{Hot: t.Hot, Disk: t.Disk, Peer: t.Peer, Origin: t.Origin, Other: t.Other, Durations: t.Counts}
}

// ownTraffic returns this node's traffic of the last hour.
func (n *Node) ownTraffic() history.Series {
	t := n.traffic()
	return history.Series{Bounds: t.Seconds, Steps: n.histories.traffic.Steps(time.Now(), answersOf(t))}
}

// recentTraffic adds up the traffic of all nodes.
func (n *Node) recentTraffic(ctx context.Context) admin.RecentTraffic {
	all := mesh.Gather(ctx, n.mesh, trafficPath, nil, n.ownTraffic())
	series := make([]history.Series, len(all))
	for i, a := range all {
		series[i] = a.Value
	}
	return admin.RecentTraffic{Series: history.Merge(series...), Missing: faults(all)}
}
