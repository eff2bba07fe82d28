package run

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"rookery/admin"
	"rookery/internal/history"
	"rookery/internal/mesh"
	"rookery/store"
)

// purgesInterval is how often new purges are stored. A killed node loses the history of this time, but never a purge.
const purgesInterval = 2 * time.Second

// purgesTimeout limits the time for storing the purges and sending them to other nodes.
const purgesTimeout = 5 * time.Second

// purgeLog implements admin.PurgeLog.
type purgeLog struct{ *Node }

func (n purgeLog) Record(p history.Purge) {
	p.Node = n.cfg.Node.Name
	n.histories.purges.Add(p)
}

func (n purgeLog) Newest(ctx context.Context, limit int) ([]history.Purge, []admin.NodeFault) {
	all := mesh.Gather(ctx, n.mesh, purgesPath, url.Values{"limit": {strconv.Itoa(limit)}}, n.histories.purges.Newest(limit))
	var merged history.Purges
	for _, a := range all {
		merged.Add(a.Value...)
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
	if err := json.NewDecoder(io.LimitReader(from, mesh.MaxBodyBytes)).Decode(&purges); err != nil {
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
	ctx, cancel := context.WithTimeout(ctx, purgesTimeout)
	defer cancel()
	disk, errLoad := n.loadPurges(ctx) // in case it failed at the start
	text, err := json.Marshal(n.histories.purges.Newest(history.MaxPurges))
	if err = errors.Join(errLoad, err); err == nil {
		err = disk.Write(nil, [][2][]byte{{[]byte(purgesKey), text}})
	}
	if err != nil {
		n.log.Debug("storing the history of purges failed; it will be tried again", "err", err)
		return stored
	}
	for _, to := range n.ledgerHolders() {
		request := mesh.Request{Method: http.MethodPost, Node: to, Path: purgesPath, Body: bytes.NewReader(text)}
		if _, err := n.mesh.Do(ctx, request); err != nil {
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
