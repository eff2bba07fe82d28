package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
)

// tap records all bytes on the connections that a client dials, and can change received
// ones.
type tap struct {
	mu       sync.Mutex
	in, out  bytes.Buffer
	received func(c *tappedConn, p []byte) // called with received bytes before the client gets them; may be nil
}

type tappedConn struct {
	net.Conn
	of *tap
}

func (t *tap) dial(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := dialTCP(ctx, addr, timeout)
	if err != nil {
		return nil, err
	}
	return &tappedConn{Conn: conn, of: t}, nil
}

func (c *tappedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	c.of.in.Write(p[:n])
	if c.of.received != nil {
		c.of.received(c, p[:n])
	}
	return n, err
}

func (c *tappedConn) Write(p []byte) (int, error) {
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	c.of.out.Write(p)
	return c.Conn.Write(p)
}

func (t *tap) read([]byte) (int, error) { return 0, io.EOF }

// ends returns the index in p, the bytes received last, of the last byte of what, or -1.
func (t *tap) ends(what, p []byte) int {
	i := bytes.Index(t.in.Bytes(), what)
	if i < 0 {
		return -1
	}
	return max(-1, i+len(what)-1-(t.in.Len()-len(p)))
}

// has reports whether some bytes are visible on the wire, in either direction.
func (t *tap) has(p []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return bytes.Contains(t.in.Bytes(), p) || bytes.Contains(t.out.Bytes(), p)
}

// readable returns how many KiB of o are visible on the wire.
func (t *tap) readable(o pattern.Object) (kib int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var unseen [1 << 16][][]byte // the pieces of o, by their first two bytes
	for piece := range slices.Chunk(o.Bytes(0, o.Size/1024*1024), 1024) {
		first := binary.LittleEndian.Uint16(piece)
		unseen[first] = append(unseen[first], piece)
	}
	for _, wire := range [][]byte{t.in.Bytes(), t.out.Bytes()} {
		for ; len(wire) >= 1024; wire = wire[1:] {
			pieces := unseen[binary.LittleEndian.Uint16(wire)]
			for i, piece := range pieces {
				if bytes.Equal(wire[:1024], piece) {
					pieces[i] = nil
					kib++
				}
			}
		}
	}
	return kib
}

// unstored returns bodies that are not in a file, like those from S3.
func unstored(h handlerFunc) handlerFunc {
	return func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
		a, err := h(ctx, req)
		if err == nil && a.Body != nil {
			a.Body = struct{ io.ReadCloser }{a.Body}
		}
		return a, err
	}
}

// TestOnlyObjectBytesAreUnencrypted checks that objects' bytes are visible on the wire
// only if both nodes have ClearBodies, and that nothing else ever is.
func TestOnlyObjectBytesAreUnencrypted(t *testing.T) {
	o := testObject(object.ChunkBytes + 3*object.BlockBytes)
	if testkit.RaceEnabled {
		o.Size = 3 * object.BlockBytes
	}
	o.Version = "a-version-of-the-object" // a short ETag would occur in megabytes of ciphertext by chance
	kinds := map[string]handlerFunc{"stored": holder(o), "not stored": unstored(holder(o))}
	for _, c := range []struct {
		name             string
		requester, owner bool
		kib              int64
	}{
		{"neither has ClearBodies", false, false, 0},
		{"only the client has ClearBodies", true, false, 0},
		{"only the owner has ClearBodies", false, true, 0},
		{"both have ClearBodies", true, true, o.Size / 1024},
	} {
		for kind, handler := range kinds {
			t.Run(c.name+", "+kind, func(t *testing.T) {
				withBodies(t, c.owner)
				s := startServer(t, ServerOptions{Handler: handler, Fingerprint: "the ring's fingerprint"})
				withBodies(t, c.requester)
				tapped := &tap{}
				client := startClient(t, s.Addr().String(), ClientOptions{Dial: tapped.dial, Fingerprint: "the ring's fingerprint"})
				for range 2 { // the second on the same connection
					a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o), RequestID: "request-1"})
					if err != nil {
						t.Fatal(err)
					}
					checkResult(t, a, o, 0, o.Size)
				}
				if n := client.dials.Get(); n != 1 {
					t.Errorf("%d connections, want one", n)
				}
				if kib := tapped.readable(o); kib != c.kib {
					t.Errorf("%d KiB of the object are visible, want %d", kib, c.kib)
				}
				info := infoOf(o)
				for _, secret := range []string{o.Key, "request-1", info.ETag, info.Header[0].Name, info.Header[0].Value, "fingerprint"} {
					if tapped.has([]byte(secret)) {
						t.Errorf("%q is visible", secret)
					}
				}
			})
		}
	}
}

// TestNoRequestMakesAnOwnerSendInClear asks for unencrypted frames in sessions that have not agreed on them.
func TestNoRequestMakesAnOwnerSendInClear(t *testing.T) {
	o := testObject(object.ChunkBytes)
	for _, c := range []struct{ requester, owner bool }{{false, false}, {true, false}, {false, true}} {
		for _, r := range []request{{blocks: true}, {uncheckedAbove: 1}, {blocks: true, uncheckedAbove: 1}} {
			withBodies(t, c.owner)
			s := startServer(t, ServerOptions{Handler: holder(o)})
			raw, err := dialTCP(t.Context(), s.Addr().String(), time.Minute)
			testkit.Must(t, err)
			defer raw.Close()
			id := identity(t, "asker")
			conn := frameConn{Conn: tls.Client(raw, id.readTLS(id.latest(), "owner")), raw: raw}
			self := hello{protocol: Protocol, minProtocol: MinProtocol, name: "asker", want: "owner"}
			self.clear, self.unchecked, r.read = c.requester, true, &object.ReadRequest{Key: keyOf(o)}
			asked, err := appendRequest(beginFrame(nil, frameRequest), r)
			frames := append(endFrame(self.append(beginFrame(nil, frameHello)), 0), endFrame(asked, 0)...)
			testkit.Must(t, err, conn.send(frames, time.Minute))
			for kind := frameHello; kind != frameEnd; {
				var length int
				if kind, length, err = conn.readHeader(); err != nil || kind.isClear() {
					t.Fatalf("%+v, %+v: got a frame of type %d and the error %v, want frames within TLS", c, r, kind, err)
				}
				_, err = io.CopyN(io.Discard, conn, int64(length))
				testkit.Must(t, err)
			}
		}
	}
}

// TestASmallBodyStaysInTLS checks that bodies below minClearBytes are encrypted.
func TestASmallBodyStaysInTLS(t *testing.T) {
	o := testObject(minClearBytes - 1)
	tapped := &tap{}
	s := startServer(t, ServerOptions{Handler: unstored(holder(o))})
	client := startClient(t, s.Addr().String(), ClientOptions{Dial: tapped.dial})
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	if err != nil {
		t.Fatal(err)
	}
	checkResult(t, a, o, 0, o.Size)
	if kib := tapped.readable(o); kib != 0 {
		t.Errorf("%d KiB are visible", kib)
	}
}

// TestAChangedByteOnTheWire changes a byte outside of TLS. The reader must get no byte of
// its piece. After a wrong block the client accepts no blocks for a while.
func TestAChangedByteOnTheWire(t *testing.T) {
	withBodies(t, true)
	o := testObject(2 * object.ChunkBytes)
	const at = object.ChunkBytes + 5*object.BlockBytes + 100
	for kind, handler := range map[string]handlerFunc{"stored": holder(o), "not stored": unstored(holder(o))} {
		t.Run(kind, func(t *testing.T) {
			before, now := o.Bytes(at-64, at), time.Now()
			line := &tap{}
			line.received = func(_ *tappedConn, p []byte) {
				if i := line.ends(before, p); i >= 0 {
					p[i] ^= 1
				}
			}
			s := startServer(t, ServerOptions{Handler: handler})
			client := startClient(t, s.Addr().String(), ClientOptions{Dial: line.dial, Now: func() time.Time { return now }})
			read := func() (int64, error) {
				a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
				if err != nil {
					t.Fatal(err)
				}
				defer a.Body.Close()
				return o.CheckReader(a.Body, 0, o.Size)
			}
			n, err := read()
			if !errors.Is(err, errCRC) || !errors.Is(err, object.ErrUnreachable) || n > at || n < at-2*object.BlockBytes {
				t.Errorf("%d right bytes and %v, want an error within a block of %d", n, err, at)
			}
			line.received = nil
			for _, after := range []time.Duration{0, distrustTime} {
				now = now.Add(after)
				body := &body{conn: &conn{frameConn: frameConn{clear: line.read}}}
				if got, want := client.acceptBlocks(body), kind != "stored" || after > 0; got != want {
					t.Errorf("after %v the client accepts blocks: %v, want %v", after, got, want)
				}
				client.refuseBlocks(body)
				if n, err := read(); n != o.Size || err != nil {
					t.Errorf("%v later: %d bytes and %v", after, n, err)
				}
			}
		})
	}
}

// TestACutInTheMiddleOfClearBytes closes the connection within a body, whose reader must
// get an error.
func TestACutInTheMiddleOfClearBytes(t *testing.T) {
	withBodies(t, true)
	o := testObject(object.ChunkBytes)
	for kind, handler := range map[string]handlerFunc{"stored": holder(o), "not stored": unstored(holder(o))} {
		for _, at := range []int64{10, object.BlockBytes, o.Size / 2, o.Size - 10} {
			t.Run(kind, func(t *testing.T) {
				line := &tap{}
				line.received = func(c *tappedConn, p []byte) {
					if line.ends(o.Bytes(at-10, at), p) >= 0 {
						c.Conn.Close()
					}
				}
				s := startServer(t, ServerOptions{Handler: handler})
				client := startClient(t, s.Addr().String(), ClientOptions{Dial: line.dial})
				a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
				if err != nil {
					t.Fatal(err)
				}
				defer a.Body.Close()
				small := &fixedReads{a.Body, make([]byte, 4096)}
				if n, err := o.CheckReader(small, 0, o.Size); n == o.Size || !errors.Is(err, object.ErrUnreachable) {
					t.Errorf("%d bytes of %d, then %v", n, o.Size, err)
				}
			})
		}
	}
}

// TestBlockReadersAreBoundedByMemory checks that slow readers of blocks hold large
// buffers only within BufferBytes, and that further readers hold small ones.
func TestBlockReadersAreBoundedByMemory(t *testing.T) {
	withBodies(t, true)
	o := testObject(object.ChunkBytes)
	s := startServer(t, ServerOptions{Handler: holder(o)})
	client := startClient(t, s.Addr().String(), ClientOptions{BufferBytes: 2 * bufferBytes})
	var results []*object.Result
	for _, held := range []int64{bufferBytes, 2 * bufferBytes, 2*bufferBytes + smallBufferBytes, 2*bufferBytes + 2*smallBufferBytes} {
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := a.Body.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		if got := client.buffers.Used.Load(); got != held {
			t.Errorf("%d readers hold %d bytes, want %d", len(results)+1, got, held)
		}
		results = append(results, a)
	}
	for _, a := range results {
		a.Body.Close()
	}
	if held, readers := client.buffers.Used.Load(), client.blockReaders.Load(); held != 0 || readers != 0 {
		t.Errorf("at the end %d bytes are held, and %d readers accept blocks", held, readers)
	}
}

// TestSilenceWithinClearBytes checks that a node may be silent within clear bytes for as
// long as before a frame: longer if it shows signs of life on another connection.
func TestSilenceWithinClearBytes(t *testing.T) {
	o := testObject(maxDataBytes)
	frame := append(make([]byte, headerBytes+sumsBytes), o.Bytes(0, o.Size)...)
	sealData(frame, 0, frameClear)
	for _, c := range []struct {
		name  string
		alive time.Duration // when the node gives a sign of life on another connection
		ends  time.Duration // after the last byte
	}{
		{"a silent node", 0, 3 * time.Second},
		{"a busy node", 2 * time.Second, 5 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := NewClient(ClientOptions{Self: "asker", Identity: blank()})
				defer client.Close()
				near, far := net.Pipe()
				conn := &conn{
					frameConn: frameConn{Conn: near, raw: near, clear: near.Read},
					node:      "owner", credentials: client.opts.Identity.latest(),
				}
				client.pool.add(conn)
				b := client.start(t.Context(), conn)
				defer b.Close()
				b.left = o.Size
				go func() {
					far.Write(frame[:len(frame)/2])
					time.Sleep(2 * time.Second)
					far.Write(frame[len(frame)/2 : len(frame)-1])
					if c.alive > 0 {
						time.Sleep(c.alive)
						client.liveness.heard("owner")
					}
				}()
				within(t, 2*time.Second+c.ends, func() {
					if n, err := b.Read(make([]byte, maxDataBytes)); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
						t.Errorf("%d bytes, %v", n, err)
					}
				})
			})
		})
	}
}
