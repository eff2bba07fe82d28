package estimate

import (
	"fmt"
	"math"
	"slices"
	"time"

	"rookery/internal/cost/estimate/logs"
)

// caveats are the notes of a report.
type caveats []string

func (c *caveats) add(applies bool, format string, args ...any) {
	if applies {
		*c = append(*c, fmt.Sprintf(format, args...))
	}
}

// caveatsOfLogs says what the logs lack.
func caveatsOfLogs(r *Report, o *Options) (all caveats) {
	all.add(r.Input.Unreadable > 0, "Unreadable lines: %d of %d. Their requests are missing in all figures.",
		r.Input.Unreadable, r.Input.Lines)
	all.add(r.Input.RepeatedFiles > 0,
		"Files that begin with the same request as an earlier one: %d. "+
			"If they are copies, remove them: their requests count twice, and look like hits.", r.Input.RepeatedFiles)
	covered := r.To.Sub(r.From)
	all.add(covered < 7*24*time.Hour,
		"The logs cover only %v, and a month is projected from that. "+
			"The caches start empty, so a week of logs usually shows more hits.", covered)
	all.add(r.Gaps.IdleDays > 0,
		"Days without any request: %d of %.0f. They lower the average month. "+
			"Check that no logs are missing, and that no line has a wrong date.",
		r.Gaps.IdleDays, math.Ceil(covered.Hours()/24))
	all.add(r.Gaps.NoRange > 0,
		"The logs lack ranges: %d reads were for a part of an object, and their lines do not say which. "+
			"Parts of 1 MiB or more are taken to follow each other, and smaller ones to be anywhere in the object. "+
			"The real hit ratio may be far from this estimate.", r.Gaps.NoRange)
	all.add(r.Gaps.NoSize > 0, "The logs lack sizes: the lines of %d reads do not say how large the object is. "+
		"The size of an earlier line is used, or else the end of the furthest read so far.", r.Gaps.NoSize)
	requests := r.Input.Requests
	all.add(r.Gaps.NoSize > 0 && requests[logs.CloudTrail] > 0,
		"CloudTrail has no ranges, so reads of different parts of an object look like repeated ones. "+
			"If clients read parts, as from Parquet files, the real hit ratio may be far lower: use S3's access logs.")
	formats := 0
	for _, n := range requests {
		formats += int(min(n, 1))
	}
	all.add(formats > 1, "The logs have %d formats. A request that is in two of them counts twice, "+
		"and looks like a hit.", formats)
	all.add(r.Gaps.EdgeHits == 0 && o.BehindCDN && requests[logs.CloudFront] > 0,
		"No line is a hit of CloudFront, so --behind-cdn changes nothing. It needs the field x-edge-result-type.")
	all.add(r.Gaps.EdgeHits > 0 && !o.BehindCDN,
		"CloudFront answered %d of the %d requests from its own cache. "+
			"The estimate treats all as requests to S3, as if there were no CloudFront. "+
			"For a cache between CloudFront and S3, use --behind-cdn.",
		r.Gaps.EdgeHits, requests[logs.CloudFront])
	all.add(r.Gaps.EdgeHits > 0 && o.BehindCDN,
		"The %d requests that CloudFront answered from its own cache are left out.", r.Gaps.EdgeHits)
	all.add(r.Gaps.FromCloudFront > 0,
		"CloudFront sent %d of the requests. AWS charges nothing for bytes from S3 or from nodes in AWS to "+
			"CloudFront, so use the preset same_region for them.", r.Gaps.FromCloudFront)
	all.add(r.Gaps.Variants > 0,
		"Reads of variants, such as resized images: %d. Each variant counts as an object of its own at S3. "+
			"Real nodes fetch its source instead, once for all its variants.", r.Gaps.Variants)
	all.add(r.Gaps.FormerSizes > 0,
		"About %d reads found an object with a size that it had before. Each counts as a miss. If they are variants, "+
			"which the log of Rookery 0.3.0 does not mark, the real hit ratio is higher.",
		r.Gaps.FormerSizes)
	return all
}

// caveatsOfModel says what the simulation assumes.
func caveatsOfModel(r *Report, o *Options) (all caveats) {
	best := &r.Scenarios[r.Recommendation.Scenario]
	all.add(best.Revalidations > best.Total.S3Requests/10,
		"%.0f %% of the nodes' requests to S3 only revalidate a cached object. "+
			"Logs have no Cache-Control, so the TTLs are those of the configuration. "+
			"If objects may be cached for longer, try --ttl.",
		min(100, 100*float64(best.Revalidations)/float64(best.Total.S3Requests)))
	all.add(slices.ContainsFunc(r.Scenarios, func(s Scenario) bool { return s.Overloaded }),
		"In their busiest minute, clients send %.0f requests a second and read %.1f Gbit/s. A node counts as "+
			"overloaded above %g requests a second or %g Gbit/s (--node-requests, --node-gbit).",
		r.Peak.Requests, r.Peak.Gbit, o.NodeLoad.Requests, o.NodeLoad.Gbit)
	all.add(r.Gaps.Writes+r.Gaps.Others > 0,
		"Writes (%d) and other requests (%d), such as refused and failed ones, "+
			"cost the same with and without a cache, and are in no amount. "+
			"A write removes its object from the cache.", r.Gaps.Writes, r.Gaps.Others)
	all.add(r.Sample > 1, "The logs are large, so the caches were simulated with a sample of at least 1 in %d chunks. "+
		"What S3 alone costs is exact. The hits of a prefix with few objects are rough.", r.Sample)
	all.add(o.HasReserves, "The estimate leaves reserves out: it evicts their objects like all others.")
	all.add(o.Prices.Node == 0,
		"Nodes have no price. Give one with --node-price, and that of their disks with --disk-price.")
	return all
}
