package follow_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/purge/follow"
	"rookery/internal/purge/s3event"
)

const (
	bucket = "b"
	origin = 7
	ping   = `{"Records":null}` + "\n"
)

var (
	names   = []string{"a", "b", "c"}
	errDown = errors.New("unreachable")
)

// world is three followers that share one purge log, and a store that streams its events as MinIO does.
type world struct {
	t         *testing.T
	state     *purge.State
	source    *s3event.Source
	followers map[string]*follow.Follower

	mu sync.Mutex
	conditions
	streams []chan string
	listens int
}

// conditions are the faults of a world.
type conditions struct {
	leader     string
	cutOff     string        // a node that cannot reach the leader
	hasNoVotes bool          // nothing can be committed
	isDeaf     bool          // the streams stay open, and lose everything
	pingEvery  time.Duration // more than a second for a link that falls behind
	refusal    error         // of new streams
	firstLine  string        // of new streams
	buffer     int           // how many events the store says that it buffers
}

func newWorld(t *testing.T, c conditions) *world {
	w := &world{t: t, state: purge.NewState(), source: s3event.NewSource(nil, nil), followers: map[string]*follow.Follower{}}
	w.conditions, w.leader, w.pingEvery = c, "a", time.Second
	w.state.Join([16]byte{1})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, name := range names {
		w.followers[name] = follow.New(name, w.state, member{w, name}, slog.New(slog.DiscardHandler))
	}
	w.use(origin)
	for _, f := range w.followers {
		running.Go(func() { f.Run(t.Context()) })
	}
	return w
}

func (w *world) use(origin uint64) {
	for _, f := range w.followers {
		f.Use([]follow.Bucket{{Name: bucket, Origin: origin, Sources: []follow.Source{follow.Stream{Store: w, Purger: w}}}})
	}
}

func (w *world) change(f func(*conditions)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.conditions)
}

func (w *world) now() conditions {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.conditions
}

// elapse lets time pass in the bubble.
func (w *world) elapse(d time.Duration) {
	_ = pause.For(w.t.Context(), d)
	synctest.Wait()
}

// Listen implements follow.Store.
func (w *world) Listen(ctx context.Context, _ bool) (io.ReadCloser, int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.listens++; w.refusal != nil {
		return nil, 0, w.refusal
	}
	lines := make(chan string, 10_000)
	lines <- w.firstLine
	w.streams = append(w.streams, lines)
	r, out := io.Pipe()
	go func() {
		defer out.Close()
		next := time.After(w.now().pingEvery)
		for isDeaf := false; ; {
			line := ping
			select {
			case <-ctx.Done():
				return
			case <-next:
				next = time.After(w.now().pingEvery)
			case line = <-lines:
			}
			if isDeaf = isDeaf || w.now().isDeaf; line == "close" {
				return
			} else if !isDeaf && line != "" {
				_, _ = io.WriteString(out, line)
			}
		}
	}()
	return r, w.buffer, nil
}

// send writes a line to the newest stream.
func (w *world) send(line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.streams[len(w.streams)-1] <- line
}

func eventFor(kind, name string) string {
	return fmt.Sprintf(`{"Records":[{"eventName":%q,"s3":{"bucket":{"name":"b"},"object":{"key":%q}}}]}`+"\n", kind, name)
}

func created(name string) string { return eventFor("s3:ObjectCreated:Put", name) }

// NewBatch implements follow.Purger.
func (w *world) NewBatch(endpoint string) *s3event.Batch {
	return w.source.NewBatch(s3event.Buckets{Views: object.Views{{Name: bucket, Bucket: bucket}}}, endpoint)
}

// PurgeMany implements follow.Purger. Without a quorum the orders are only queued, as by the council.
func (w *world) PurgeMany(_ context.Context, orders []purge.Order, _ time.Duration) (all []*council.Report, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, o := range orders {
		r := new(council.Report)
		if all = append(all, r); !w.hasNoVotes {
			r.Number = w.state.PurgeIndex().Applied + 1
			w.state.Apply(r.Number, &o)
			for _, f := range w.followers {
				f.Observe(&purge.Step{Orders: []purge.Order{o}})
			}
		}
	}
	return all, nil
}

// member implements follow.Cluster.
type member struct {
	*world
	name string
}

func (m member) Leader() string { return m.now().leader }

func (m member) Ask(_ context.Context, node string, query url.Values) ([]byte, error) {
	if m.now().cutOff == m.name {
		return nil, errDown
	}
	return json.Marshal(m.followers[node].Reply(query))
}

func (m member) ConfirmAll(_ context.Context, buckets []string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range buckets {
		if m.hasNoVotes {
			return errDown
		}
		m.state.MergeMarks(m.state.PurgeIndex().Applied+1, b, purge.ConfirmAll)
	}
	return nil
}

func keyOf(name string) object.Key { return object.Key{Bucket: bucket, Name: name} }

// serves returns the nodes that would serve an object without S3, if it was cached at the purge index.
func (w *world) serves(name string, cached object.PurgeIndex) (nodes string) {
	for _, node := range names {
		if w.followers[node].IsFollowed(bucket, origin) && w.state.Judge(keyOf(name), nil, cached) == purge.Alive {
			nodes += node
		}
	}
	return nodes
}

// settle waits until all nodes follow the bucket, and returns the purge index of an object that is cached then.
func (w *world) settle() object.PurgeIndex {
	w.t.Helper()
	w.elapse(15 * time.Second)
	cached := w.state.PurgeIndex()
	if got := w.serves("k", cached); got != "abc" {
		w.t.Fatalf("the nodes %q follow the bucket, want all; a has %+v", got, w.followers["a"].Status())
	}
	return cached
}

func (w *world) expectReason(want string) {
	w.t.Helper()
	for name, f := range w.followers {
		if got := f.Status()[bucket]; got.IsFollowed || f.IsFollowed(bucket, origin) || !strings.Contains(got.Reason, want) {
			w.t.Errorf("node %s has %+v, want a fallback because of %q", name, got, want)
		}
	}
}
