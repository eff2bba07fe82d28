// Package events sends the events of a bucket to clients that may list it: as Server-Sent Events, over a WebSocket, or
// in MinIO's form. Other handlers get the same authorised and limited streams from Streams.Open.
//
// Only net/http sends streams (RespondStream), so the front engine hands over requests with one of
// Route.StreamParameters. HTTP/1 connections are hijacked, which frees net/http's buffers. Gateway.EndStreams ends all
// streams, because http.Server.Shutdown ignores hijacked connections and would wait for the others.
//
// A running stream does not count as a request under way, and has no time limit. The audit log records its beginning,
// and the access log its end.
//
// serve.ListRight repeats a stream's authorisation after events are read and before they are sent, so that the old
// rules never authorise an event from after a reload. At most 32 checks run at once, and any failure ends the stream.
//
// A stream with a signature in its header lasts until the access key or its permission is removed. Otherwise MinIO's
// clients, which cannot resume, would lose events every 15 minutes.
//
// For streams of the bucket "*", a notification is ambiguous if any configured bucket lies only at other origins,
// whatever its name. Buckets that share a cache.identity and a prefix count as one origin.
package events

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/purge/events"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// Options are the parts of Streams.
type Options struct {
	// Feed is nil if the policy is used without a node. Open then returns ErrUnavailable.
	Feed *events.Feed
	// HasEvents and MaxStreams return the present configuration.
	HasEvents  func(bucket string) bool
	MaxStreams func() int
	Metrics    *metrics.Set

	// KeepAlive is the time between cursors, and Recheck that between checks of a right. 0: 10 s and a minute.
	KeepAlive, Recheck time.Duration
}

// Streams are all streams of events of a node. They outlast reloads, and are safe for concurrent use.
type Streams struct {
	o          Options
	open       atomic.Int64
	rechecking chan struct{} // has an element for each check under way
	register   sync.Once
	sent       *metrics.Counter
}

// maxRechecks spares a policy server when a reload has all streams checked at once.
const maxRechecks = 32

// New returns Streams, which need no closing. They have no metrics until a bucket uses them.
func New(o Options) *Streams {
	o.KeepAlive = cmp.Or(o.KeepAlive, 10*time.Second)
	o.Recheck = cmp.Or(o.Recheck, time.Minute)
	return &Streams{o: o, rechecking: make(chan struct{}, maxRechecks)}
}

func (s *Streams) addMetrics() {
	s.register.Do(func() {
		s.o.Metrics.NewGauge("rookery_event_streams", func() float64 { return float64(s.open.Load()) })
		s.sent = s.o.Metrics.NewCounter("rookery_events_sent_total")
		s.ended(endClient)
	})
}

// The reasons for which streams end, in the metrics.
const (
	endClient  = "client" // it has left or stalled
	endRefused = "refused"
	endNode    = "node"
)

func (s *Streams) ended(reason string) *metrics.Counter {
	return s.o.Metrics.GetOrCreateCounter(fmt.Sprintf("rookery_event_streams_ended_total{reason=%q}", reason))
}

// The errors of streams, besides the refusals of the bucket's rules and the errors of a context.
var (
	ErrTooMany = &s3api.Error{
		Status: 503, Code: "SlowDown", RetryAfter: 5, Message: "The node has too many streams of events.",
	}
	// ErrUnavailable says that the client can resume on another node, or later.
	ErrUnavailable = &s3api.Error{
		Status: 503, Code: "ServiceUnavailable", RetryAfter: s3api.RetrySeconds,
		Message: "The node cannot send events now. Please try again.",
	}
	ErrExpired  = &s3api.Error{Status: 403, Code: "ExpiredToken", Message: "The provided token has expired."}
	ErrNoEvents = &s3api.Error{Status: 501, Code: "NotImplemented", Message: "The bucket has no events."}
)

// Reserve takes the slot of one stream, or returns ErrTooMany. Open does that itself; Reserve is for connections that
// may have no subscription. The caller must call release once.
func (s *Streams) Reserve() (release func(), err error) {
	s.addMetrics()
	release = func() { s.open.Add(-1) }
	if s.open.Add(1) > int64(s.o.MaxStreams()) {
		release()
		s.o.Metrics.GetOrCreateCounter(`rookery_limits_hit_total{limit="event_streams"}`).Inc()
		return nil, ErrTooMany
	}
	return release, nil
}

// Open subscribes to the events of the right's bucket and prefix whose keys end with suffix, after a cursor or, if that
// is empty, from now on. The subscription owns the right. ctx applies only to the call.
func (s *Streams) Open(
	ctx context.Context, right *serve.ListRight, suffix string, after events.Cursor,
) (*Subscription, error) {
	if !s.o.HasEvents(right.Bucket) {
		return nil, ErrNoEvents
	}
	if s.o.Feed == nil {
		return nil, ErrUnavailable
	}
	release, err := s.Reserve()
	if err != nil {
		return nil, err
	}
	reader, err := s.o.Feed.Open(ctx, events.Filter{Bucket: right.Bucket, Prefix: right.Prefix, Suffix: suffix}, after)
	if err != nil {
		release()
		return nil, errorOfFeed(ctx, err)
	}
	now := time.Now()
	return &Subscription{
		streams: s, right: right, reader: reader, release: release, reason: endClient,
		timer: time.NewTimer(s.o.KeepAlive), keepAliveAt: now.Add(s.o.KeepAlive), recheckAt: now.Add(s.o.Recheck),
	}, nil
}

func errorOfFeed(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}
