package demo

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"rookery/internal/cli/s3demo"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
	"rookery/internal/run"
)

// monthDays is the length of the synthetic month, so it covers the calendar month on any day.
const monthDays = 31

// monthPrices are the prices of the synthetic month: those of S3 in the nodes' region, a small machine, and a Network
// Load Balancer.
const monthPrices = "prices: {node_per_hour: 0.17, balancer_per_gb: 0.006}\n"

// expiredShare is the part of the reads from disks that finds an expired object.
const expiredShare = 0.04

// workload is the synthetic traffic of one prefix.
type workload struct {
	scope    savings.Account
	perSec   float64 // reads of the whole cluster, on average
	bytes    float64 // of a read
	hitRatio float64
	inMemory float64 // the part of the hits that comes from memory
}

// shop is the traffic of an imaginary web shop. Its small objects pay for the balancer, and its videos do not.
var shop = []workload{
	{savings.Account{Bucket: "shop", Prefix: "thumbnails/"}, 4200, 9 << 10, 0.985, 0.80},
	{savings.Account{Bucket: "shop", Prefix: "products/"}, 380, 60 << 10, 0.95, 0.45},
	{savings.Account{Bucket: "shop", Prefix: "assets/"}, 1500, 16 << 10, 0.998, 0.97},
	{savings.Account{Bucket: "shop", Prefix: "films/"}, 10, 1 << 20, 0.86, 0.10},
	{savings.Account{Bucket: "private", Prefix: "users/"}, 260, 12 << 10, 0.62, 0.25},
}

// replayMonth puts the synthetic month into the ledgers of the nodes.
func replayMonth(ctx context.Context, nodes []*run.Node) error {
	hours := syntheticMonth(time.Now(), len(nodes))
	for i, n := range nodes {
		if err := n.ReplaySynthetic(ctx, hours, byClient(hours)); err != nil {
			return fmt.Errorf("replay the synthetic month on node %s: %w", nodeName(i), err)
		}
	}
	return nil
}

// syntheticMonth returns what each of some nodes has counted in the monthDays until now. There are more reads in the
// evening and on weekends, and the cache begins cold. An hour's random part depends only on its time.
func syntheticMonth(now time.Time, nodes int) []savings.PastHour {
	first := now.UTC().Truncate(time.Hour).AddDate(0, 0, -monthDays)
	var hours []savings.PastHour
	for at := first; at.Before(now); at = at.Add(time.Hour) {
		random := rand.New(rand.NewPCG(uint64(at.Unix()), 0))
		seconds := min(time.Hour, now.Sub(at)).Seconds()
		load := 1 + 0.5*math.Cos(float64(at.Hour()-19)*math.Pi/12)
		if day := at.Weekday(); day == time.Saturday || day == time.Sunday {
			load *= 1.2
		}
		warmth := 1 - 0.7*math.Exp(-at.Sub(first).Hours()/12)
		counts := map[savings.Account]savings.Counts{{}: {
			savings.NodeSeconds: uint64(seconds), savings.CauseSeconds: uint64(seconds),
		}}
		for _, w := range shop {
			reads := w.perSec * seconds * load * (0.92 + 0.16*random.Float64()) / float64(nodes)
			misses := (1 - w.hitRatio*warmth) * (0.8 + 0.4*random.Float64())
			counts[w.scope] = w.counts(reads, misses, nodes)
		}
		hours = append(hours, savings.PastHour{Start: at, Counts: counts})
	}
	return hours
}

// byClient returns the same reads for the ledger of clients. The shop's visitors are anonymous, and two users share the
// private bucket.
func byClient(hours []savings.PastHour) (all []savings.PastHour) {
	for _, hour := range hours {
		var visitors, first, second savings.Counts
		for account, counts := range hour.Counts {
			switch account.Bucket {
			case "shop":
				visitors.Add(&counts)
			case "private":
				first.Add(&counts)
			}
		}
		for figure := range first {
			second[figure] = first[figure] / 3
			first[figure] -= second[figure]
		}
		all = append(all, savings.PastHour{Start: hour.Start, Counts: map[savings.Account]savings.Counts{
			{Bucket: "shop"}: visitors,
			{Bucket: "private", Prefix: s3demo.Subject}: first,
			{Bucket: "private", Prefix: secondUser}:     second,
		}})
	}
	return all
}

// counts divides a node's reads among the sources. missRatio is the part that S3 answers.
func (w *workload) counts(reads, missRatio float64, nodes int) savings.Counts {
	hits := reads * (1 - missRatio)
	onDisks := hits * (1 - w.inMemory)
	hot, disk, origin := uint64(hits*w.inMemory), uint64(onDisks/float64(nodes)), uint64(reads*missRatio)
	peer, size := disk*uint64(nodes-1), uint64(w.bytes)
	confirmed := uint64(onDisks * expiredShare)
	counts := savings.Counts{
		savings.HotRequests: hot, savings.DiskRequests: disk,
		savings.PeerRequests: peer, savings.OriginRequests: origin,
		savings.HotBytes: hot * size, savings.DiskBytes: disk * size,
		savings.PeerBytes: peer * size, savings.OriginBytes: origin * size,
		savings.S3Gets: origin + confirmed, savings.S3Bytes: origin * size, savings.ConfirmedRequests: confirmed,
	}
	counts.AddCaused(object.CauseUncached, savings.Caused{Requests: origin, Bytes: origin * size})
	counts.AddCaused(object.CauseExpired, savings.Caused{Requests: confirmed, Avoidable: 0.9 * float64(confirmed)})
	return counts
}
