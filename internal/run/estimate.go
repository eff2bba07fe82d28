package run

import (
	"rookery/internal/config"
	"rookery/internal/cost/estimate"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// EstimateOptions returns what an estimate needs to know about nodes with a configuration. It sets no layouts.
func EstimateOptions(cfg *config.Config) estimate.Options {
	o := estimate.Options{
		Disks:    []int64{cfg.Cache.TotalDiskBytes()},
		HotBytes: divideMemory(cfg.Cache.MemoryBytes).hot, Copies: cfg.Cluster.Copies,
		FinishAbandoned: cfg.Cache.FinishAbandonedBytes, Prices: pricesOf(&cfg.Prices), Currency: cfg.Prices.Currency,
		PrefixDepth: cfg.Savings.PrefixDepth,
		Buckets:     map[string]*estimate.Bucket{object.Every: {Freshness: cfg.Cache.Freshness}},
	}
	for _, b := range cfg.Buckets {
		if hasQueue, mayStream := eventSourcesOf(cfg, &b); b.IsFollowed() && !hasQueue && !mayStream {
			b.Freshness, b.Rules = b.Freshness.Unfollowed(), b.Rules.Unfollowed()
		}
		o.Buckets[b.Name] = &estimate.Bucket{
			Freshness: b.Freshness, Rules: b.Rules, Lists: b.Lists, IsSparse: !b.FillChunks, IsFollowed: b.IsFollowed(),
		}
		o.HasReserves = o.HasReserves || len(b.Reserves) > 0
	}
	for _, b := range cfg.Buckets { // S3's logs have the names at S3
		if o.Buckets[b.S3.Bucket] == nil {
			o.Buckets[b.S3.Bucket] = o.Buckets[b.Name]
		}
	}
	return o
}

func pricesOf(p *config.Prices) savings.Prices {
	return savings.Prices{
		Get: p.GetPer1000, List: p.ListPer1000, KMS: p.KMSPer10000, Egress: p.EgressPerGB, Fetch: p.FetchPerGB,
		Serve: p.ServePerGB, Gateway: p.GatewayPerGB, Zone: p.CrossZonePerGB, Node: p.NodePerHour,
		Balancer: p.BalancerPerGB, CrossZoneReaders: p.CrossZoneReaders,
	}
}
