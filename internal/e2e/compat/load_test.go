package compat

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const (
	clients       = 8
	readEvery     = 20 * time.Millisecond // by each client
	keepFailures  = 10
	versionHeader = "X-Amz-Meta-Version"
)

// load consists of clients that read through the ready nodes, and an editor that overwrites objects in S3, purges
// them and reads them through each node. All results are recorded in a history.
type load struct {
	t       *testing.T
	s3      *s3test.Server
	pool    *pool
	record  history.Recorder
	shelves []*shelf
	stop    context.CancelFunc
	all     sync.WaitGroup
	reads   atomic.Int64
	purges  atomic.Int64 // counts the complete purges
	cut     atomic.Int64 // reads that an overwrite cut short

	mu     sync.Mutex
	failed []error
}

// shelf holds all versions of an object.
type shelf struct {
	key  object.Key
	size int64

	mu       sync.Mutex
	versions []pattern.Object
}

func startLoad(t *testing.T, s3 *s3test.Server, nodes []*node) *load {
	ctx, stop := context.WithCancel(t.Context())
	l := &load{t: t, s3: s3, stop: stop, pool: newPool(ctx, nodes)}
	for i := range 40 {
		size := []int64{1000, 64 << 10, hotMost + 1, 3 << 20}[i%4]
		s := &shelf{key: object.Key{Bucket: "load", Name: fmt.Sprintf("%d/%d", size, i)}, size: size}
		l.overwrite(s)
		l.shelves = append(l.shelves, s)
	}
	for range clients {
		l.all.Go(func() {
			tick := time.NewTicker(readEvery)
			defer tick.Stop()
			for ctx.Err() == nil {
				l.read(l.pool.next(), l.shelves[rand.IntN(len(l.shelves))])
				<-tick.C
			}
		})
	}
	l.all.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			l.edit(ctx, i)
		}
	})
	return l
}

func (l *load) String() string {
	return fmt.Sprintf("%d reads, %d complete purges", l.reads.Load(), l.purges.Load())
}

// goesOn waits until the load has done more operations of each kind.
func (l *load) goesOn() {
	l.t.Helper()
	reads, purges := l.reads.Load()+readsBetween, l.purges.Load()+purgesBetween
	testkit.Until(l.t, "more reads and purges", func() bool { return l.reads.Load() >= reads && l.purges.Load() >= purges })
}

// end stops the load and checks its history.
func (l *load) end() {
	l.t.Helper()
	l.stop()
	l.all.Wait()
	l.pool.close()
	for i, err := range l.failed {
		if i < keepFailures {
			l.t.Error(err)
		}
	}
	summary, err := l.record.Check()
	testkit.Must(l.t, err)
	l.t.Logf("%d failed requests, %d cut short by an overwrite; %v", len(l.failed), l.cut.Load(), summary)
	if reads, cut := l.reads.Load(), l.cut.Load(); cut > reads/1000+1 {
		l.t.Errorf("overwrites cut %d of %d reads short", cut, reads)
	}
	for i, violation := range summary.Violations {
		if i < keepFailures {
			l.t.Error(violation)
		}
	}
	if summary.Newer == 0 {
		l.t.Error("no answer could have been older than a purge allows: nothing is shown")
	}
}

func (l *load) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed = append(l.failed, err)
}

func (l *load) overwrite(s *shelf) {
	s.mu.Lock()
	defer s.mu.Unlock()
	number := len(s.versions) + 1
	o := pattern.Object{Bucket: s.key.Bucket, Key: s.key.Name, Version: strconv.Itoa(number), Size: s.size}
	began := l.record.Now()
	s.versions = append(s.versions, o)
	l.s3.Put(o, s3test.Meta{Header: http.Header{versionHeader: {o.Version}}})
	l.record.Overwrite(history.Overwrite{Key: s.key, Version: number, Invoked: began, Completed: l.record.Now()})
}

// version returns the version that an answer's header names.
func (s *shelf) version(h http.Header) (int, pattern.Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	number, err := strconv.Atoi(h.Get(versionHeader))
	if err != nil || number < 1 || number > len(s.versions) || h.Get("ETag") != s3test.ETag(s.versions[number-1]) {
		return 0, pattern.Object{}, fmt.Errorf("an answer of no version: %v", h)
	}
	return number, s.versions[number-1], nil
}

// isOlder reports whether S3 has a newer version than this one.
func (s *shelf) isOlder(version int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return version > 0 && version < len(s.versions)
}

// edit overwrites an object, purges it, and reads it through each node that is ready.
func (l *load) edit(ctx context.Context, i int) {
	s := l.shelves[i%len(l.shelves)]
	l.overwrite(s)
	scope := purge.Scope{Kind: purge.Object, Bucket: s.key.Bucket, Name: s.key.Name}
	order := map[string]any{"bucket": s.key.Bucket, "key": s.key.Name}
	if i%5 == 0 { // its directory
		scope.Kind, scope.Name = purge.Prefix, fmt.Sprintf("%d/", s.size)
		order = map[string]any{"bucket": s.key.Bucket, "prefix": scope.Name}
	}
	order["id"], order["wait"] = fmt.Sprintf("edit-%d", i), "10s"
	p := history.Purge{Scopes: []purge.Scope{scope}, Invoked: l.record.Now()}
	if !l.purge(ctx, order) {
		return // the load ends
	}
	p.Completed = l.record.Now()
	l.record.Purge(p)
	l.purges.Add(1)
	for _, b := range l.pool.ready() {
		l.read(b, s)
	}
}

// purge sends an order to ready nodes until one reports it complete.
func (l *load) purge(ctx context.Context, order map[string]any) bool {
	body, err := json.Marshal(order)
	if err != nil {
		panic(err) // strings always marshal
	}
	for ctx.Err() == nil {
		var answer admin.Purge
		status := l.pool.next().callAdmin(http.MethodPost, "/admin/cache/purge", string(body), &answer)
		if status == http.StatusOK && answer.Complete {
			return true
		}
	}
	return false
}

// read reads an object, or a part of it, through a node, and checks each byte.
func (l *load) read(b *backend, s *shelf) {
	from, to := int64(0), s.size
	if rand.IntN(4) == 0 {
		from = rand.Int64N(s.size)
		to = from + 1 + rand.Int64N(s.size-from)
	}
	got := history.Get{Key: s.key, Invoked: l.record.Now(), Via: b.name}
	response, err := b.get(s, from, to)
	if err == nil {
		defer response.Body.Close()
		got.Via = b.name + " " + response.Header.Get("Cache-Status")
		var o pattern.Object
		if got.Version, o, err = s.version(response.Header); err == nil {
			_, err = o.CheckReader(response.Body, from, to)
		}
	}
	if errors.Is(err, io.ErrUnexpectedEOF) && s.isOlder(got.Version) {
		// The node that sent the bytes stopped, and S3 no longer has this version. A body never mixes
		// two versions, so it ends here.
		l.cut.Add(1)
		return
	}
	if err != nil {
		l.fail(fmt.Errorf("%s, bytes %d to %d, through %s: %w", s.key, from, to, got.Via, err))
		return
	}
	got.Completed = l.record.Now()
	l.record.Get(got)
	l.reads.Add(1)
}

// get requests a range of an object, or all of it. If net/http silently repeats the request because a reused
// connection broke, get returns an error, as other clients would.
func (b *backend) get(s *shelf, from, to int64) (*http.Response, error) {
	var sent atomic.Int32 // the transport writes in a goroutine of its own
	ctx := httptrace.WithClientTrace(context.Background(),
		&httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { sent.Add(1) }})
	want, byteRange := http.StatusOK, web.All()
	if to-from < s.size {
		want, byteRange = http.StatusPartialContent, web.Header("Range", fmt.Sprintf("bytes=%d-%d", from, to-1))
	}
	address := b.public(pathOf(pattern.Object{Bucket: s.key.Bucket, Key: s.key.Name}))
	response, err := web.Open(ctx, b.client.Do, http.MethodGet, address, byteRange)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != want || response.ContentLength != to-from || sent.Load() != 1 {
		response.Body.Close()
		return nil, fmt.Errorf("%s, %d bytes, the request was sent %d times", response.Status, response.ContentLength, sent.Load())
	}
	return response, nil
}
