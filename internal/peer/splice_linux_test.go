package peer

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
)

// keptBytes is UncheckedAbove of the tests' clients.
const keptBytes = 256 << 10

// startUnchecked starts a server and a client that both want unchecked frames.
func startUnchecked(t *testing.T, h handlerFunc, o ClientOptions) (*Client, *Server) {
	t.Helper()
	withBodies(t, true)
	s := startServer(t, ServerOptions{Handler: h, Unchecked: true})
	o.UncheckedAbove = keptBytes
	return startClient(t, s.Addr().String(), o), s
}

func openRelayed(t *testing.T, c *Client, o pattern.Object, rng object.Range) *object.Result {
	t.Helper()
	a, err := c.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o), Range: rng, Relayed: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Body.Close() })
	return a
}

// relay reads a body as a gateway does: from spans where it has some. Like a full socket, it often takes only a part.
type relay struct {
	body    io.Reader
	random  *rand.Rand
	spliced int64
}

func newRelay(body io.Reader) *relay { return &relay{body: body, random: rand.New(rand.NewPCG(1, 2))} }

func (r *relay) Read(p []byte) (int, error) {
	p = p[:1+r.random.IntN(len(p))]
	spans, ok := r.body.(object.SpanReader)
	if !ok || r.random.IntN(8) == 0 {
		return r.body.Read(p)
	}
	span := spans.Span(int64(len(p)))
	if span.Length == 0 {
		return r.body.Read(p)
	}
	n, err := syscall.Read(int(span.FD), p[:span.Length])
	spans.Skip(int64(n))
	r.spliced += int64(n)
	return n, err
}

// Bytes travel without CRCs only if both nodes want that, and the client's node will keep none of them.
func TestWhichBodiesAreUnchecked(t *testing.T) {
	for _, c := range []struct {
		name                          string
		clear, client, owner, relayed bool
		size                          int64
		want                          bool
	}{
		{"all conditions", true, true, true, true, keptBytes + 1, true},
		{"in TLS", false, true, true, true, keptBytes + 1, false},
		{"the client wants CRCs", true, false, true, true, keptBytes + 1, false},
		{"the owner wants CRCs", true, true, false, true, keptBytes + 1, false},
		{"the bytes are kept", true, true, true, false, keptBytes + 1, false},
		{"the hot set may keep the object", true, true, true, true, keptBytes, false},
	} {
		o := testObject(c.size)
		pin := new(infoOf(o)).Pin()
		for name, req := range map[string]object.ReadRequest{
			"whole":  {},
			"pinned": {Pin: &pin, Range: object.Range{Kind: object.FromTo, Last: o.Size - 1}},
		} {
			t.Run(c.name+", "+name, func(t *testing.T) {
				withBodies(t, c.clear)
				s := startServer(t, ServerOptions{Handler: holder(o), Unchecked: c.owner})
				var options ClientOptions
				if c.client {
					options.UncheckedAbove = keptBytes
				}
				client := startClient(t, s.Addr().String(), options)
				req.Key, req.Relayed = keyOf(o), c.relayed
				a, err := client.Open(t.Context(), "owner", &req)
				if err != nil {
					t.Fatal(err)
				}
				checkResult(t, a, o, 0, o.Size)
				if n := client.counters.unchecked.Get(); n > 0 != c.want {
					t.Errorf("%d bytes were unchecked", n)
				}
			})
		}
	}
}

func TestUncheckedBodiesAreSpliced(t *testing.T) {
	o := testObject(3*object.ChunkBytes + 777)
	for kind, handler := range map[string]handlerFunc{"in a file": holder(o), "in memory": unstored(holder(o))} {
		t.Run(kind, func(t *testing.T) {
			client, _ := startUnchecked(t, handler, ClientOptions{})
			for _, r := range [][2]int64{
				{0, o.Size}, {1, o.Size - 1}, {object.ChunkBytes - 1, o.Size}, {5, 6}, {9, minClearBytes + 9}, {0, maxDataBytes + 1},
			} {
				from, to := r[0], r[1]
				body := newRelay(openRelayed(t, client, o, object.Range{Kind: object.FromTo, First: from, Last: to - 1}).Body)
				if _, err := o.CheckReader(body, from, to); err != nil {
					t.Fatal(r, err)
				}
				if length := to - from; length > object.ChunkBytes && body.spliced < length/2 {
					t.Errorf("%v: only %d bytes were spliced", r, body.spliced)
				}
			}
			if n := client.dials.Get(); n != 1 {
				t.Errorf("%d connections, want one", n)
			}
		})
	}
}

// changing is a body whose file is changed behind the reader, at a byte. It may fail there too.
type changing struct {
	*storedBody
	at, pos int64
	err     error
}

func (b *changing) Span(most int64) object.Span {
	if b.pos >= b.at && b.err != nil {
		return object.Span{}
	}
	return b.storedBody.Span(most)
}

func (b *changing) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	return b.storedBody.Read(p)
}

func (b *changing) Skip(n int64) {
	b.storedBody.Skip(n)
	if b.pos += n; b.pos == b.at {
		_, _ = b.of.file.WriteAt([]byte("changed"), b.at-100) // after an error the body is complete, and the test fails
	}
}

// If a file has changed while it was sent, the reader must not get a complete body, nor continue at another node.
func TestAChangedFileEndsAnUncheckedBody(t *testing.T) {
	for _, c := range []struct {
		name       string
		chunks, at int64
		err        error
	}{
		{"in the first chunk", 3, 1, nil},
		{"in the last chunk", 3, 3, nil},
		{"before the owner fails", 3, 2, object.ErrUnreachable},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := testObject(c.chunks * object.ChunkBytes)
			stored := holder(o)
			client, _ := startUnchecked(t, func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
				a, err := stored(ctx, req)
				a.Body = &changing{storedBody: a.Body.(*storedBody), at: c.at * object.ChunkBytes, err: c.err}
				return a, err
			}, ClientOptions{})
			body := openRelayed(t, client, o, object.Range{}).Body
			var got int64
			var err error
			for buf, spans := make([]byte, pipeBytes), body.(object.SpanReader); err == nil && got < o.Size; {
				var n int
				if span := spans.Span(pipeBytes); span.Length > 0 {
					n, err = syscall.Read(int(span.FD), buf[:span.Length])
					spans.Skip(int64(n))
				} else {
					n, err = body.Read(buf[:1000])
				}
				got += int64(n)
			}
			if got == o.Size || !errors.Is(err, errFileChanged) || errors.Is(err, object.ErrUnreachable) {
				t.Errorf("%d bytes of %d, then %v", got, o.Size, err)
			}
		})
	}
}

// When the owner is lost, the reader has had only right bytes, and may continue elsewhere.
func TestAnOwnerIsLostWithinAnUncheckedBody(t *testing.T) {
	o := testObject(32 * object.ChunkBytes)
	client, server := startUnchecked(t, holder(o), ClientOptions{})
	a := openRelayed(t, client, o, object.Range{})
	body := newRelay(a.Body)
	if _, err := o.CheckReader(io.LimitReader(body, object.ChunkBytes+5), 0, object.ChunkBytes+5); err != nil {
		t.Fatal(err)
	}
	server.Close()
	if n, err := o.CheckReader(body, object.ChunkBytes+5, o.Size); !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("%d more bytes, then %v", n, err)
	}
	a.Body.Close()
	if held := client.buffers.Used.Load(); held != 0 {
		t.Errorf("%d bytes are still held", held)
	}
}

// Paused readers hold pipes only within the memory for buffers, and leave no bytes in them for the next reader.
func TestPipesAreBoundedByMemory(t *testing.T) {
	o := testObject(2 * object.ChunkBytes)
	client, _ := startUnchecked(t, holder(o), ClientOptions{BufferBytes: 4 * pipeBytes})
	var paused []*object.Result
	for i, want := range []bool{true, true, false, false} {
		a := openRelayed(t, client, o, object.Range{})
		_, err := io.ReadFull(a.Body, make([]byte, maxDataBytes))
		testkit.Must(t, err)
		if span := a.Body.(object.SpanReader).Span(1); span.IsPipe != want {
			t.Errorf("reader %d has a pipe: %t", i, span.IsPipe)
		}
		paused = append(paused, a)
	}
	if _, err := o.CheckReader(newRelay(paused[3].Body), maxDataBytes, o.Size); err != nil {
		t.Error(err)
	}
	for _, a := range paused {
		a.Body.Close()
	}
	if held := client.buffers.Used.Load(); held != 0 {
		t.Errorf("%d bytes are still held", held)
	}
	for _, pipe := range client.pipes.idle {
		if n, _ := pipe.Read(make([]byte, 1)); n > 0 {
			t.Fatal("an idle pipe has bytes")
		}
	}
	next := newRelay(openRelayed(t, client, o, object.Range{}).Body)
	if _, err := o.CheckReader(next, 0, o.Size); err != nil || next.spliced == 0 {
		t.Errorf("the next reader spliced %d bytes: %v", next.spliced, err)
	}
}

// A client takes no unchecked frame that it has not asked for.
func TestUnrequestedUncheckedFramesAreRefused(t *testing.T) {
	o := testObject(object.ChunkBytes)
	client, _ := startUnchecked(t, holder(o), ClientOptions{})
	a := openRelayed(t, client, o, object.Range{})
	a.Body.(*body).unchecked = false
	if n, err := o.CheckReader(a.Body, 0, o.Size); n != 0 || !errors.Is(err, errFrame) {
		t.Errorf("%d bytes, %v", n, err)
	}
}
