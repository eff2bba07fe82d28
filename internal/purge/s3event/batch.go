package s3event

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// Source is one way in which notifications arrive. It detects their duplicates. Safe for concurrent use.
type Source struct {
	seen                                   seen
	unknown                                unknownBuckets
	purged, duplicates, ignored, malformed *metrics.Counter
}

// NewSource returns a Source. All sources of a set share their counters. set and log may be nil.
func NewSource(set *metrics.Set, log *slog.Logger) *Source {
	if set == nil {
		set = metrics.NewSet()
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	outcome := func(name string) *metrics.Counter {
		return set.GetOrCreateCounter(fmt.Sprintf("rookery_s3_events_total{outcome=%q}", name))
	}
	return &Source{
		unknown: unknownBuckets{log: log, logged: map[string]time.Time{}},
		purged:  outcome("purged"), duplicates: outcome("duplicate"),
		ignored: outcome("ignored"), malformed: outcome("malformed"),
	}
}

// Purge is the purge of one object, and its reason.
type Purge struct {
	Key     object.Key
	Details purge.Details
	// Relation says whether the notification is about this bucket's store. Only then do streams get the name.
	Relation object.Relation
	// isDone says that the change was a write through the cluster, whose own purge this node has applied.
	isDone bool
}

// Buckets are the configured buckets.
type Buckets struct {
	Views  object.Views
	Places object.StoreViews
	// IsForeign reports whether the sender may not purge a bucket. If it is nil, the sender may purge all.
	IsForeign func(bucket string) bool
	// HasPurged is written.Log.HasPurged. If it is nil, Commit also purges for the events of the cluster's own writes.
	HasPurged func(request string, key object.Key) bool
}

// Orders returns the fewest orders that hold the purges, with new ids.
func Orders(purges []Purge) (orders []purge.Order) {
	for some := range slices.Chunk(purges, purge.MaxScopes) {
		var o purge.Order
		id := purge.NotificationID
		for _, p := range some {
			if p.Relation != object.Own {
				id = purge.WithholdingID
				p.Details = purge.Details{Cause: purge.Quiet, Resets: p.Relation == object.Uncertain}
			}
			o.Scopes = append(o.Scopes, purge.Scope{Kind: purge.Object, Bucket: p.Key.Bucket, Name: p.Key.Name})
			o.Details = append(o.Details, p.Details)
		}
		o.ID = id + rand.Text()
		orders = append(orders, o)
	}
	return orders
}

// Batch has the purges for the records of some messages, and the number of records by outcome. Only one goroutine may
// use it.
type Batch struct {
	Purges                      []Purge
	Purged, Duplicates, Ignored int
	// HasPlainKeys says that the sender does not encode keys, although its records have S3's form. Set it before Add.
	HasPlainKeys bool

	source  *Source
	buckets Buckets
	store   string      // that has sent the messages; "" if unknown
	marks   []eventMark // of the events behind the purges
	here    map[eventMark]bool
	covered map[Purge]bool
}

// NewBatch returns an empty batch for the messages of the store at an endpoint: a URL, "aws", or "" if it is unknown.
func (s *Source) NewBatch(buckets Buckets, endpoint string) *Batch {
	b := &Batch{source: s, buckets: buckets, here: map[eventMark]bool{}, covered: map[Purge]bool{}}
	if endpoint != "" {
		b.store = buckets.Places.Sender(endpoint)
	}
	return b
}

// Add classifies the records of a message. It returns the error of the first one that cannot be parsed, which does
// not stop the others.
//
// A duplicate is a record whose purges are already stored, for each bucket that it is for. The sequencer does not
// matter: events may arrive out of order, and senders count different things in it (MinIO puts the object's time
// there).
func (b *Batch) Add(records []json.RawMessage) (first error) {
	for i, raw := range records {
		e, err := parseEvent(raw, b.HasPlainKeys)
		var purges []Purge
		for _, bucket := range e.buckets {
			purges = append(purges, b.purgesOf(&e, bucket)...)
		}
		isIgnored := len(purges) == 0
		purges = slices.DeleteFunc(purges, func(p Purge) bool { return b.isDuplicate(&e, p.Key.Bucket) })
		switch {
		case err != nil:
			b.source.malformed.Inc()
			if first == nil {
				first = fmt.Errorf("record %d: %w", i, err)
			}
		case isIgnored:
			b.Ignored++
			if len(e.buckets) > 0 && !slices.ContainsFunc(e.buckets, b.buckets.Views.ShowsPartOf) {
				b.source.unknown.report(e.buckets[0])
			}
		case len(purges) == 0:
			b.Duplicates++
		default:
			b.Purged++
			b.add(&e, purges)
		}
	}
	return first
}

// purgesOf returns a purge for each reading of the key, in each bucket that may show it. Only the most likely reading
// gives clients an event: the other objects probably do not exist.
func (b *Batch) purgesOf(e *event, bucket string) (all []Purge) {
	details := e.details
	for _, name := range e.names {
		notice := object.Notice{Store: b.store, Bucket: bucket, Key: name}
		for _, key := range b.buckets.Views.Shown(bucket, name) {
			if b.buckets.IsForeign != nil && b.buckets.IsForeign(key.Bucket) {
				continue
			}
			p := Purge{Key: key, Details: details}
			p.Relation, p.Details.Origin = b.buckets.Places.Relate(notice, key.Bucket)
			p.isDone = e.request != "" && b.buckets.HasPurged != nil && b.buckets.HasPurged(e.request, key)
			all = append(all, p)
		}
		details = purge.Details{Cause: purge.Quiet}
	}
	return all
}

// isDuplicate reports whether an event was received for a bucket before. A sender may be limited to some buckets, so
// its delivery says nothing about the others.
func (b *Batch) isDuplicate(e *event, bucket string) bool {
	mark := e.mark.in(bucket)
	return e.exact && (b.here[mark] || b.source.seen.has(mark))
}

func (b *Batch) add(e *event, purges []Purge) {
	for _, p := range purges {
		if mark := e.mark.in(p.Key.Bucket); e.exact && !b.here[mark] {
			b.here[mark] = true
			b.marks = append(b.marks, mark)
		}
		if !b.covered[p] {
			b.covered[p] = true
			b.Purges = append(b.Purges, p)
		}
	}
}

// Stored counts the records and marks them as seen. Call it only when the purges can no longer be lost.
func (b *Batch) Stored() {
	b.source.seen.add(b.marks)
	b.source.purged.Add(b.Purged)
	b.source.duplicates.Add(b.Duplicates)
	b.source.ignored.Add(b.Ignored)
}
