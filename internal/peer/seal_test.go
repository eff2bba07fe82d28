package peer

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// testSealer returns a sealer whose keys are those of a connection with this secret.
func testSealer(secret string, pieces uint64) *sealer {
	return &sealer{pieces: pieces, export: func(label string, context []byte, length int) ([]byte, error) {
		sum := sha256.Sum256(slices.Concat([]byte(secret), []byte(label), context))
		return sum[:length], nil
	}}
}

// sealed returns a sealed frame with the bytes.
func (s *sealer) sealed(t *testing.T, data []byte) []byte {
	t.Helper()
	frame := appendHeader(nil, frameSealed, int64(frameTags+len(data)))
	frame = slices.Concat(frame, make([]byte, frameTags), data, []byte("the next 16 bytes"))
	end := len(frame) - len("the next 16 bytes")
	testkit.Must(t, s.seal(frame[:end]))
	if after := string(frame[end:]); after != "the next 16 bytes" {
		t.Fatalf("the bytes after the frame are %q", after)
	}
	return frame[:end]
}

// The construction is that of docs/dev/formats.md. The key changes in the middle of this frame, and the nonce goes on.
func TestSealedPiecesAreStandardGCM(t *testing.T) {
	plain := testObject(2*pieceBytes+5).Bytes(0, 2*pieceBytes+5)
	s := testSealer("secret", piecesPerKey-1)
	frame := s.sealed(t, plain)
	for i, keyNumber := range []byte{0, 1, 1} {
		key, _ := s.export("EXPORTER-rookery-sealed-frames", []byte{1, 0, 0, 0, 0, 0, 0, 0, keyNumber}, 16)
		block, err := aes.NewCipher(key)
		testkit.Must(t, err)
		gcm, err := cipher.NewGCM(block)
		testkit.Must(t, err)
		from, to := i*pieceBytes, min((i+1)*pieceBytes, len(plain))
		nonce := binary.BigEndian.AppendUint64(make([]byte, 4), piecesPerKey-1+uint64(i))
		got := slices.Concat(frame[headerBytes+frameTags:][from:to], frame[headerBytes+i*tagBytes:][:tagBytes])
		if !bytes.Equal(got, gcm.Seal(nil, nonce, plain[from:to], frame[:headerBytes])) {
			t.Errorf("piece %d differs", i)
		}
	}
}

// readSealed returns a body of a length that reads these frames, all of which a forger may have written.
func readSealed(t *testing.T, length int64, frames []byte) *body {
	t.Helper()
	client := NewClient(ClientOptions{Self: "asker", Identity: blank()})
	t.Cleanup(func() { client.Close() })
	near, far := net.Pipe()
	conn := &conn{
		frameConn: frameConn{Conn: near, raw: near, records: &recordReader{Conn: near}, sealer: testSealer("secret", 0)},
		node:      "owner", credentials: client.opts.Identity.latest(),
	}
	client.pool.add(conn)
	go func() {
		_, _ = far.Write(frames) // the reader may close the connection first
		far.Close()
	}()
	b := client.start(t.Context(), conn)
	t.Cleanup(func() { b.Close() })
	b.left = length
	return b
}

func TestForgedSealedFrames(t *testing.T) {
	const each, data = 3 * pieceBytes, headerBytes + frameTags
	o := testObject(3 * each)
	end := endFrame(appendFailure(beginFrame(nil, frameEnd), nil), 0)
	for _, c := range []struct {
		name  string
		forge func(f [][]byte) [][]byte
		right int64 // bytes before the first forged piece
		want  error
	}{
		{"unchanged", func(f [][]byte) [][]byte { return f }, o.Size, nil},
		{"swapped", func(f [][]byte) [][]byte { return [][]byte{f[0], f[2], f[1]} }, each, errTag},
		{"repeated", func(f [][]byte) [][]byte { return [][]byte{f[0], f[0], f[2]} }, each, errTag},
		{"left out", func(f [][]byte) [][]byte { return f[1:] }, 0, errTag},
		{"cut off", func(f [][]byte) [][]byte { return [][]byte{f[0], f[1][:len(f[1])-100]} }, 2*each - pieceBytes, io.ErrUnexpectedEOF},
		{"ended early", func(f [][]byte) [][]byte { return f[:2] }, 2 * each, errFrame},
		{"shortened by a piece", func(f [][]byte) [][]byte {
			appendHeader(f[1][:0], frameSealed, frameTags+each-pieceBytes)
			return [][]byte{f[0], f[1][:len(f[1])-pieceBytes], f[2]}
		}, each, errTag},
		{"a changed byte", func(f [][]byte) [][]byte { f[1][data+pieceBytes] ^= 1; return f }, each + pieceBytes, errTag},
		{"a changed last byte", func(f [][]byte) [][]byte { f[2][data+each-1] ^= 1; return f }, o.Size - pieceBytes, errTag},
		{"a changed tag", func(f [][]byte) [][]byte { f[0][headerBytes] ^= 1; return f }, 0, errTag},
		{"of another connection", func(f [][]byte) [][]byte {
			return [][]byte{testSealer("other", 0).sealed(t, o.Bytes(0, each)), f[1], f[2]}
		}, 0, errTag},
	} {
		for _, step := range []int{1000, pieceBytes, maxBulkBytes} {
			s, frames := testSealer("secret", 0), [][]byte(nil)
			for from := int64(0); from < o.Size; from += each {
				frames = append(frames, s.sealed(t, o.Bytes(from, from+each)))
			}
			b := readSealed(t, o.Size, slices.Concat(append(c.forge(frames), end)...))
			var got bytes.Buffer
			_, err := io.CopyBuffer(struct{ io.Writer }{&got}, b, make([]byte, step))
			n := int64(got.Len())
			if !errors.Is(err, c.want) || n > c.right || n <= c.right-each || o.Check(got.Bytes(), 0) != nil {
				t.Errorf("%s, in steps of %d: %d bytes and %v, want %d and %v", c.name, step, n, err, c.right, c.want)
			}
			if c.want != nil && (!errors.Is(err, object.ErrUnreachable) || b.client.pool.size() != 0) {
				t.Errorf("%s: %v, and %d connections are open", c.name, err, b.client.pool.size())
			}
		}
	}
}

// Each connection has its own keys, and no piece of one repeats.
func TestTheSameBytesAreSealedDifferently(t *testing.T) {
	withBodies(t, false)
	o := testObject(maxBulkBytes)
	s := startServer(t, ServerOptions{Handler: holder(o)})
	seen := map[string]bool{}
	for range 2 {
		tapped := &tap{}
		client := startClient(t, s.Addr().String(), ClientOptions{Dial: tapped.dial})
		for range 2 {
			a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
			testkit.Must(t, err)
			checkResult(t, a, o, 0, o.Size)
			wire := tapped.in.Bytes()
			last := string(wire[len(wire)-1000:][:100])
			if seen[last] || tapped.readable(o) > 0 {
				t.Error("the wire shows the object, or what it has shown before")
			}
			seen[last] = true
		}
		if conn := idleTo(t, client); conn.sealer.pieces != 2*maxBulkBytes/pieceBytes {
			t.Errorf("%d pieces were sealed", conn.sealer.pieces)
		}
	}
}

// A body may fail after its last frame was made. That frame is not sent, and the connection stays usable.
func TestADroppedFrameUsesNoNonce(t *testing.T) {
	withBodies(t, false)
	o := testObject(2 * pieceBytes)
	client, _ := startPair(t, func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
		a, err := holder(o)(ctx, req)
		if req.NoReadAhead {
			a.Body = &script{reads: []func([]byte) (int, error){gives(o, 0, o.Size), fails(object.ErrGone)}, closed: make(chan struct{})}
		}
		return a, err
	})
	if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{NoReadAhead: true}); !errors.Is(err, object.ErrGone) {
		t.Fatal(err)
	}
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{})
	testkit.Must(t, err)
	checkResult(t, a, o, 0, o.Size)
	if n := client.dials.Get(); n != 1 {
		t.Errorf("%d connections, want one", n)
	}
}

// A node in FIPS mode does not announce sealed frames, and must get none.
func TestNodesThatCannotSealGetNoSealedFrames(t *testing.T) {
	withBodies(t, false)
	o := testObject(object.ChunkBytes)
	s := startServer(t, ServerOptions{Handler: holder(o)})
	raw, err := dialTCP(t.Context(), s.Addr().String(), time.Minute)
	testkit.Must(t, err)
	defer raw.Close()
	id := identity(t, "asker")
	fips := frameConn{Conn: tls.Client(raw, id.readTLS(id.latest(), "owner")), raw: raw}
	self := hello{protocol: Protocol, minProtocol: MinProtocol, name: "asker", want: "owner"}
	asked, err := appendRequest(beginFrame(nil, frameRequest), request{read: &object.ReadRequest{Key: keyOf(o)}})
	testkit.Must(t, err, fips.send(append(endFrame(self.append(beginFrame(nil, frameHello)), 0), endFrame(asked, 0)...), time.Minute))
	for ended := false; !ended; {
		kind, length, err := fips.readHeader()
		ended = kind == frameEnd
		testkit.Must(t, err)
		if _, err := io.CopyN(io.Discard, fips, int64(length)); err != nil || kind > frameWait {
			t.Fatalf("a frame of type %d: %v", kind, err)
		}
	}
}

// Paused readers get bulk buffers at the owner only within half of its memory for buffers.
func TestBulkBuffersAreBoundedByMemory(t *testing.T) {
	withBodies(t, false)
	const most = 5 * bulkBufferBytes
	o := testObject(1 << 30)
	endless := func(context.Context, *object.ReadRequest) (*object.Result, error) {
		return &object.Result{Info: infoOf(o), Length: o.Size, Body: io.NopCloser(o.Reader())}, nil
	}
	s := startServer(t, ServerOptions{BufferBytes: most, Handler: handlerFunc(endless)})
	client := startClient(t, s.Addr().String(), ClientOptions{})
	frames := map[int]int{}
	for range 12 {
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		testkit.Must(t, err)
		defer a.Body.Close()
		b := a.Body.(*body)
		testkit.Must(t, b.nextFrame(time.Time{}))
		frames[b.data.left]++
	}
	if bulk := frames[maxBulkBytes]; bulk < 1 || bulk*bulkBufferBytes > most/2 || frames[maxDataBytes] == 0 {
		t.Errorf("the readers' frames by length: %v", frames)
	}
}
