package sqs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/purge/s3event"
	"rookery/internal/testkit"
	"rookery/internal/testkit/sqstest"
)

// world is a queue, and a node that shows the S3 bucket acme.
type world struct {
	*sqstest.Server
	t       *testing.T
	set     *metrics.Set
	readers *Readers

	noLease, noQuorum atomic.Bool
	noMarks           atomic.Bool           // NoticeUnreadable fails
	committing        func(context.Context) // runs before each commit
	complete          chan struct{}         // purges are complete once it is closed

	mu      sync.Mutex
	commits uint64
	purged  []string // names
	read    []string
	noticed time.Time // the last argument of NoticeUnreadable
	pauses  []time.Duration
	log     strings.Builder
}

func newWorld(t *testing.T) *world {
	w := &world{Server: sqstest.Start(t), t: t, set: metrics.NewSet(), complete: make(chan struct{})}
	w.committing = func(context.Context) {}
	w.readers = w.newReaders(w.set)
	return w
}

func (w *world) newReaders(set *metrics.Set) *Readers {
	rs := New(Options{Node: w, Log: slog.New(slog.NewTextHandler(w, nil)), Metrics: set, Now: w.Now, After: w.after})
	w.t.Cleanup(rs.Close)
	return rs
}

func (w *world) queue() Queue {
	return Queue{
		URL: w.URL, Region: sqstest.Region,
		Credentials: s3client.Credentials{AccessKey: sqstest.AccessKey, SecretKey: sqstest.SecretKey},
	}
}

func (w *world) start() { w.readers.Use([]Queue{w.queue()}) }

// after records a pause, and shortens it.
func (w *world) after(d time.Duration) <-chan time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pauses = append(w.pauses, d)
	return time.After(time.Millisecond)
}

func (w *world) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.Write(line)
}

func (w *world) MayPoll() bool      { return !w.noLease.Load() }
func (w *world) Busy(string) string { return "" }

func (w *world) Buckets() s3event.Buckets {
	return s3event.Buckets{Views: object.Views{{Name: "public", Bucket: "acme"}}}
}

func (w *world) PurgeMany(ctx context.Context, orders []purge.Order, _ time.Duration) (all []*council.Report, err error) {
	w.committing(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.noQuorum.Load() || ctx.Err() != nil {
		return slices.Repeat([]*council.Report{{}}, len(orders)), nil
	}
	w.commits++
	for _, o := range orders {
		if err := o.Check(); err != nil {
			w.t.Error(err)
		}
		for _, s := range o.Scopes {
			w.purged = append(w.purged, s.Name)
		}
		all = append(all, &council.Report{Number: w.commits})
	}
	return all, nil
}

func (w *world) NoticeUnreadable(_ context.Context, queueURL string, sent time.Time) error {
	if w.noMarks.Load() || queueURL != w.URL {
		return errors.New("no merged mark")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.noticed = sent
	return nil
}

func (w *world) AwaitComplete(ctx context.Context, _ uint64) error {
	select {
	case <-w.complete:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (w *world) Open(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
	select {
	case <-w.complete:
	default:
		w.t.Errorf("%s was read before its purge was complete", req.Key.Name)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.read = append(w.read, req.Key.Name)
	return &object.Result{Body: io.NopCloser(strings.NewReader("ab")), Length: 2, Outcome: object.Miss}, nil
}

// locked returns a field of the world.
func locked[T any](w *world, field *T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return *field
}

func (w *world) await(what string, done func() bool) {
	w.t.Helper()
	details := func() string { return fmt.Sprintf("%d messages are left\n%s", w.Len(), w.metrics()) }
	testkit.Wait{Every: 2 * time.Millisecond, Details: details}.Until(w.t, what, done)
}

func (w *world) awaitEmpty() {
	w.t.Helper()
	w.await("an empty queue", func() bool { return w.Len() == 0 })
}

// metrics returns the series without the label of the queue.
func (w *world) metrics() string {
	var page strings.Builder
	w.set.WritePrometheus(&page)
	label := fmt.Sprintf("queue=%q", w.URL)
	return strings.NewReplacer("{"+label+"}", "", label+",", "").Replace(page.String())
}

func (w *world) awaitMetric(line string) {
	w.t.Helper()
	w.await(line, func() bool { return strings.Contains(w.metrics(), "rookery_"+line+"\n") })
}

// sendObjects sends a message for each of n objects. None may be deleted before its purge is committed.
func (w *world) sendObjects(n int) {
	names, bodies := map[string]string{}, make([]string, n)
	for i := range n {
		name := fmt.Sprint("o", i)
		bodies[i] = sqstest.Created("acme", name, i)
		names[bodies[i]] = name
	}
	w.OnDelete(func(body string) {
		if !slices.Contains(locked(w, &w.purged), names[body]) {
			w.t.Errorf("the message for %s was deleted before its purge", names[body])
		}
	})
	w.Send(bodies...)
}
