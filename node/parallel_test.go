package node_test

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/node"
	"rookery/ring"
)

// farS3 is an S3 with one object and a latency of 30 ms, on synctest's clock.
type farS3 struct {
	withoutQueries
	object pattern.Object
	rate   time.Duration // bytes per second and connection
	goneAt int64         // parts from this byte on are of a replaced version; 0 for none

	mu               sync.Mutex
	gets, open, most int // most is the maximum of open
	sent             int64
	unpinned         int // GETs without If-Match
	prewarming       int // GETs with If-Match and that cause
}

func (s *farS3) count(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *farS3) Head(context.Context, object.Key, object.Attempt) (*object.Info, error) {
	return infoOf(s.object, `"x"`), nil
}

func (s *farS3) Get(_ context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	if m := a.Motive; f.IfMatch != "" && m != nil && m.Cause == object.CausePrewarm {
		s.count(func() { s.prewarming++ })
	}
	if s.goneAt != 0 && f.From >= s.goneAt {
		return nil, object.ErrGone
	}
	s.count(func() {
		s.gets, s.open, s.most = s.gets+1, s.open+1, max(s.most, s.open+1)
		if f.IfMatch == "" {
			s.unpinned++
		}
	})
	elapse(30 * time.Millisecond)
	answer := fetched(s.object, infoOf(s.object, `"x"`), f)
	answer.Body = &farBody{answer.Body, s, answer.Length}
	return answer, nil
}

// farBody is open until its last byte is sent, or until it is closed.
type farBody struct {
	io.Reader
	s3   *farS3
	left int64
}

func (b *farBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.s3.count(func() { b.s3.sent += int64(n) })
	elapse(time.Duration(n) * time.Second / b.s3.rate)
	if b.left -= int64(n); b.left == 0 && n > 0 {
		b.s3.count(func() { b.s3.open-- })
	}
	return n, err
}

func (b *farBody) Close() error {
	if b.left > 0 {
		b.s3.count(func() { b.s3.open-- })
	}
	return nil
}

// startFar returns nodes in front of a farS3. The first two extents of its object have different owners.
func startFar(t *testing.T, s3 *farS3, names []string, adjust func(*node.Options)) *testCluster {
	c := &testCluster{ring: new(ring.Ring), names: names, nodes: make(map[string]*testNode)}
	c.ring.Store(ringOf(names))
	for _, name := range names {
		c.nodes[name] = newSingleNode(t, s3, func(o *node.Options) {
			o.Name, o.Ring, o.Peers = name, c.ring, &fakePeers{cluster: c, name: name}
			b := o.Buckets[bucket]
			b.Parallel = 8
			o.Buckets[bucket] = b
		}, adjust)
	}
	s3.object.Bucket, s3.object.Key = bucket, "k"
	if len(names) > 1 {
		s3.object.Key, _, _ = c.splitKey(t)
	}
	return c
}

func withParallel(parts int) func(*node.Options) {
	return func(o *node.Options) {
		b := o.Buckets[bucket]
		b.Parallel = parts
		o.Buckets[bucket] = b
	}
}

// A GET is not closed early while S3 is faster than the node, because the bytes on their way would be lost.
func TestFastGetIsNotSplit(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s3 := &farS3{object: pattern.Object{Size: 32 * mib}, rate: 1e9}
		n := startFar(t, s3, []string{"alone"}, withParallel(8)).nodes["alone"]
		res, err := n.Open(t.Context(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		elapse(6 * time.Millisecond)
		ahead := peerop.Part{Key: get("k").Key, Pin: res.Info.Pin(), Bytes: getRange("k", 16*mib, 32*mib).Range}
		_, err = n.Perform(t.Context(), peerop.FetchAhead{Part: ahead})
		if err := errors.Join(err, check(res, s3.object)); err != nil || s3.gets != 1 {
			t.Errorf("%d GETs: %v", s3.gets, err)
		}
	})
}

// slowReader takes its time after each read, from the byte at from on.
type slowReader struct {
	io.ReadCloser
	from int64
	rate time.Duration // bytes per second
}

func (r *slowReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if r.from -= int64(n); r.from < 0 && r.rate > 0 {
		elapse(time.Duration(n) * time.Second / r.rate)
	}
	return n, err
}

func TestLargeObjectIsFetchedInParallel(t *testing.T) {
	const rate = 40e6
	alone := []string{"alone"}
	cases := map[string]struct {
		names      []string
		size       int64
		s3, reader time.Duration // bytes per second; 0 is no limit
		adjust     func(*node.Options)
		most       int     // GETs at once
		time       float64 // at most, as a share of one connection's
	}{
		"three nodes":   {three, 160 * mib, rate, 0, withParallel(8), 8, 0.3},
		"one node":      {alone, 50*mib + 3, rate, 0, withParallel(3), 3, 0.6},
		"turned off":    {alone, 25 * mib, rate, 0, withParallel(1), 1, 1.1},
		"two parts":     {alone, 16 * mib, rate, 0, withParallel(8), 1, 1.1},
		"a slow reader": {alone, 25 * mib, rate, 10e6, withParallel(8), 1, 4.1},
		"a fast S3":     {alone, 25 * mib, 1e9, 0, withParallel(8), 1, 2.2},
		"little memory": {alone, 25 * mib, rate, 0, func(o *node.Options) { o.FlightBytes = mib }, 1, 1.2},
	}
	for name, s := range cases {
		runInBubble(t, name, func(t *testing.T) {
			skipExtentsUnderRace(t, s.size)
			s3 := &farS3{object: pattern.Object{Size: s.size}, rate: s.s3}
			c := startFar(t, s3, s.names, s.adjust)
			began := time.Now()
			res, err := c.nodes[s.names[0]].Open(t.Context(), get(s3.object.Key))
			if err != nil {
				t.Fatal(err)
			}
			res.Body = &slowReader{res.Body, 4 * mib, s.reader} // as if a socket took the first bytes at once
			if err := check(res, s3.object); err != nil {
				t.Fatal(err)
			}
			share := time.Since(began).Seconds() / (float64(s.size) / float64(s.s3))
			synctest.Wait()
			if s3.most != s.most || share > s.time || s3.sent != s.size || s3.unpinned != 1 {
				t.Errorf("%s: %d GETs, %d at once and %d without If-Match, sent %d bytes of %d in %.2f times the time of one",
					name, s3.gets, s3.most, s3.unpinned, s3.sent, s.size, share)
			}
		})
	}
}

// The fetches end soon after a reader has left, or after S3 has replaced its version.
func TestParallelFetchEnds(t *testing.T) {
	for goneAt, want := range map[int64]error{0: nil, 88 * mib: object.ErrGone} {
		inBubble(t, func(t *testing.T) {
			s3 := &farS3{object: pattern.Object{Size: 200 * mib}, rate: 40e6, goneAt: goneAt}
			c := startFar(t, s3, three, withParallel(4))
			res, err := c.nodes[three[0]].Open(t.Context(), get(s3.object.Key))
			if err != nil {
				t.Fatal(err)
			}
			n, err := s3.object.CheckReader(io.LimitReader(res.Body, 89*mib), 0, 89*mib)
			if res.Body.Close(); !errors.Is(err, want) || err != nil && n != goneAt {
				t.Errorf("got %v after %d bytes, want %v", err, n, want)
			}
			elapse(time.Minute)
			for name, n := range c.nodes {
				if fetches, held := n.Flights(); fetches != 0 || held != 0 || n.ChunkFetchReaders() != 0 {
					t.Errorf("%s has %d chunk fetches with %d bytes", name, fetches, held)
				}
			}
			if s3.open != 0 || s3.sent > (89+4*8)*mib {
				t.Errorf("%d GETs are open, and %d bytes were sent", s3.open, s3.sent)
			}
		})
	}
}
