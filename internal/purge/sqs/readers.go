package sqs

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge/s3event"
)

// Node is what the readers need from their node. Safe for concurrent use.
type Node interface {
	// MayPoll reports whether the node has a lease and is not leaving.
	MayPoll() bool
	// Buckets returns the buckets of the current configuration.
	Buckets() s3event.Buckets
	s3event.Council
	// NoticeUnreadable is follow.Follower.NoticeUnreadable for the followed buckets whose events go to a queue.
	NoticeUnreadable(ctx context.Context, queueURL string, sent time.Time) error
	// AwaitComplete waits until the purges up to a number are complete.
	AwaitComplete(ctx context.Context, number uint64) error
	// Open reads an object as for a client.
	Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
	// Busy returns the reason why background reads of a bucket should wait, or "" if the node and S3 have room.
	Busy(bucket string) string
}

// Options are the arguments of New.
type Options struct {
	Node    Node
	Log     *slog.Logger
	Metrics *metrics.Set
	Now     func() time.Time                     // nil is time.Now
	After   func(time.Duration) <-chan time.Time // nil is time.After
	// Dial replaces the network in tests. It may be nil.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Readers read the configured queues. Use and Close must not be called concurrently.
type Readers struct {
	o Options
	// source is not the webhook's, which also counts an event as seen if its purge is only queued on this node's disk.
	source  *s3event.Source
	running sync.WaitGroup

	mu    sync.Mutex
	byURL map[string]*reader
}

// New returns Readers without queues.
func New(o Options) *Readers {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.After == nil {
		o.After = time.After
	}
	return &Readers{o: o, source: s3event.NewSource(o.Metrics, o.Log), byURL: map[string]*reader{}}
}

// Use replaces the queues, whose URLs must differ. It does not wait. The reader of an unchanged queue continues; the
// others first finish the messages that they have received.
func (rs *Readers) Use(queues []Queue) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for url, r := range rs.byURL {
		if !slices.ContainsFunc(queues, func(q Queue) bool { return q.URL == url }) {
			r.stop()
			r.meter.unregister()
			delete(rs.byURL, url)
		}
	}
	for _, q := range queues {
		switch old := rs.byURL[q.URL]; {
		case old == nil:
			rs.start(q, newMeter(rs.o.Metrics, q.URL, rs.o.Now))
		case old.queue != q:
			old.stop()
			rs.start(q, old.meter)
		}
	}
}

func (rs *Readers) start(q Queue, m *meter) {
	ctx, stop := context.WithCancel(context.Background())
	r := &reader{Options: rs.o, queue: q, source: rs.source, meter: m, stop: stop, warned: map[string]time.Time{}}
	r.Log = r.Log.With("queue", q.URL)
	rs.byURL[q.URL] = r
	if q.Warm {
		r.warmer = r.newWarmer()
		rs.running.Go(func() { r.warmer.Run(ctx) })
	}
	rs.running.Go(func() { r.run(ctx) })
}

// beside returns a further reader of a configured queue, which shares the metrics and the warmer. It returns nil if the
// queue is not configured so.
func (rs *Readers) beside(q Queue) *reader {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.byURL[q.URL]
	if r == nil || r.queue != q {
		return nil
	}
	return &reader{
		Options: r.Options, queue: q, source: r.source, meter: r.meter, warmer: r.warmer,
		warned: map[string]time.Time{},
	}
}

// Close stops all readers, and waits for them.
func (rs *Readers) Close() {
	rs.Use(nil)
	rs.running.Wait()
}

// pause waits for d, or until ctx ends.
func (o *Options) pause(ctx context.Context, d time.Duration) {
	select {
	case <-o.After(d):
	case <-ctx.Done():
	}
}
