package estimate

import (
	"context"
	"io"
	"math"

	"rookery/internal/cost/estimate/logs"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// Gaps counts the requests that the logs describe only in part, or that the estimate leaves out.
type Gaps struct {
	NoRange int64 `json:"no_range"` // reads of a range whose position is not in the log
	NoSize  int64 `json:"no_size"`  // reads of an object whose size is not in their line
	// Writes remove their objects from the cache. They cost the same with and without it.
	Writes int64 `json:"writes"`
	// Others cost the same too, or nothing.
	Others   int64 `json:"others"`
	EdgeHits int64 `json:"edge_hits"` // answered by CloudFront's own cache
	// FromCloudFront are requests that CloudFront has sent to S3.
	FromCloudFront int64 `json:"from_cloudfront"`
	Variants       int64 `json:"variants"` // reads of pictures, streams and compressed files that nodes have made
	// FormerSizes are reads, about, that find an object with the size that it had before its last change.
	FormerSizes int64 `json:"former_sizes"`
	IdleDays    int64 `json:"idle_days"` // days without any request, between the first and the last one
}

// count counts what is special about a request of any kind.
func (g *Gaps) count(q *logs.Request) {
	if q.FromCloudFront {
		g.FromCloudFront++
	}
	if q.Variant != "" {
		g.Variants++
	}
}

// intake turns the requests of the logs into records.
type intake struct {
	options  *Options
	rates    savings.Rates
	spool    spool
	sample   *sample
	prefixes prefixes
	gaps     Gaps

	first, last int64 // the times of the requests
	readBytes   int64

	policies []policy
	indexes  map[*object.Freshness]uint16 // in policies
	// cursors has the end of the last guessed range of some objects.
	cursors [1 << 16]struct {
		key uint64
		end int64
	}
}

func newIntake(o *Options, s *sample) *intake {
	return &intake{
		options: o, rates: o.Prices.Rates(), spool: spool{records: make([]record, 0, o.run)}, sample: s,
		prefixes: prefixes{o.PrefixDepth, map[uint64]*prefix{}},
		first:    math.MaxInt64, indexes: map[*object.Freshness]uint16{},
	}
}

// read reads all logs.
func (in *intake) read(ctx context.Context, files logs.Files) (logs.Summary, error) {
	reader := logs.NewReader(in.add)
	for f, err := range files {
		var content io.ReadCloser
		if err == nil {
			content, err = f.Open()
		}
		if err == nil {
			err = reader.Read(ctx, f.Name, counted{content, in})
			content.Close()
		}
		if err != nil {
			return reader.Summary, err
		}
	}
	return reader.Summary, in.spool.finish()
}

// counted reports the progress of a reader.
type counted struct {
	from io.Reader
	in   *intake
}

// Read implements io.Reader.
func (c counted) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	c.in.readBytes += int64(n)
	c.in.options.Progress(c.in.readBytes, 0)
	return n, err
}

func (in *intake) add(q *logs.Request) error {
	r := record{
		time: q.Time.UnixMilli(), key: hashOf(q.Bucket, q.Key, q.Version+q.Variant),
		size: q.Size, sent: q.Sent, kind: q.Kind,
	}
	in.gaps.count(q)
	in.first, in.last = min(in.first, r.time), max(in.last, r.time)
	if q.EdgeHit {
		if in.gaps.EdgeHits++; in.options.BehindCDN {
			return nil
		}
	}
	cost := in.rates.Get
	switch q.Kind {
	case logs.Other:
		in.gaps.Others++
		return nil
	case logs.Write:
		in.gaps.Writes++
		r.key = hashOf(q.Bucket, q.Key, "")
		return in.spool.add(r)
	case logs.Get:
		in.locate(&r, q)
	case logs.List, logs.Metadata:
		cost = in.rates.List
	}
	r.prefix = in.prefixes.add(q.Bucket, q.Key, cost+float64(q.Sent)*in.rates.Egress)
	in.applyPolicy(&r, q)
	if !r.is(uncached) {
		in.sample.add(&r)
	}
	return in.spool.add(r)
}

// applyPolicy decides whether the answer may be cached, and for how long.
func (in *intake) applyPolicy(r *record, q *logs.Request) {
	b := in.options.Buckets[q.Bucket]
	if b == nil {
		b = in.options.Buckets[object.Every]
	}
	f := b.Rules.For(q.Key, &b.Freshness)
	index, ok := in.indexes[f]
	if !ok {
		index = uint16(len(in.policies))
		in.indexes[f], in.policies = index, append(in.policies, policyOf(f, b))
	}
	r.policy = index
	isUncached := f.Unstored || f.MaxSize > 0 && max(r.size, r.to) > f.MaxSize
	switch r.kind {
	case logs.List:
		isUncached = b.Lists == 0
	case logs.Metadata:
		isUncached = true
	case logs.NotFound:
		isUncached = in.policies[index].notFound == 0
	}
	if isUncached {
		r.flags |= uncached
	}
	if q.Format == logs.CloudFront {
		r.flags |= looseSize
	}
	if q.Version != "" && q.Version != "null" {
		r.flags |= versioned
	}
	if !isUncached && in.isStrong(r) {
		r.flags |= strong
	}
}

// isStrong reports whether a record is a read of an object without a TTL.
func (in *intake) isStrong(r *record) bool {
	isOfObject := r.kind == logs.Get || r.kind == logs.Head
	return isOfObject && in.policies[r.policy].ttl(r) == 0
}

// locate sets the bytes that the nodes need for a Get.
func (in *intake) locate(r *record, q *logs.Request) {
	if r.size == logs.Unknown {
		in.gaps.NoSize++
	}
	if r.size != logs.Unknown && r.sent > r.size { // a line that contradicts itself
		r.size = r.sent
	}
	r.to = r.sent
	switch {
	case !q.Partial && r.size == logs.Unknown:
		r.size, r.flags = r.sent, r.flags|looseSize
	case !q.Partial && r.size-r.sent <= in.options.FinishAbandoned:
		r.to = r.size
	case !q.Partial:
		r.to = object.ChunkEnd(r.sent, r.size)
	case r.sent == r.size: // as for bytes=0-
	case q.Range.Kind == object.FromTo:
		r.from, r.flags = min(q.Range.First, maxOffset), r.flags|partial
		r.to += r.from
	case q.Range.Kind == object.Suffix && r.size != logs.Unknown:
		r.from, r.flags = max(0, r.size-q.Range.Last), r.flags|partial
		r.to += r.from
	default:
		in.guess(r)
	}
}

// maxOffset is beyond the end of any object.
const maxOffset = 1 << 46

// guess chooses a position for a range. A long one is the next part of a download, and a short one is anywhere in
// the object. So ranges are hits only once much of their object is cached.
func (in *intake) guess(r *record) {
	in.gaps.NoRange++
	r.flags |= partial | guessed
	switch cursor := &in.cursors[r.key>>48]; {
	case r.size == logs.Unknown:
	case r.sent < object.ChunkBytes:
		r.from = int64(mixed(uint64(in.gaps.NoRange)) % uint64(r.size-r.sent+1))
	default:
		if cursor.key == r.key && cursor.end < r.size {
			r.from = min(cursor.end, r.size-r.sent)
		}
		cursor.key, cursor.end = r.key, r.from+r.sent
	}
	r.to = r.from + r.sent
}
