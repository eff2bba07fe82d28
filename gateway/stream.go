package gateway

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/serve"
)

// closeWait is how long the end of a stream may wait for its client.
const closeWait = time.Second

// streams owns the running streams, because an http.Server forgets hijacked connections.
type streams struct {
	ctx     context.Context // ends with EndStreams
	end     context.CancelFunc
	mu      sync.Mutex // orders running.Add before running.Wait
	running sync.WaitGroup
	open    *serve.SlowReaders // they hold connections, but none of the resources of requests
}

// enter returns false after EndStreams. Otherwise the caller must call running.Done.
func (s *streams) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	s.running.Add(1)
	return true
}

// EndStreams ends the long responses and WebSockets, waits for them, and refuses new ones. It belongs before the
// shutdown of the servers, and takes about a second if a client has stalled.
func (g *Gateway) EndStreams() {
	g.streams.mu.Lock()
	g.streams.end()
	g.streams.mu.Unlock()
	g.streams.running.Wait()
}

// stream is a running serve.Stream.
type stream struct {
	gateway *Gateway
	x       *serve.Exchange
	ctx     context.Context
	cancel  context.CancelFunc
	sent    atomic.Int64
}

// serveStream sends a response that is a stream. With HTTP/1 it takes the connection over and continues in a new
// goroutine, which frees net/http's buffers and the stack that the request has grown.
func (g *Gateway) serveStream(w http.ResponseWriter, r *http.Request, x *serve.Exchange) {
	x.BeginStream()
	if !g.streams.enter() {
		x.EndStream(0, nil)
		panic(http.ErrAbortHandler) // the client tries another node, as after a refused connection
	}
	s := &stream{gateway: g, x: x}
	s.ctx, s.cancel = context.WithCancel(g.streams.ctx)
	setHeader(w.Header(), x.HeaderFields())
	if x.Stream().Socket != nil {
		s.upgrade(w, r)
		return
	}
	control := http.NewResponseController(w)
	conn, _, err := control.Hijack()
	if err == nil {
		head := headOf(w.Header())
		go s.run(func() error { return s.sendOnConn(conn, head) })
		return
	}
	defer context.AfterFunc(r.Context(), s.cancel)()
	s.run(func() error {
		return s.sendBody(&bodySender{s, w, control.Flush, control.SetWriteDeadline})
	})
}

// run calls send, and then ends the stream.
func (s *stream) run(send func() error) {
	defer s.gateway.streams.running.Done()
	var client serve.SlowReader
	client.Reset(s.x, s.cancel)
	s.gateway.streams.open.Enter(&client)
	defer s.gateway.streams.open.Leave(&client)
	var err error
	defer func() {
		if failure := recover(); failure != nil {
			s.gateway.log.Error("stream failed", "panic", failure, "stack", string(debug.Stack()))
		}
		s.cancel()
		s.x.EndStream(s.sent.Load(), err)
	}()
	err = send()
}

// onCancel calls f when the stream's context ends. stop prevents that, or waits for f.
func (s *stream) onCancel(f func()) (stop func()) {
	done := make(chan struct{})
	prevent := context.AfterFunc(s.ctx, func() { defer close(done); f() })
	return func() {
		if !prevent() {
			<-done
		}
	}
}

func (s *stream) count(bytes int) {
	s.sent.Add(int64(bytes))
	s.x.Limits().ChargeStream(bytes)
}

// headOf returns the head of a response whose body ends with its connection (RFC 9112 §6.3).
func headOf(header http.Header) []byte {
	header.Set("Connection", "close")
	header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	head := bytes.NewBufferString("HTTP/1.1 200 OK\r\n")
	_ = header.Write(head) // a Buffer does not fail
	return append(head.Bytes(), "\r\n"...)
}

func (s *stream) sendOnConn(conn net.Conn, head []byte) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer closeSoon(conn)
	watcher.Go(func() {
		_, _ = conn.Read(make([]byte, 1)) // the client has nothing more to send, so any result ends the stream
		s.cancel()
	})
	to := &bodySender{s, conn, func() error { return nil }, conn.SetWriteDeadline}
	if err := to.write(head); err != nil {
		return err
	}
	return s.sendBody(to)
}

// closeSoon closes a connection within closeWait. TLS alone would wait five seconds to send its last record.
func closeSoon(conn net.Conn) {
	defer time.AfterFunc(closeWait, func() { _ = underneath(conn).Close() }).Stop()
	_ = conn.Close() // its error no longer matters
}

func (s *stream) sendBody(to *bodySender) error {
	defer s.onCancel(func() { _ = to.deadline(time.Now().Add(closeWait)) })()
	if err := to.write(nil); err != nil { // sends the header of HTTP/2
		return err
	}
	return s.x.Stream().Body(s.ctx, to)
}

// bodySender implements serve.Sender for a connection, or for a stream of HTTP/2.
type bodySender struct {
	*stream
	w        io.Writer
	flush    func() error
	deadline func(time.Time) error // fails only on a dead connection
}

func (b *bodySender) Send(message []byte) error {
	err := b.write(message)
	if err == nil {
		b.count(len(message))
	}
	return err
}

func (b *bodySender) write(p []byte) (err error) {
	until := time.Now().Add(b.gateway.timeouts.Stall)
	_ = b.deadline(until)
	if err := b.ctx.Err(); err != nil { // after the deadline, which may have replaced that of sendBody
		return err
	}
	if len(p) > 0 {
		_, err = b.w.Write(p)
	}
	if err == nil {
		err = b.flush()
	}
	if err == nil {
		_ = b.deadline(time.Time{}) // HTTP/2 would end the stream between two writes
	}
	return stalled(err, until)
}

// stalled marks the error of a write that has lasted until its deadline.
func stalled(err error, until time.Time) error {
	if err != nil && !time.Now().Before(until) {
		return fmt.Errorf("%w: %w", serve.ErrTooSlow, err)
	}
	return err
}
