package flight

import (
	"bytes"
	"context"
	"io"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/retry"
	"rookery/store"
)

// testOrigin records GETs. It refuses them, answers them with zeros, or does not answer.
type testOrigin struct {
	retry.Origin     // nil, because fetches send no HEADs
	refuses, answers bool

	mu   sync.Mutex
	gets []object.Fetch
}

func (o *testOrigin) Get(ctx context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	o.mu.Lock()
	o.gets = append(o.gets, f)
	o.mu.Unlock()
	switch {
	case o.refuses:
		return nil, object.ErrBroken
	case o.answers:
		body := io.NopCloser(bytes.NewReader(make([]byte, f.To-f.From)))
		return &object.Fetched{ETag: f.IfMatch, Offset: f.From, Length: f.To - f.From, Size: testSize, Body: body}, nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

// testNode is a node without purges, hot set or former owners.
type testNode struct{}

func (testNode) AwaitBytes(context.Context, object.Key, int64, int64, int64) bool { return false }

func (testNode) PurgeMark(object.Key, *object.Info) object.PurgeIndex { return object.PurgeIndex{} }
func (testNode) VerifyLater(object.Key, object.Pin, *object.Info)     {}
func (testNode) EndDamaged(object.Key, object.Version, object.Field)  {}
func (testNode) DropInfo(object.Key, object.Version)                  {}
func (testNode) KeepHot(object.Key, *object.Info, []byte, uint64)     {}
func (testNode) OpenWithoutS3(context.Context, object.Key, object.Pin, object.PurgeIndex, int64, int64) (*Get, int64) {
	return nil, 0
}

const testSize = 64 * object.ChunkBytes

// newTestTable returns a table, and a range that a reader lacks, for tests that call join directly. Readers
// seldom arrive at these moments.
func newTestTable(t *testing.T) (*Table, *testOrigin, missing) {
	t.Helper()
	s, err := store.Open(store.Options{Dir: t.TempDir(), Capacity: 256 << 20})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	set := metrics.NewSet()
	table := New(Options{
		Node: testNode{}, Context: ctx, Store: s, Purges: purge.NewState(), Gate: NewGate(0, set), Now: time.Now, Bytes: object.ChunkBytes,
	})
	t.Cleanup(func() {
		cancel()
		table.Close()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	origin := new(testOrigin)
	return table, origin, missing{
		ctx: ctx,
		s3: &S3{
			Origin: origin, Retries: NewRetries(ctx, Retry{}, "b", time.Now, set), Context: ctx,
			FormerBytes: set.NewCounter("former"),
		},
		to: testSize,
		target: target{
			key: object.Key{Bucket: "b", Name: "k"},
			pin: object.Pin{Version: object.VersionOf(`"x"`, testSize), Size: testSize, ETag: `"x"`},
		},
	}
}

// store stores the first chunk that the reader wants.
func (m *missing) store(t *testing.T, table *Table) {
	t.Helper()
	data := bytes.Repeat([]byte{1}, object.ChunkBytes)
	if err := table.store.PutChunk(m.key, m.pin.Version, m.pin.Size, object.ChunkOf(m.from), m.pin.PurgeIndex, data); err != nil {
		t.Fatal(err)
	}
}

func TestConcurrentReadersShareOneRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, _, m := newTestTable(t)
		for round := range 100 {
			m.key.Name = strconv.Itoa(round)
			var readers sync.WaitGroup
			for range 8 {
				readers.Go(func() {
					if f, _, err := table.join(m); err != nil || f == nil {
						t.Errorf("no fetch: %v", err)
					}
				})
			}
			readers.Wait()
			if fetches := table.Load().Fetches; fetches != round+1 {
				t.Fatalf("%d fetches for %d objects", fetches, round+1)
			}
		}
	})
}

// A chunk may be stored after the reader looked and before it joins.
func TestJoinLooksIntoStoreAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, _, m := newTestTable(t)
		m.store(t, table)
		if f, _, err := table.join(m); f != nil || err != nil {
			t.Errorf("a fetch for a stored chunk: %v, %v", f, err)
		}
		m.refetch = true
		if f, _, err := table.join(m); f == nil || err != nil {
			t.Errorf("no fetch for an unreadable chunk: %v", err)
		}
	})
}

// A chunk that could not be stored may arrive after the reader looked and before it joins. Without
// a strong ETag it cannot be fetched again.
func TestJoinLooksForUnstoredChunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, _, m := newTestTable(t)
		for _, etag := range []string{m.pin.ETag, ""} {
			m.pin.ETag = etag
			table.mu.Lock()
			table.unstored.add(versionKey{m.key.Hash(), m.pin.Version}, &fill{from: m.from, to: m.from + 1, buf: []byte{1}, n: 1}, table.now())
			table.mu.Unlock()
			if f, _, err := table.join(m); f != nil || err != nil {
				t.Errorf("etag %q: got fetch %v and %v for a chunk that is in memory", etag, f, err)
			}
		}
	})
}

// A chunk may be stored after the reader joined and before the fetch begins.
func TestRunLooksIntoStoreFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, origin, m := newTestTable(t)
		origin.refuses = true
		m.store(t, table)
		f := newChunkFetch(table, order{target: m.target, ctx: m.ctx, version: m.version(), s3: m.s3}, testSize)
		if err := f.fetchChunks(&stream{fetch: f, offset: f.first}); err != nil {
			t.Error(err)
		}
		if len(origin.gets) != 0 {
			t.Error("a stored chunk was fetched from S3")
		}
	})
}

// Another fetch may store a chunk and end, after the reader looked and before its fetch begins.
func TestRunEndsBeforeStoredChunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, origin, m := newTestTable(t)
		origin.answers = true
		m.from = 2 * object.ChunkBytes
		m.store(t, table)
		f := newChunkFetch(table, order{target: m.target, ctx: m.ctx, version: m.version(), s3: m.s3}, 4*object.ChunkBytes)
		f.want(f.end, 0)
		table.mu.Lock()
		err := table.start(f)
		table.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		f.Wait()
		if len(origin.gets) != 1 || origin.gets[0].To != 2*object.ChunkBytes {
			t.Errorf("S3 got %+v, want one GET of the first two chunks", origin.gets)
		}
	})
}
