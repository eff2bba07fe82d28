package sockets

import (
	"cmp"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Hangups reports sockets whose other side has stopped sending, even if they have unread bytes or a goroutine is
// reading them. All sockets share one epoll(7) instance and one goroutine, which exist only while a socket is watched.
// The zero value is ready. Safe for concurrent use.
type Hangups struct {
	mu      sync.Mutex
	epoll   *epoll // nil while watches is empty
	watches map[int32]func()
	lastID  int32
}

// Watch calls hungUp once, in a new goroutine, when the other side closes its sending side, or when the connection
// fails or is shut down. Closing the socket is not reported. A socket can have one watch at a time.
//
// The caller must call stop exactly once. A call of hungUp that has been started may still run after that.
func (h *Hangups) Watch(socket syscall.RawConn, hungUp func()) (stop func(), err error) {
	h.mu.Lock()
	if h.epoll == nil {
		if h.epoll, err = startEpoll(h.report); err != nil {
			h.mu.Unlock()
			return nil, err
		}
		h.watches = make(map[int32]func())
	}
	h.lastID++
	e, id := h.epoll, h.lastID
	h.watches[id] = hungUp
	h.mu.Unlock()
	if err := e.control(unix.EPOLL_CTL_ADD, socket, id); err != nil {
		h.remove(id)
		return nil, err
	}
	return func() {
		_ = e.control(unix.EPOLL_CTL_DEL, socket, id) // fails only on a closed socket, which the kernel has removed
		h.remove(id)
	}, nil
}

// remove forgets a watch. After the last one it closes the epoll instance.
func (h *Hangups) remove(id int32) {
	h.mu.Lock()
	delete(h.watches, id)
	e, isLast := h.epoll, len(h.watches) == 0
	if isLast {
		h.epoll, h.watches = nil, nil
	}
	h.mu.Unlock()
	if isLast {
		e.close()
	}
}

func (h *Hangups) report(id int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if hungUp := h.watches[id]; hungUp != nil {
		go hungUp()
	}
}

// epoll is an epoll instance and the goroutine that reads its events. That goroutine waits in the runtime's poller, so
// it needs no thread.
type epoll struct {
	fd     int
	file   *os.File // of fd
	reader sync.WaitGroup
}

// startEpoll returns an epoll that calls report with the id of each event.
func startEpoll(report func(id int32)) (*epoll, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	_ = unix.SetNonblock(fd, true) // if this fails, so does SetDeadline
	e := &epoll{fd: fd, file: os.NewFile(uintptr(fd), "epoll")}
	raw, err := e.file.SyscallConn()
	// Only a file that the runtime's poller has accepted supports deadlines.
	if err = cmp.Or(err, e.file.SetDeadline(time.Time{})); err != nil {
		e.close()
		return nil, err
	}
	e.reader.Go(func() {
		_ = raw.Read(func(uintptr) bool { e.drain(report); return false }) // returns when the file is closed
	})
	return e, nil
}

// drain reports the events that are ready. Without a timeout, epoll_wait is never interrupted.
func (e *epoll) drain(report func(id int32)) {
	var events [64]unix.EpollEvent
	for n := len(events); n == len(events); {
		n, _ = unix.EpollWait(e.fd, events[:], 0)
		for i := range n {
			report(events[i].Fd)
		}
	}
}

// control adds or removes a socket. Its event carries an id instead of the descriptor, which the kernel may reuse.
func (e *epoll) control(operation int, socket syscall.RawConn, id int32) error {
	var failed error
	err := socket.Control(func(fd uintptr) {
		event := unix.EpollEvent{Events: unix.EPOLLRDHUP | unix.EPOLLONESHOT, Fd: id}
		failed = os.NewSyscallError("epoll_ctl", unix.EpollCtl(e.fd, operation, int(fd), &event))
	})
	return cmp.Or(err, failed)
}

func (e *epoll) close() {
	_ = e.file.Close() // nothing was written
	e.reader.Wait()
}
