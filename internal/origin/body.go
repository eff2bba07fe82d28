package origin

import (
	"errors"
	"io"
	"sync"

	"rookery/internal/origin/s3client"
)

// trialBytes is how many bytes of a body must arrive to show that an origin can send bodies, and not only headers.
const trialBytes = 64 << 10

// watched wraps a response body, and reports to the circuit breaker, once, whether the transfer has succeeded. Closing
// the body releases the request's slot in the concurrency limit.
type watched struct {
	io.ReadCloser
	admission *admission
	cancel    func() // ends the request
	came      int64
	paused    bool // the reader has paused, so S3 may have closed the connection as idle
	settling  sync.Once
	closing   sync.Once
}

// Pause implements object.Slot.
func (w *watched) Pause() (needed <-chan struct{}, resume func()) {
	w.paused = true
	own := make(chan struct{})
	return own, w.admission.slot.offer(nil, func() { close(own) })
}

func (w *watched) Read(p []byte) (int, error) {
	a := w.admission
	n, err := w.ReadCloser.Read(p)
	before := w.came
	w.came += int64(n)
	if err == nil {
		passesTrial := before < trialBytes && w.came >= trialBytes
		if passesTrial && a.breaker.proven(a.pass) {
			w.settling.Do(nothing)
		}
	} else if w.isFailure(err) {
		w.settle(err)
	} else {
		w.settle(nil)
	}
	return n, a.explain(err)
}

// isFailure reports whether the error that ended the body counts as a failure of the origin.
//
// A connection that breaks after it has delivered trialBytes counts only if another replica could send the rest. The
// reason is that a load balancer breaks all its connections when it restarts, and counting them all would open the
// breaker. If the origin really is down, the GETs that resume the broken bodies will fail and be counted.
func (w *watched) isFailure(err error) bool {
	if w.paused || errors.Is(err, io.EOF) {
		return false
	}
	return w.came < trialBytes || errors.Is(err, s3client.ErrSilent) || w.admission.Failover != nil
}

func (w *watched) settle(err error) { w.settling.Do(func() { w.admission.settle(err) }) }

func (w *watched) Close() error {
	err := w.ReadCloser.Close()
	w.settle(nil)
	w.closing.Do(func() {
		w.cancel()
		w.admission.leave()
	})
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
