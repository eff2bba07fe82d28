package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"rookery/internal/cost/forecast"
	"rookery/internal/lib/disksize"
	"rookery/internal/object"
	"rookery/internal/run/passedlists"
	"rookery/node"
	"rookery/store"
)

// openStore opens the disk. The store evicts what purges cover, and reports its reads to the forecast.
func openStore(ctx context.Context, e env, purges *purges, f *forecast.Forecast) (*store.Store, error) {
	if err := checkOpenFiles(e.cfg, OpenFiles()); err != nil {
		return nil, err
	}
	share, disks := divideMemory(e.cfg.Cache.MemoryBytes), disksOf(e.cfg)
	o := store.Options{
		Dir: disks.Dir, Capacity: disks.Capacity, Disks: disks.Disks,
		IndexMemory: share.index, LocationMemory: share.locations, HotBytes: share.hot,
		HotObjectBytes: e.cfg.Cache.MemoryObjectBytes, Background: true,
		IndexFiles: disksize.LeastIndexFiles + moreIndexFiles(e.cfg, OpenFiles()),
		Dead:       purges.isPurged, OnRead: f.Read, Log: e.log, Metrics: e.metrics, Stop: ctx.Done(),
	}
	if adjust := e.options.AdjustStore; adjust != nil {
		adjust(&o)
	}
	s, err := store.Open(o)
	if _, isOfFile := errors.AsType[*fs.PathError](err); isOfFile {
		return nil, fmt.Errorf("open store: %w. To do: %s", err, dataDirCure)
	}
	if err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	e.life.add(closer{what: "store", close: func(context.Context) error { return s.Close() }, isExclusive: true})
	return s, nil
}

// cacheWatchers are the parts to which the cache reports, and which say what it may leave out.
type cacheWatchers struct {
	unseen      *unseenWriters
	prefetching *prefetching
	passed      *passedlists.Buckets
}

// openCache opens the part that reads objects from the disk, other nodes and the origins in use.
func openCache(
	e env, live *current, disk *store.Store, purges *purges, others otherNodes, watch cacheWatchers,
) (*node.Node, error) {
	share := divideMemory(e.cfg.Cache.MemoryBytes)
	o := node.Options{
		Name: e.cfg.Node.Name, Zone: e.cfg.Node.Zone, Store: disk,
		Ring: others.ring, AllZones: others.allZones,
		OwnsNothing: e.cfg.Cluster.Weight == 0, Outsiders: others.outsiders,
		Purges: purges.state, Purge: purges.purgeReplaced,
		Buckets:     live.get().nodeBuckets(purges.follower, watch.passed),
		Changed:     watch.unseen.changed,
		FlightBytes: share.flights, FinishBytes: e.cfg.Cache.FinishAbandonedBytes, DocumentBytes: share.lists,
		MaxWaiting: maxWaitingReads(e.cfg.Server.MaxConcurrentRequests), Log: e.log, Metrics: e.metrics,
	}
	if others.objects != nil {
		o.Peers, o.Announcer, o.ListOwners = others.objects, others.lists, fastListOwners{others.lists, others.sick}
		o.LacksS3, o.OffersS3 = others.sick.LacksS3, others.sick.OffersS3
	}
	o.Announcer = ownLists{watch.prefetching, o.Announcer}
	if e.cfg.Cluster.Spread == "auto" {
		o.SharedSize = live.sharedSize
	}
	cache, err := node.New(o)
	if err != nil {
		return nil, err
	}
	e.life.onClose("node", func(context.Context) error { return cache.Close() })
	return cache, nil
}

// listAtS3 returns a page of a list as S3 sends it, even if lists are cached, because objects may be new. The list
// renews no objects.
func listAtS3(ctx context.Context, cache *node.Node, q object.Query) (string, error) {
	a, err := cache.OwnQuery(ctx, q, &object.CacheControl{
		NoCache: true, NoStore: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit,
	})
	if err != nil {
		return "", err
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	return string(text), err
}
