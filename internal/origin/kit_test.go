package origin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/memnet"
	"rookery/internal/testkit/s3test"
)

// testOrigin is an origin with one or more scripted S3s that hold the same object.
type testOrigin struct {
	*Origin
	t      *testing.T
	s3     []*s3test.Server
	object pattern.Object
	key    object.Key
	set    *metrics.Set
	clock  *clock
}

// clock is advanced by the test.
type clock struct {
	mu sync.Mutex
	at time.Time
}

func (c *clock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

func (c *clock) pass(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at = c.at.Add(d)
}

// openProtected is for a synctest bubble. Its S3s are in memory.
func openProtected(t *testing.T, replicas int, protection Protection, change func(*Options)) *testOrigin {
	t.Helper()
	if replicas == 1 {
		protection.probeEvery = cmp.Or(protection.probeEvery, time.Hour)
	}
	c := &testOrigin{
		t: t, set: metrics.NewSet(), clock: &clock{at: time.Now()},
		object: pattern.Object{Bucket: "b", Key: "k", Size: 300_000},
		key:    object.Key{Bucket: "route", Name: "k"},
	}
	var all []Options
	network := memnet.New()
	for i := range replicas {
		s := s3test.Serve(network.Listen("127.0.0.1:0"))
		t.Cleanup(s.Close)
		s.Put(c.object, s3test.Meta{})
		o := Options{
			Name: "route", Bucket: "b", Endpoint: s.URL, PathStyle: true, Anonymous: true,
			Timeout: testkit.Patience, Metrics: c.set, Now: c.clock.now, Dial: network.Dial,
		}
		if i > 0 {
			o.Replica = string(rune('a' + i))
		}
		if change != nil {
			change(&o)
		}
		c.s3, all = append(c.s3, s), append(all, o)
	}
	var err error
	if c.Origin, err = Open(t.Context(), protection, all...); err != nil {
		t.Fatal(err)
	}
	c.Show()
	t.Cleanup(c.Close)
	return c
}

// runInBubble runs a subtest with a simulated clock.
func runInBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// ofKind returns an attempt with a priority.
func ofKind(kind object.RequestKind) object.Attempt {
	return object.Attempt{Priority: object.NewPriority(kind)}
}

// read gets the whole object and checks it.
func (c *testOrigin) read(ctx context.Context, a object.Attempt) (*object.Info, error) {
	got, err := c.Get(ctx, object.Fetch{Key: c.key}, a)
	if err != nil {
		return nil, err
	}
	defer got.Body.Close()
	_, err = c.object.CheckReader(got.Body, 0, c.object.Size)
	return got.Info, err
}

// readOther reads another object, of the same size.
func (c *testOrigin) readOther(ctx context.Context, key string, a object.Attempt) error {
	other := c.object
	other.Key = key
	for _, s := range c.s3 {
		s.Put(other, s3test.Meta{})
	}
	got, err := c.Get(ctx, object.Fetch{Key: object.Key{Bucket: "route", Name: key}}, a)
	if err != nil {
		return err
	}
	defer got.Body.Close()
	_, err = other.CheckReader(got.Body, 0, other.Size)
	return err
}

// fail makes S3 answer with a 500 for each of the keys, and for probes meanwhile.
func (c *testOrigin) fail(keys ...string) {
	c.t.Helper()
	c.s3[0].Everything(&s3test.Stub{Status: 500})
	defer c.s3[0].Everything(nil)
	for _, key := range keys {
		if err := c.readOther(testkit.Context(c.t), key, object.Attempt{}); err == nil || errors.Is(err, errOpen) {
			c.t.Errorf("%s: %v, want S3's 500", key, err)
		}
	}
}

func (c *testOrigin) mustRead() *object.Info {
	c.t.Helper()
	info, err := c.read(testkit.Context(c.t), object.Attempt{})
	if err != nil {
		c.t.Fatal(err)
	}
	return info
}

// expectRequests checks how many requests each S3 received, without probes.
func (c *testOrigin) expectRequests(want ...int) {
	c.t.Helper()
	for i, s := range c.s3 {
		if got := s.Count("", "b", "k"); got != want[i] {
			c.t.Errorf("S3 %d got %d requests, want %d: %v", i, got, want[i], s.Requests())
		}
	}
}

func (c *testOrigin) shows(lines ...string) {
	c.t.Helper()
	var page bytes.Buffer
	c.set.WritePrometheus(&page)
	for _, line := range lines {
		if !strings.Contains(page.String(), line+"\n") {
			c.t.Errorf("no line %q in\n%s", line, page.String())
		}
	}
}

// unsent checks that nothing was sent, and the error for the client.
func unsent(t *testing.T, err error, code string, retryAfter int) {
	t.Helper()
	refused := asOriginError(err)
	if refused == nil || !refused.Unsent || refused.Status != 503 || refused.Code != code || refused.RetryAfter != retryAfter {
		t.Errorf("got %#v from %v, want an unsent 503 %s with Retry-After %d", refused, err, code, retryAfter)
	}
}
