package run

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"rookery/admin"
	"rookery/internal/history"
	"rookery/store"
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

// purgesInterval is how often new purges are stored. A killed node loses the history of this time, but never a purge.
const purgesInterval = 2 * time.Second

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
	all := askAll(ctx, n, trafficPath, nil, n.ownTraffic())
	series := make([]history.Series, len(all))
	for i, a := range all {
		series[i] = a.answer
	}
	return admin.RecentTraffic{Series: history.Merge(series...), Missing: faults(all)}
}

// purgeLog implements admin.PurgeLog.
type purgeLog struct{ *Node }

func (n purgeLog) Record(p history.Purge) {
	p.Node = n.cfg.Node.Name
	n.histories.purges.Add(p)
}

func (n purgeLog) Newest(ctx context.Context, limit int) ([]history.Purge, []admin.NodeFault) {
	all := askAll(ctx, n.Node, purgesPath, url.Values{"limit": {strconv.Itoa(limit)}}, n.histories.purges.Newest(limit))
	var merged history.Purges
	for _, a := range all {
		merged.Add(a.answer...)
	}
	return merged.Newest(limit), faults(all)
}

// ownPurges returns the newest purges that this node has, for the query of purgeLog.Newest.
func (n *Node) ownPurges(q url.Values) []history.Purge {
	limit, _ := strconv.Atoi(q.Get("limit"))
	return n.histories.purges.Newest(limit)
}

// keepPurges reads the stored purges, and stores new ones until ctx ends. It returns the last result of storePurges.
func (n *Node) keepPurges(ctx context.Context) (stored uint64) {
	if _, err := n.loadPurges(ctx); err != nil && ctx.Err() == nil {
		n.log.Warn("reading the history of purges failed", "err", err)
	}
	tick := time.NewTicker(purgesInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			stored = n.storePurges(ctx, stored)
		case <-ctx.Done():
			return stored
		}
	}
}

// purgesKey is the key of the purges on the disk.
const purgesKey = "purges"

// loadPurges adds the stored purges to those in memory, and returns their disk.
func (n *Node) loadPurges(ctx context.Context) (*store.Durable, error) {
	disk, err := n.store.Durable(ctx, "history")
	if err != nil {
		return nil, err
	}
	text, err := disk.Get([]byte(purgesKey))
	if err == nil && text != nil {
		if err := n.addPurges(bytes.NewReader(text)); err != nil {
			n.log.Warn("decoding the history of purges failed, a new one begins", "err", err)
		}
	}
	return disk, err
}

func (n *Node) addPurges(from io.Reader) error {
	var purges []history.Purge
	if err := json.NewDecoder(io.LimitReader(from, maxNodeAnswer)).Decode(&purges); err != nil {
		return err
	}
	n.histories.purges.Add(purges...)
	return nil
}

// storePurges stores the purges if they have changed since the call that returned stored. It also sends them to the
// nodes that would keep this node's ledger, so they remain if this node fails.
func (n *Node) storePurges(ctx context.Context, stored uint64) uint64 {
	changes := n.histories.purges.Changes()
	if changes == stored {
		return stored
	}
	ctx, cancel := context.WithTimeout(ctx, othersTimeout)
	defer cancel()
	disk, err := n.loadPurges(ctx) // in case it failed at the start
	// Purges consist of texts, numbers and times that were encoded before or are the present.
	text, _ := json.Marshal(n.histories.purges.Newest(history.MaxPurges))
	if err == nil {
		err = disk.Write(nil, [][2][]byte{{[]byte(purgesKey), text}})
	}
	if err != nil {
		n.log.Debug("storing the history of purges failed; it will be tried again", "err", err)
		return stored
	}
	for _, to := range n.ledgerHolders() {
		if _, err := n.requestNode(ctx, http.MethodPost, to, purgesPath, nil, bytes.NewReader(text)); err != nil {
			n.log.Debug("sending the history of purges failed", "to", to, "err", err)
		}
	}
	return changes
}

// receivePurges adds the purges that another node sends.
func (n *Node) receivePurges(w http.ResponseWriter, r *http.Request) {
	if err := n.addPurges(r.Body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
}
