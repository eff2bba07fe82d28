package origin

import (
	"errors"
	"io"
	"sync/atomic"

	"rookery/internal/origin/s3client"
)

// trialBytes is how many bytes of a body must arrive to show that an origin can send bodies, and not only headers.
const trialBytes = 64 << 10

// body wraps a response body, and reports to the circuit breaker, once, whether the transfer has succeeded. Closing
// the body releases the request's slot in the concurrency limit.
type body struct {
	io.ReadCloser
	request             *request
	came                int64
	paused              bool // the reader has paused, so S3 may have closed the connection as idle
	isSettled, isClosed atomic.Bool
}

// Pause implements object.Slot.
func (b *body) Pause() (needed <-chan struct{}, resume func()) {
	b.paused = true
	own := make(chan struct{})
	return own, b.request.slot.offer(nil, func() { close(own) })
}

func (b *body) Read(p []byte) (int, error) {
	r := b.request
	n, err := b.ReadCloser.Read(p)
	passesTrial := b.came < trialBytes && b.came+int64(n) >= trialBytes
	b.came += int64(n)
	switch {
	case err != nil && b.isFailure(err):
		b.settle(err)
	case err != nil:
		b.settle(nil)
	case passesTrial && r.breaker.proven(r.pass):
		b.isSettled.Store(true)
	}
	return n, r.explain(err)
}

// isFailure reports whether the error that ended the body counts as a failure of the origin.
//
// A connection that breaks after it has delivered trialBytes counts only if another replica could send the rest. The
// reason is that a load balancer breaks all its connections when it restarts, and counting them all would open the
// breaker. If the origin really is down, the GETs that resume the broken bodies will fail and be counted.
func (b *body) isFailure(err error) bool {
	if b.paused || errors.Is(err, io.EOF) {
		return false
	}
	return b.came < trialBytes || errors.Is(err, s3client.ErrSilent) || b.request.Failover != nil
}

func (b *body) settle(err error) {
	if !b.isSettled.Swap(true) {
		b.request.settle(err)
	}
}

func (b *body) Close() error {
	err := b.ReadCloser.Close()
	b.settle(nil)
	if !b.isClosed.Swap(true) {
		b.request.leave()
	}
	return err
}

// releasing is a response body that calls leave when it is closed.
type releasing struct {
	io.ReadCloser
	leave func()
}

func (p *releasing) Close() error {
	defer p.leave()
	return p.ReadCloser.Close()
}
