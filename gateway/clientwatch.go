package gateway

import (
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"rookery/internal/lib/sockets"
)

const (
	// watchFirst is when a Front first checks whether the client of a range is still connected. Many clients leave
	// after the first bytes of an open range, and the fetch of the next ones waits only briefly for that.
	watchFirst = 10 * time.Millisecond
	// watchEvery is the time until each other check. Most misses end sooner, and so cost no check.
	watchEvery = 50 * time.Millisecond
)

// clientWatch is the serve.ClientWatch of one connection. It detects that the client has closed its end while a request
// waits. Most requests end within watchEvery, and only postpone the connection's timer. After that time the kernel
// reports the close, so a long wait costs nothing. If the kernel cannot do that, the timer checks the socket regularly.
type clientWatch struct {
	socket     syscall.RawConn
	hangups    *sockets.Hangups
	readsRange atomic.Bool // the current request has a Range

	mu      sync.Mutex
	state   watchState
	gone    func()      // nil for watchStopped
	timer   *time.Timer // nil until the first request waits
	unwatch func()      // ends the kernel's watch; set for watchInKernel
}

type watchState uint8

const (
	watchStopped  watchState = iota // no request waits
	watchNew                        // the first check of a range is due
	watchChecked                    // the kernel's watch is due, or a check in its place
	watchInKernel                   // the kernel reports the close
)

// Start implements serve.ClientWatch.
func (w *clientWatch) Start(gone func()) {
	state, wait := watchChecked, watchEvery
	if w.readsRange.Load() {
		state, wait = watchNew, watchFirst
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state, w.gone = state, gone
	if w.timer == nil {
		w.timer = time.AfterFunc(wait, w.check)
	} else {
		w.timer.Reset(wait)
	}
}

// Stop implements serve.ClientWatch. It leaves the timer running, because postponing a running timer needs no system
// call, whereas starting one may have to wake the runtime's poller.
func (w *clientWatch) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopLocked()
}

func (w *clientWatch) stopLocked() {
	if w.state == watchInKernel {
		w.unwatch()
	}
	w.state, w.gone = watchStopped, nil
}

func (w *clientWatch) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.state == watchStopped, w.state == watchInKernel:
	case w.state == watchChecked && w.moveToKernel():
		w.state = watchInKernel
	case closedByClient(w.socket):
		go w.end()
	default:
		w.state = watchChecked
		w.timer.Reset(watchEvery)
	}
}

// moveToKernel reports whether the kernel has begun to watch the socket. The caller holds mu.
func (w *clientWatch) moveToKernel() bool {
	var err error
	w.unwatch, err = w.hangups.Watch(w.socket, w.end)
	return err == nil
}

// end is called when the client or the Front has left the connection. It cancels the request that waits, if there is
// one, and stops the timer.
func (w *clientWatch) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.gone != nil {
		w.gone()
	}
	w.stopLocked()
	if w.timer != nil {
		w.timer.Stop()
	}
}
