package dialer

import (
	"context"
	"net"
	"time"
)

// race runs the attempts to open one connection. The next attempt starts when an attempt fails, or after a delay.
type race struct {
	dialer    *Dialer
	network   string
	addresses []string

	errs    []error // one entry for each attempt that has started; the entry is nil while the attempt runs
	running int
	results chan result
}

// result is the outcome of the attempt for addresses[index].
type result struct {
	index int
	conn  net.Conn
	err   error
}

// run returns the first connection that opens, and its address. If no connection opens, run returns nil, and r.errs
// holds the error of each address.
func (r *race) run(ctx context.Context) (net.Conn, string) {
	ctx, cancel := context.WithCancel(ctx)
	defer r.closeLosers()
	defer cancel()
	r.results = make(chan result)
	for r.startNext(ctx); r.running > 0; r.startNext(ctx) {
		select {
		case <-time.After(r.dialer.delay):
		// No case for ctx.Done is needed, because every attempt sends its result when ctx ends.
		case ended := <-r.results:
			r.running--
			if ended.err == nil {
				r.failOvertaken(ended.index)
				return ended.conn, r.addresses[ended.index]
			}
			r.errs[ended.index] = ended.err
			if ctx.Err() == nil {
				r.dialer.failures.add(r.addresses[ended.index], r.dialer.now())
			}
		}
	}
	return nil, ""
}

// startNext starts the next attempt, if an address is left.
func (r *race) startNext(ctx context.Context) {
	index := len(r.errs)
	if index == len(r.addresses) {
		return
	}
	r.errs = append(r.errs, nil)
	r.running++
	go func() {
		conn, err := r.dialer.single.DialContext(ctx, r.network, r.addresses[index])
		r.results <- result{index, conn, err}
	}()
}

// failOvertaken records a failure for each address that the winning attempt has overtaken: the address was tried
// earlier, but its attempt is still running.
func (r *race) failOvertaken(winner int) {
	for i, err := range r.errs[:winner] {
		if err == nil {
			r.dialer.failures.add(r.addresses[i], r.dialer.now())
		}
	}
}

// closeLosers waits for the cancelled attempts, and closes any connections that they have opened despite the
// cancellation.
func (r *race) closeLosers() {
	for range r.running {
		if ended := <-r.results; ended.err == nil {
			ended.conn.Close()
		}
	}
}
