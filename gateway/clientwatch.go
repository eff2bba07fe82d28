package gateway

import (
	"sync"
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

// clientWatch calls gone when the client has closed its end of the connection. Most requests end within
// watchEvery. From then on the kernel reports the close, so a long wait costs nothing. If the kernel cannot do that,
// the checks go on.
type clientWatch struct {
	socket  syscall.RawConn
	hangups *sockets.Hangups
	gone    func()

	mu      sync.Mutex
	timer   *time.Timer
	unwatch func() // ends the kernel's watch; set for watchInKernel
	state   watchState
}

type watchState uint8

const (
	watchNew      watchState = iota // the first check of a range is due
	watchChecked                    // the kernel's watch is due, or a check in its place
	watchInKernel                   // the kernel reports the close
	watchStopped
)

// watchClient is Request.Watch.
func (c *frontConn) watchClient(gone func()) (stop func() bool) {
	w := &clientWatch{socket: c.socket, hangups: &c.front.hangups, gone: gone}
	w.mu.Lock()
	defer w.mu.Unlock()
	c.lastWatch.Store(w)
	if c.readsRange.Load() {
		w.timer = time.AfterFunc(watchFirst, w.check)
	} else {
		w.state, w.timer = watchChecked, time.AfterFunc(watchEvery, w.check)
	}
	return w.stop
}

func (w *clientWatch) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.state == watchStopped:
	case w.state == watchChecked && w.moveToKernel():
		w.state = watchInKernel
	case closedByClient(w.socket):
		go w.leave()
	default:
		w.state = watchChecked
		w.timer.Reset(watchEvery)
	}
}

// moveToKernel reports whether the kernel has begun to watch the socket. The caller holds mu.
func (w *clientWatch) moveToKernel() bool {
	var err error
	w.unwatch, err = w.hangups.Watch(w.socket, w.leave)
	return err == nil
}

// leave stops the watch and calls gone, unless the watch is stopped already.
func (w *clientWatch) leave() {
	if w.stop() {
		w.gone()
	}
}

// stop reports whether this call has stopped the watch.
func (w *clientWatch) stop() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	was := w.state
	w.state = watchStopped
	w.timer.Stop()
	if was == watchInKernel {
		w.unwatch()
	}
	return was != watchStopped
}
