package s3event

import (
	"encoding/json"
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// Source is one way in which notifications arrive. It detects their duplicates. Safe for concurrent use.
type Source struct {
	seen                                   seen
	purged, duplicates, ignored, malformed *metrics.Counter
}

// NewSource returns a Source. All sources of a set share their counters. set may be nil.
func NewSource(set *metrics.Set) *Source {
	if set == nil {
		set = metrics.NewSet()
	}
	outcome := func(name string) *metrics.Counter {
		return set.GetOrCreateCounter(fmt.Sprintf("rookery_s3_events_total{outcome=%q}", name))
	}
	return &Source{
		purged: outcome("purged"), duplicates: outcome("duplicate"),
		ignored: outcome("ignored"), malformed: outcome("malformed"),
	}
}

// Batch has the purges for the records of some messages, and the number of records by outcome. Only one goroutine may
// use it.
type Batch struct {
	Scopes                      []purge.Scope
	Purged, Duplicates, Ignored int

	source  *Source
	views   object.Views
	marks   []eventMark // of the events behind the scopes
	here    map[eventMark]bool
	covered map[purge.Scope]bool
}

// NewBatch returns an empty batch for the configured buckets.
func (s *Source) NewBatch(views object.Views) *Batch {
	return &Batch{source: s, views: views, here: map[eventMark]bool{}, covered: map[purge.Scope]bool{}}
}

// Add classifies the records of a message. It returns the error of the first one that cannot be parsed, which does
// not stop the others.
//
// A duplicate is a record whose purge is already stored. The sequencer does not matter: events may arrive out of
// order, and senders count different things in it (MinIO puts the object's time there).
func (b *Batch) Add(records []json.RawMessage) (first error) {
	for i, raw := range records {
		e, err := parseEvent(raw)
		shown := b.views.Shown(e.bucket, e.name)
		switch {
		case err != nil:
			b.source.malformed.Inc()
			if first == nil {
				first = fmt.Errorf("record %d: %w", i, err)
			}
		case !e.changes || len(shown) == 0:
			b.Ignored++
		case e.exact && (b.here[e.mark] || b.source.seen.has(e.mark)):
			b.Duplicates++
		default:
			b.Purged++
			b.add(e, shown)
		}
	}
	return first
}

// add puts an event's object into the batch, under its names in all buckets that show it.
func (b *Batch) add(e event, shown []object.Key) {
	if e.exact {
		b.here[e.mark] = true
		b.marks = append(b.marks, e.mark)
	}
	for _, key := range shown {
		s := purge.Scope{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}
		if !b.covered[s] {
			b.covered[s] = true
			b.Scopes = append(b.Scopes, s)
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
