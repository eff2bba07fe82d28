package peer

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// canned is a connection with scripted input, followed by io.EOF. It accepts all output.
type canned struct {
	mu     sync.Mutex
	in     bytes.Reader
	out    bytes.Buffer
	closed bool
}

func newCanned(b []byte) *canned {
	c := &canned{}
	c.in.Reset(b)
	return c
}

func (c *canned) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return 0, net.ErrClosed
	}
	return c.in.Read(p)
}

func (c *canned) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return 0, net.ErrClosed
	}
	return c.out.Write(p)
}

func (c *canned) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return nil
}

func (c *canned) LocalAddr() net.Addr              { return &net.UnixAddr{Name: "canned"} }
func (c *canned) RemoteAddr() net.Addr             { return &net.UnixAddr{Name: "canned"} }
func (c *canned) SetDeadline(time.Time) error      { return nil }
func (c *canned) SetReadDeadline(time.Time) error  { return nil }
func (c *canned) SetWriteDeadline(time.Time) error { return nil }

// FuzzHello checks that a decoded hello or welcome is the same after encoding and
// decoding it again.
func FuzzHello(f *testing.F) {
	self := hello{protocol: 3, minProtocol: 2, name: "rook-0", want: "rook-1", fingerprint: "ring1"}
	f.Add(self.append(nil))
	f.Add(appendWelcome(nil, refusedStranger, &self))
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, err := decodeHello(b); err == nil {
			again, err := decodeHello(h.append(nil))
			if err != nil || again != h {
				t.Errorf("%+v became %+v: %v", h, again, err)
			}
			if len(h.name) > maxNameBytes || len(h.want) > maxNameBytes || len(h.fingerprint) > maxFingerprintBytes {
				t.Errorf("a field beyond its maximum: %+v", h)
			}
		}
		if why, h, err := decodeWelcome(b); err == nil {
			again, same, err := decodeWelcome(appendWelcome(nil, why, &h))
			if err != nil || again != why || same != h {
				t.Errorf("%v %+v became %v %+v: %v", why, h, again, same, err)
			}
			_ = why.String()
			_ = checkHello(&self, &h)
		}
	})
}

// FuzzFailure checks that a decoded failure is within its bounds, and the same after
// encoding and decoding it again.
func FuzzFailure(f *testing.F) {
	for _, err := range []error{
		nil, object.ErrGone, object.ErrBusy, io.EOF, &object.OriginError{Status: 503, Code: "SlowDown", Message: "m", RetryAfter: 7},
		&object.OriginError{Status: 404, Remembered: time.Minute},
	} {
		f.Add(appendFailure(nil, err))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		in := fieldsOf(b)
		failed := in.failure()
		if !in.Done() {
			return
		}
		written := appendFailure(nil, failed)
		if len(written) > maxEndBytes {
			t.Errorf("%d bytes", len(written))
		}
		again := fieldsOf(written)
		same := again.failure()
		if again.Failed() || (same == nil) != (failed == nil) || same != nil && kindOf(same) != kindOf(failed) {
			t.Errorf("%v became %v", failed, same)
		}
		if origin, ok := errors.AsType[*object.OriginError](failed); ok {
			if origin.RetryAfter > maxRetrySeconds || origin.Status > maxStatus ||
				len(origin.Code) > maxCodeBytes || len(origin.Message) > maxMessageBytes {
				t.Errorf("a field beyond its maximum: %+v", origin)
			}
		}
	})
}

// FuzzBody reads a body from arbitrary input. The client must return no more than the
// announced length, return io.EOF only after a complete body and its end frame, and hold
// no buffer at the end.
func FuzzBody(f *testing.F) {
	data := func(b []byte) []byte {
		frame := append(make([]byte, headerBytes+sumsBytes), b...)
		sealData(frame, 0, frameData)
		return frame
	}
	wait := beginFrame(nil, frameWait)
	end := func(err error) []byte { return endFrame(appendFailure(beginFrame(nil, frameEnd), err), 0) }
	f.Add(int64(6), bytes.Join([][]byte{data([]byte("abc")), wait, data([]byte("def")), end(nil)}, nil), 2)
	f.Add(int64(3), bytes.Join([][]byte{data([]byte("abc")), end(object.ErrGone)}, nil), 100)
	f.Add(int64(1<<20), bytes.Join([][]byte{data(make([]byte, maxDataBytes)), end(nil)}, nil), 1<<20)
	f.Add(int64(5), bytes.Join([][]byte{data([]byte("abc")), data([]byte("abc"))}, nil), 0)
	f.Fuzz(func(t *testing.T, length int64, frames []byte, piece int) {
		if length <= 0 {
			return
		}
		client := NewClient(ClientOptions{Self: "asker", Identity: blank(), Resolve: func(string) (string, bool) { return "", false }})
		defer client.Close()
		raw := newCanned(frames)
		conn := &conn{frameConn: frameConn{Conn: raw, raw: raw}, node: "owner", credentials: client.opts.Identity.latest()}
		client.pool.add(conn)
		b := client.start(t.Context(), conn)
		b.left = length
		var got int64
		var err error
		buf := make([]byte, min(max(piece, 1), 1<<17))
		for reads := 0; err == nil; reads++ {
			var n int
			n, err = b.Read(buf)
			if got += int64(n); reads > len(frames)+int(min(got, int64(len(frames))))+2 {
				t.Fatal("the body does not end")
			}
		}
		if got > length || errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) && got != length {
			t.Errorf("%d bytes of %d, then %v", got, length, err)
		}
		b.Close()
		if used := client.buffers.Used.Load(); used != 0 {
			t.Errorf("%d bytes of buffers held", used)
		}
	})
}

// FuzzSession sends arbitrary requests. The server must answer with well-formed frames,
// end the session, and hold no buffer at the end.
func FuzzSession(f *testing.F) {
	o := testObject(100_000)
	req := func(a *object.ReadRequest) []byte {
		b, err := appendRequest(beginFrame(nil, frameRequest), request{read: a, budget: time.Second})
		if err != nil {
			f.Fatal(err)
		}
		return endFrame(b, 0)
	}
	info := infoOf(o)
	pin := info.Pin()
	f.Add(req(&object.ReadRequest{Key: keyOf(o)}), int64(0))
	f.Add(req(&object.ReadRequest{Key: keyOf(o), HeadOnly: true}), int64(1))
	f.Add(req(&object.ReadRequest{Key: keyOf(o), Pin: &pin, Range: object.Range{Kind: object.FromTo, First: 5, Last: 99_000}}), int64(1))
	f.Add(append(req(&object.ReadRequest{Key: keyOf(o)}), req(&object.ReadRequest{Key: keyOf(o)})...), int64(0))
	f.Add(beginFrame(nil, frameWait), int64(0))
	batch, _ := appendToBatch(beginFrame(nil, frameBatch), readOf("100/hit"))
	batch, _ = appendToBatch(batch, readOf("100/miss"))
	f.Add(endFrame(batch, 0), int64(0))
	hit := func(req *object.ReadRequest, most int64) *object.Result {
		if req.Key.Name != "100/hit" {
			return nil
		}
		return hitOfNamed(req, most)
	}
	f.Fuzz(func(t *testing.T, b []byte, budget int64) {
		l := newPipes()
		s := Serve(ServerOptions{
			Listener: l, Identity: blank(), Self: "owner", Member: everyone, Handler: holder(o), Hit: hit,
			BufferBytes: budget, Metrics: metrics.NewSet(), Log: slog.New(slog.DiscardHandler),
		})
		defer s.Close()
		raw := newCanned(b)
		session := newSession(s, raw)
		session.frameConn.Conn, session.peer = raw, "asker"
		session.serve()
		raw.mu.Lock()
		defer raw.mu.Unlock()
		if used := s.buffers.Used.Load(); used != 0 {
			t.Errorf("%d bytes of buffers held", used)
		}
		out := raw.out.Bytes()
		for len(out) > 0 {
			if len(out) < headerBytes {
				return // the last frame may be truncated
			}
			kind, length, err := parseHeader((*[headerBytes]byte)(out))
			if err != nil || kind != frameHead && kind != frameData && kind != frameEnd && kind != frameWait && kind != frameHit {
				t.Fatalf("frame of type %d and %d bytes: %v", kind, length, err)
			}
			out = out[min(len(out), headerBytes+length):]
		}
	})
}
