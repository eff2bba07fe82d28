package prewarm_test

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/prewarm"
	"rookery/ring"
)

// fakeNode has objects, which S3 lists one by one. Their bytes are zeros.
type fakeNode struct {
	objects []object.Listed
	disk    int64
	ring    ring.Ring
	hangs   string // a prefix whose reads never end
	takes   time.Duration

	mu     sync.Mutex
	busy   string
	reads  []time.Time
	cached map[string]bool
	errs   map[string][]error // for the next reads of an object
	bypass map[string]bool
}

func (f *fakeNode) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if f.hangs != "" && strings.HasPrefix(req.Key.Name, f.hangs) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	_ = pause.For(ctx, f.takes) // a canceled read may end early
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads = append(f.reads, time.Now())
	name := req.Key.Name
	if errs := f.errs[name]; len(errs) > 0 {
		f.errs[name] = errs[1:]
		return nil, errs[0]
	}
	for _, o := range f.objects {
		if o.Name != name {
			continue
		}
		a := &object.Result{Info: object.Info{Size: o.Size}, Outcome: object.Miss}
		switch {
		case f.bypass[name]:
			a.Outcome = object.Bypass
		case f.cached[name]:
			a.Outcome = object.Hit
		}
		if from, to, err := req.Range.Resolve(o.Size); err == nil && !req.HeadOnly && from < to {
			a.Offset, a.Length = from, to-from
			a.Body = io.NopCloser(io.LimitReader(zeros{}, a.Length))
			f.cached[name] = true
		}
		return a, nil
	}
	return nil, &object.OriginError{Status: 404, Code: "NoSuchKey"}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

func (f *fakeNode) List(_ context.Context, order *prewarm.Order, token string) (page []object.Listed, next string, err error) {
	prefix := order.Prefix
	for i, o := range f.objects {
		if strings.HasPrefix(o.Name, prefix) && o.Name > token {
			if i+1 < len(f.objects) {
				next = o.Name
			}
			return []object.Listed{o}, next, nil
		}
	}
	return nil, "", nil
}

func (f *fakeNode) Busy(string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.busy
}

func (f *fakeNode) setBusy(why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.busy = why
}

func (f *fakeNode) DiskBytes() int64 { return f.disk }

func (f *fakeNode) Ring() *ring.Snapshot { return f.ring.Load() }

// IsStored is never true: each test then sees how Open is used.
func (f *fakeNode) IsStored(object.Key, *object.Info, int64) bool { return false }

// newTasks returns the tasks of a node with these objects, in the order of their names.
func newTasks(t *testing.T, objects ...object.Listed) (*prewarm.Tasks, *fakeNode) {
	return newTasksOf(t, "rook-0", nil, objects...)
}

func newTasksOf(t *testing.T, name string, peers prewarm.Peers, objects ...object.Listed) (*prewarm.Tasks, *fakeNode) {
	t.Helper()
	f := &fakeNode{objects: objects, disk: 1 << 40, cached: map[string]bool{}, errs: map[string][]error{}, bypass: map[string]bool{}}
	f.ring.Store(ring.Build([]string{name}))
	tasks := prewarm.New(prewarm.Options{
		Name: name, Peers: peers, Dir: t.TempDir() + "/prewarm", Node: f, Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(),
	})
	t.Cleanup(tasks.Close)
	return tasks, f
}

// order returns an order without tight limits.
func order(id string) prewarm.Order {
	return prewarm.Order{
		ID: id, Created: time.Now(), Bucket: "b", Limits: prewarm.Limits{Requests: 10_000, Bytes: 100 << 30, Concurrency: 4},
	}
}
