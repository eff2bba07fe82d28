package run

import (
	"context"

	"rookery/internal/config"
	"rookery/internal/purge/events"
	"rookery/store"
)

// openFeed returns the node's feed of events, and starts it if a bucket has events.
func openFeed(ctx context.Context, e env, purges *purges, disk *store.Store) *events.Feed {
	feed := events.New(events.Options{
		State: purges.state, Complete: purges.council.AwaitComplete, Log: e.log, Metrics: e.metrics,
		Disk: func(ctx context.Context) (events.Disk, error) { return disk.Durable(ctx, "events") },
	})
	if useFeed(ctx, feed, e.cfg); !e.cfg.HasEvents() {
		feed.EraseFormer(ctx)
	}
	e.life.onClose("events", withoutError(feed.Stop))
	return feed
}

func feedFollower(feed *events.Feed) follower {
	return func(cfg *config.Config) { useFeed(context.Background(), feed, cfg) }
}

// useFeed starts or stops the feed for a configuration.
func useFeed(ctx context.Context, feed *events.Feed, cfg *config.Config) {
	if cfg.HasEvents() {
		feed.Show(feedBuckets(cfg))
		feed.Start(ctx, events.Limits{Keep: cfg.Events.Keep, DiskBytes: cfg.JournalBytes()})
	} else {
		feed.Erase(ctx)
	}
}

// feedBuckets returns the buckets for the feed. The names that the bucket "*" hides have no events.
func feedBuckets(cfg *config.Config) events.Buckets {
	all, places := events.Buckets{}, cfg.StoreViews()
	for _, name := range cfg.Views().Hidden() {
		all[name] = events.Bucket{}
	}
	for i := range cfg.Buckets {
		b := &cfg.Buckets[i]
		if all[b.Name] = (events.Bucket{}); b.Events {
			all[b.Name] = events.Bucket{
				Origin: b.OriginID(), IsAmbiguous: places.IsAmbiguous(b.Name),
				IsPublic: b.AnonymousLists && (!b.Auth.Enabled || b.Auth.Public),
			}
		}
	}
	return all
}
