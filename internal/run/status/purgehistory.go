package status

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"rookery/admin"
	"rookery/internal/lib/pause"
	"rookery/internal/obs/history"
	"rookery/internal/peer/mesh"
	"rookery/store"
)

// purgesInterval is how often new purges are stored. A killed node loses the history of this time, but never a purge.
const purgesInterval = 2 * time.Second

// purgesTimeout limits the time for storing the purges and sending them to other nodes.
const purgesTimeout = 5 * time.Second

// purgesPath is the path at which nodes give each other their histories of purges.
const purgesPath = "/purges"

// PurgeHistory keeps the recent purges on the disk and on other nodes. It implements admin.PurgeLog.
type PurgeHistory struct {
	Mesh  *mesh.Mesh
	Store *store.Store
	Log   *slog.Logger

	purges history.Purges
}

// Register serves this node's purges to other nodes, and receives theirs.
func (h *PurgeHistory) Register() {
	h.Mesh.HandleJSON(purgesPath, func(q url.Values) any { return h.ownPurges(q) })
	h.Mesh.Mux().HandleFunc("POST "+purgesPath, h.receivePurges)
}

// Start reads the stored purges and stores new ones in the background. stop ends that, and stores them a last
// time within its context.
func (h *PurgeHistory) Start() (stop func(context.Context)) {
	var stored uint64
	stopKeeping := start(func(ctx context.Context) { stored = h.keepPurges(ctx) })
	return func(ctx context.Context) {
		stopKeeping()
		h.storePurges(ctx, stored)
	}
}

// Record adds a purge that this node has ordered.
func (h *PurgeHistory) Record(p history.Purge) {
	p.Node = h.Mesh.Self()
	h.purges.Add(p)
}

// Newest returns the newest purges of all nodes, and the nodes that did not reply.
func (h *PurgeHistory) Newest(ctx context.Context, limit int) ([]history.Purge, []admin.NodeFault) {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	all := mesh.Gather(ctx, h.Mesh, purgesPath, query, h.purges.Newest(limit))
	var merged history.Purges
	for _, a := range all {
		merged.Add(a.Value...)
	}
	return merged.Newest(limit), faults(all)
}

// ownPurges returns the newest purges that this node has, for the query of Newest.
func (h *PurgeHistory) ownPurges(q url.Values) []history.Purge {
	limit, _ := strconv.Atoi(q.Get("limit"))
	return h.purges.Newest(limit)
}

// keepPurges reads the stored purges, and stores new ones until ctx ends. It returns the last result of storePurges.
func (h *PurgeHistory) keepPurges(ctx context.Context) (stored uint64) {
	if _, err := h.loadPurges(ctx); err != nil && ctx.Err() == nil {
		h.Log.Warn("reading the history of purges failed", "err", err)
	}
	for pause.For(ctx, purgesInterval) == nil {
		stored = h.storePurges(ctx, stored)
	}
	return stored
}

// purgesKey is the key of the purges on the disk.
const purgesKey = "purges"

// loadPurges adds the stored purges to those in memory, and returns their disk.
func (h *PurgeHistory) loadPurges(ctx context.Context) (*store.Durable, error) {
	disk, err := h.Store.Durable(ctx, "history")
	if err != nil {
		return nil, err
	}
	text, err := disk.Get([]byte(purgesKey))
	if err == nil && text != nil {
		if err := h.addPurges(bytes.NewReader(text)); err != nil {
			h.Log.Warn("decoding the history of purges failed, a new one begins", "err", err)
		}
	}
	return disk, err
}

func (h *PurgeHistory) addPurges(from io.Reader) error {
	var purges []history.Purge
	if err := json.NewDecoder(io.LimitReader(from, mesh.MaxBodyBytes)).Decode(&purges); err != nil {
		return err
	}
	h.purges.Add(purges...)
	return nil
}

// storePurges stores the purges if they have changed since the call that returned stored. It also sends them to the
// nodes that would keep this node's ledger, so they remain if this node fails.
func (h *PurgeHistory) storePurges(ctx context.Context, stored uint64) uint64 {
	changes := h.purges.Changes()
	if changes == stored {
		return stored
	}
	ctx, cancel := context.WithTimeout(ctx, purgesTimeout)
	defer cancel()
	disk, errLoad := h.loadPurges(ctx) // in case it failed at the start
	text, err := json.Marshal(h.purges.Newest(history.MaxPurges))
	if err = errors.Join(errLoad, err); err == nil {
		err = disk.Write(nil, [][2][]byte{{[]byte(purgesKey), text}})
	}
	if err != nil {
		h.Log.Debug("storing the history of purges failed; it will be tried again", "err", err)
		return stored
	}
	for _, to := range holders(h.Mesh) {
		request := mesh.Request{Method: http.MethodPost, Node: to, Path: purgesPath, Body: bytes.NewReader(text)}
		if _, err := h.Mesh.Do(ctx, request); err != nil {
			h.Log.Debug("sending the history of purges failed", "to", to, "err", err)
		}
	}
	return changes
}

// receivePurges adds the purges that another node sends.
func (h *PurgeHistory) receivePurges(w http.ResponseWriter, r *http.Request) {
	if err := h.addPurges(r.Body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
}
