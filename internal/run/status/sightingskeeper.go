package status

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"rookery/cluster"
	"rookery/internal/lib/pause"
	"rookery/internal/peer/mesh"
	"rookery/store"
)

const (
	// sightingsName names the part of the store, the key in it, and the path for other nodes.
	sightingsName = "sightings"
	// sightingsInterval is how often the sightings are stored while the members do not change.
	sightingsInterval = time.Minute
	// sightingsPause is the least time between two writes, or two requests to the same node.
	sightingsPause = time.Second
	// sightingsTimeout limits a request for another node's sightings.
	sightingsTimeout = 2 * time.Second
)

// SightingsKeeper stores the sightings on the disk, and adds those of each node that joins. So a node also learns
// of the nodes that have failed or left while it was away.
type SightingsKeeper struct {
	Sightings *Sightings
	Store     *store.Store
	Mesh      *mesh.Mesh
	// Forget removes a failed member from gossip's list.
	Forget func(name string) error
	Log    *slog.Logger
}

// Register serves this node's sightings to other nodes.
func (k *SightingsKeeper) Register() {
	k.Mesh.HandleJSON("/"+sightingsName, func(url.Values) any { return k.own() })
}

// Start works in the background until stop is called, which stores the sightings a last time.
func (k *SightingsKeeper) Start() (stop func()) {
	return start(func(ctx context.Context) {
		var fetching sync.WaitGroup
		fetching.Go(func() { k.fetchFromJoiners(ctx) })
		k.keep(ctx)
		fetching.Wait()
	})
}

// own returns this node's sightings, with the id of its own ledgers.
func (k *SightingsKeeper) own() []sighting {
	if id := k.Store.DiskID(); id != [16]byte{} {
		k.Sightings.setLedger(k.Mesh.Self(), id)
	}
	return k.Sightings.list(time.Now())
}

// keep stores the sightings after each change of the members, and regularly.
func (k *SightingsKeeper) keep(ctx context.Context) {
	for {
		_, changed := k.Mesh.Members().All()
		isLast := ctx.Err() != nil
		if err := k.store(ctx); err != nil && ctx.Err() == nil {
			k.Log.Warn("storing the sightings of nodes failed", "err", err)
		}
		if isLast {
			return
		}
		_ = pause.For(ctx, sightingsPause) // the select returns too if ctx has ended
		select {
		case <-changed:
		case <-time.After(sightingsInterval):
		case <-ctx.Done():
		}
	}
}

// store combines the sightings on the disk and in memory, and keeps the result in both places.
func (k *SightingsKeeper) store(ctx context.Context) error {
	disk, err := k.Store.Durable(ctx, sightingsName)
	if err != nil {
		return err
	}
	text, err := disk.Get([]byte(sightingsName))
	if err != nil {
		return err
	}
	if text != nil {
		if err := k.merge(text); err != nil {
			k.Log.Warn("decoding the stored sightings of nodes failed, they are replaced", "err", err)
		}
	}
	if text, err = json.Marshal(k.own()); err != nil {
		return err
	}
	return disk.Write(nil, [][2][]byte{{[]byte(sightingsName), text}})
}

func (k *SightingsKeeper) merge(text []byte) error {
	var all []sighting
	if err := json.Unmarshal(text, &all); err != nil {
		return err
	}
	k.Sightings.merge(all)
	return nil
}

// fetchFromJoiners adds the sightings of each running member once, and again when it returns after an absence.
func (k *SightingsKeeper) fetchFromJoiners(ctx context.Context) {
	isFetched := map[string]bool{} // by disk
	for ctx.Err() == nil {
		_, changed := k.Mesh.Members().All()
		running := k.Sightings.running()
		k.dropOutdated(isFetched, running)
		var retry <-chan time.Time
		for disk, node := range running {
			isFetched[disk] = isFetched[disk] || node == k.Mesh.Self() || k.fetch(ctx, node)
			if !isFetched[disk] {
				retry = time.After(sightingsPause)
			}
		}
		k.forgetDrained()
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
		}
	}
}

// dropOutdated removes the absent members from isFetched. If one of them seems to have failed, it removes the holders
// too, because they may have seen a drain that this node has missed.
func (k *SightingsKeeper) dropOutdated(isFetched map[string]bool, running map[string]string) {
	var witnesses []string
	for disk := range isFetched {
		if running[disk] == "" && !k.Sightings.hasLeft(disk) {
			witnesses = holders(k.Mesh)
		}
	}
	maps.DeleteFunc(isFetched, func(disk string, _ bool) bool {
		return running[disk] == "" || slices.Contains(witnesses, running[disk])
	})
}

// forgetDrained removes the members from gossip's list that count as failed only because it has missed their drain.
func (k *SightingsKeeper) forgetDrained() {
	members, _ := k.Mesh.Members().All()
	for _, m := range members {
		if m.State == cluster.Failed && k.Sightings.hasLeft(string(m.Disk[:])) {
			_ = k.Forget(m.Name) // fails only if the node is closing
		}
	}
}

// fetch adds a node's sightings. It returns false if it should be tried again.
func (k *SightingsKeeper) fetch(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, sightingsTimeout)
	defer cancel()
	text, err := k.Mesh.Do(ctx, mesh.Request{Method: http.MethodGet, Node: node, Path: "/" + sightingsName})
	if err == nil {
		err = k.merge(text)
	}
	if err != nil {
		k.Log.Debug("fetching a node's sightings failed", "from", node, "err", err)
	}
	return err == nil || errors.Is(err, mesh.ErrNoPath)
}
