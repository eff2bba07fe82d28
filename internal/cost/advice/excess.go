package advice

import (
	"cmp"
	"fmt"
	"strings"

	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// leastExcess is the excess in bytes up to which there is no advice.
const leastExcess = 1 << 20

// excess returns the advice for a bucket that costs more than S3 alone, because its nodes fetch more bytes than they
// send. isLarge is false for other buckets. Prewarming does not count, because its readers may come later.
func (in *Input) excess(b *bucket, s *Settings) (p Piece, isLarge bool) {
	rates, bill := in.Prices.Rates(), in.Prices.Bill(&b.total)
	costOfExcess := func(c *savings.Counts) float64 { return (fetchedBytes(c) - float64(c.ReadBytes())) * rates.Fetch }
	cost := costOfExcess(&b.total)
	loss := bill.Paid - rates.Cost(object.CausePrewarm, b.total.Caused(object.CausePrewarm)) - bill.S3Alone
	if cost <= leastExcess*rates.Fetch || loss <= 0 || cost < loss/2 || cost < largeShare*b.cost(&rates) {
		return p, false
	}
	caused := b.total.Caused(object.CauseUncached)
	p = Piece{
		Bucket: b.name, Cause: savings.Causes[object.CauseUncached].Name, Requests: caused.Requests,
		Cost: cost, Saving: cost, SavingPerMonth: in.perMonth(cost),
		Folders: largestFolders(b.byFolder, costOfExcess, folderShare*cost),
		GivesUp: "Reads of the other bytes, and repeated ones directly at S3, then cost further requests.",
	}
	explanation := "No client has read the excess so far"
	if s.HasVariants {
		explanation = "Variants can explain that, because they are made from larger originals, " +
			"which S3 alone would have sent"
	}
	var remedies string
	p.Setting, remedies = s.lessFetching()
	p.Text = fmt.Sprintf("The nodes have fetched %.1f MiB from %s and sent %.1f MiB, so the cluster costs more than "+
		"S3 alone. The excess costs %s. %s. %s.",
		fetchedBytes(&b.total)/(1<<20), b.name, float64(b.total.ReadBytes())/(1<<20), in.amount(cost), explanation,
		remedies)
	return p, true
}

func fetchedBytes(c *savings.Counts) float64 {
	return float64(c[savings.S3Bytes]) - float64(c.Caused(object.CausePrewarm).Bytes)
}

// lessFetching returns a sentence with the settings that would fetch fewer unread bytes, and the first one's key.
func (s *Settings) lessFetching() (setting, action string) {
	var all []string
	for _, one := range []struct {
		isOn        bool
		key, action string
	}{
		{s.FinishesFetches, "cache.finish_abandoned", "cache.finish_abandoned: 0 and restart, if downloads end early"},
		{s.FillsChunks, "cache.fill_chunks", "buckets[].cache.fill_chunks: false if clients read scattered ranges"},
		{s.Prefetches, "cache.prefetch", "buckets[].cache.prefetch: false if prefetched objects stay unread"},
	} {
		if one.isOn {
			setting, all = cmp.Or(setting, one.key), append(all, one.action)
		}
	}
	const blocks = "Nodes fetch at least 64 KiB, so smaller ranges that are read once are cheaper directly at S3"
	if all == nil {
		return "", blocks
	}
	return setting, "To save a part of it, set " + strings.Join(all, ", or ") + ". " + blocks
}
