package model

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

// inClusters runs a test with one node and with three. S3 has no faults, so the client does not retry. Its timeout is
// shorter than the 10 s for which a node lets a request wait for a connection to S3.
func inClusters(t *testing.T, test func(*testing.T, *origin, *client)) {
	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d nodes", count), func(t *testing.T) {
			s3 := startOrigin(t, false)
			s3.add(unversioned, "other", 1) // creates the bucket
			test(t, s3, newClient(t, startNodes(t, s3, count), 1, 8*time.Second))
		})
	}
}

// mustRead performs a read that has to succeed. It may be called in any goroutine.
func (c *client) mustRead(t *testing.T, r read) {
	if x := c.do(t.Context(), r); x.err() != nil {
		t.Error(x.history())
	}
}

// The slow readers are more than the 50 connections that each node may have to the bucket.
func TestColdReadsBesideSlowReaders(t *testing.T) {
	inClusters(t, func(t *testing.T, s3 *origin, c *client) {
		slowly, hurry := context.WithCancel(t.Context())
		defer hurry()
		var ended sync.WaitGroup
		for i := 0; i < 200 && !t.Failed(); i++ {
			begun := make(chan struct{})
			begin := sync.OnceFunc(func() { close(begun) })
			r := read{object: s3.add(unversioned, fmt.Sprint("slow/", i), 32*mib), node: i, method: http.MethodGet}
			r.stopAt, r.stopEvery = piece, piece
			r.atStop = func() { begin(); _ = nodes.Pause(slowly, time.Second) }
			if i%10 != 0 { // every tenth reader goes on to the end, far beyond what sockets have buffered
				r.leaveAt = 4 * mib
			}
			ended.Go(func() { defer begin(); c.mustRead(t, r) })
			<-begun
		}

		var slowest time.Duration
		for i := range 40 {
			o := s3.add(unversioned, fmt.Sprint("cold/", i), []int64{700, 200 * kib, 3 * mib, 20 * mib}[i%4])
			began := time.Now()
			if c.mustRead(t, read{object: o, node: i, method: http.MethodGet}); t.Failed() {
				break
			}
			slowest = max(slowest, time.Since(began))
		}
		requests, sent := s3.cost("slow/")
		t.Logf("the slowest cold read took %v; the slow readers have cost %d requests and %d MiB",
			slowest.Round(time.Millisecond), requests, sent/mib)
		hurry()
		ended.Wait()
	})
}

// The streams are more than twice a node's disk. All pause together: near the start, and when their windows have grown.
func TestPausedStreamsAreFetchedOnce(t *testing.T) {
	testkit.Env(t, "ROOKERY_MODEL", "test-model")
	// An object's first GET is closed early and loses the bytes in its socket, so the cost depends on the buffer's size.
	withPinnedBuffers(t, func() { inClusters(t, pauseStreams) })
}

func pauseStreams(t *testing.T, s3 *origin, c *client) {
	const streams, size, limit = 12, 96 * mib, 1.1
	var paused, ended sync.WaitGroup
	resume := []chan struct{}{make(chan struct{}), make(chan struct{})}
	paused.Add(streams)
	for i := range streams {
		stops := 0
		r := read{object: s3.add(unversioned, fmt.Sprint("stream/", i), size), node: i, method: http.MethodGet}
		r.stopAt, r.stopEvery = mib, size/2
		r.atStop = func() { paused.Done(); <-resume[stops]; stops++ }
		ended.Go(func() {
			c.mustRead(t, r)
			for stops < len(resume) { // after a failure
				r.atStop()
			}
		})
	}
	for _, next := range resume {
		paused.Wait()
		t.Logf("in the pause S3 has sent %d MiB", s3.awaitQuiet(t.Context())/mib)
		paused.Add(streams)
		close(next)
	}
	ended.Wait()
	requests, sent := s3.cost("stream/")
	times := float64(sent) / (streams * size)
	t.Logf("%d requests and %d MiB, %.3f times the objects' bytes", requests, sent/mib, times)
	if times > limit {
		t.Errorf("S3 has sent %.3f times the objects' bytes, want at most %.1f", times, limit)
	}
}

// awaitQuiet waits until S3 has sent nothing for a second, and returns all bytes that it has sent.
func (s *origin) awaitQuiet(ctx context.Context) int64 {
	for before := int64(-1); ; {
		_, sent := s.cost("")
		if sent == before || nodes.Pause(ctx, time.Second) != nil {
			return sent
		}
		before = sent
	}
}
