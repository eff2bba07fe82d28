package peer

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"go.uber.org/goleak"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(bothModes{m}) }

// clearBodies is the ClearBodies option of the tests' clients and servers.
var clearBodies bool

// bothModes runs all tests twice: with ClearBodies off, and on.
type bothModes struct{ tests *testing.M }

func (b bothModes) Run() int {
	code := b.tests.Run()
	if code != 0 || flag.Lookup("test.fuzz").Value.String() != "" || flag.Lookup("test.list").Value.String() != "" {
		return code
	}
	fmt.Println("second run, with objects' bytes outside of TLS:")
	clearBodies = true
	return b.tests.Run()
}

// withBodies sets clearBodies until the test ends.
func withBodies(t *testing.T, clear bool) {
	before := clearBodies
	clearBodies = clear
	t.Cleanup(func() { clearBodies = before })
}

var testKey = []byte("a gossip key of 32 bytes, exactly")

// handlerFunc is a Handler for reads.
type handlerFunc func(ctx context.Context, req *object.ReadRequest) (*object.Result, error)

func (f handlerFunc) Perform(ctx context.Context, op peerop.Operation) (*object.Result, error) {
	return f(ctx, callOf(op).ReadRequest)
}

// Open sends a read.
func (c *Client) Open(ctx context.Context, node string, req *object.ReadRequest) (*object.Result, error) {
	return c.Do(ctx, node, peerop.Read{ReadRequest: req})
}

func identity(t testing.TB, node string) *Identity {
	t.Helper()
	id, err := DeriveIdentity([][]byte{testKey}, "", node, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// blank returns an identity for connections without TLS.
func blank() *Identity {
	id := new(Identity)
	id.credentials.Store(new(credentials))
	return id
}

func everyone(string) bool { return true }

// startServer starts a server on loopback as the node "owner", unless o has other values.
func startServer(t testing.TB, o ServerOptions) *Server {
	t.Helper()
	if o.Listener == nil {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		o.Listener = l
	}
	if o.Self == "" {
		o.Self = "owner"
	}
	if o.Identity == nil {
		o.Identity = identity(t, o.Self)
	}
	if o.Member == nil {
		o.Member = everyone
	}
	o.ClearBodies = clearBodies
	s := Serve(o)
	t.Cleanup(func() { s.Close() })
	return s
}

// startClient returns a client as the node "asker" that sends every request to addr.
func startClient(t testing.TB, addr string, o ClientOptions) *Client {
	t.Helper()
	if o.Self == "" {
		o.Self = "asker"
	}
	if o.Identity == nil {
		o.Identity = identity(t, o.Self)
	}
	if o.Resolve == nil {
		o.Resolve = func(string) (string, bool) { return addr, true }
	}
	// Long timeouts for busy machines. Tests of timeouts set their own.
	if o.ConnectTimeout == 0 {
		o.ConnectTimeout = 20 * time.Second
	}
	if o.FirstByte == 0 {
		o.FirstByte = 20 * time.Second
	}
	o.ClearBodies = clearBodies
	c := NewClient(o)
	t.Cleanup(func() { c.Close() })
	return c
}

// startPair starts a server and a client of it.
func startPair(t testing.TB, h handlerFunc) (*Client, *Server) {
	t.Helper()
	s := startServer(t, ServerOptions{Handler: h})
	return startClient(t, s.Addr().String(), ClientOptions{}), s
}

func testObject(size int64) pattern.Object {
	return pattern.Object{Bucket: "b", Key: "some/key", Version: "v1", Size: size}
}

func infoOf(o pattern.Object) object.Info {
	etag := `"` + o.Version + `"`
	return object.Info{
		Version: object.VersionOf(etag, o.Size), Size: o.Size, ETag: etag,
		LastModified: time.Unix(1_700_000_000, 0).UTC(), Validated: time.Unix(1_800_000_000, 5).UTC(),
		Header: []object.Field{{Name: "Content-Type", Value: "text/plain"}, {Name: "X-Amz-Meta-A", Value: "b"}},
	}
}

func keyOf(o pattern.Object) object.Key { return object.Key{Bucket: o.Bucket, Name: o.Key} }

// holder returns a handler that has all of o in a file.
func holder(o pattern.Object) handlerFunc {
	stored := sync.OnceValues(func() (*storedObject, error) { return newStoredObject(o) })
	return func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		a := &object.Result{Info: infoOf(o), Source: object.SourceHot, Outcome: object.Hit}
		if req.HeadOnly {
			return a, nil
		}
		from, to, err := req.Range.Resolve(o.Size)
		if err != nil {
			return nil, err
		}
		a.Offset, a.Length = from, to-from
		if a.Length > 0 {
			file, err := stored()
			if err != nil {
				return nil, err
			}
			a.Body = &storedBody{SectionReader: io.NewSectionReader(o.Reader(), from, to-from), of: file, from: from}
		}
		return a, nil
	}
}

// checkResult reads a result to its end and checks every byte.
func checkResult(t testing.TB, a *object.Result, o pattern.Object, from, to int64) {
	t.Helper()
	if a.Offset != from || a.Length != to-from {
		t.Errorf("answer has bytes [%d, %d), want [%d, %d)", a.Offset, a.Offset+a.Length, from, to)
	}
	body := a.Body
	if body == nil {
		body = io.NopCloser(bytes.NewReader(nil))
	}
	if _, err := o.CheckReader(body, from, to); err != nil {
		t.Error(err)
	}
	if err := body.Close(); err != nil {
		t.Error(err)
	}
}

// script is a body whose reads are scripted. It closes closed when it is closed.
type script struct {
	reads  []func(p []byte) (int, error)
	closed chan struct{}
	once   sync.Once
}

func (s *script) Read(p []byte) (int, error) {
	if len(s.reads) == 0 {
		return 0, io.EOF
	}
	n, err := s.reads[0](p)
	s.reads = s.reads[1:]
	return n, err
}

func (s *script) Close() error {
	s.once.Do(func() { close(s.closed) })
	return nil
}

// gives is a read that returns bytes of o.
func gives(o pattern.Object, from, to int64) func([]byte) (int, error) {
	return func(p []byte) (int, error) { return copy(p, o.Bytes(from, to)), nil }
}

// fails is a read that returns an error.
func fails(err error) func([]byte) (int, error) {
	return func([]byte) (int, error) { return 0, err }
}

// hangs is a read that blocks until ctx ends.
func hangs(ctx context.Context) func([]byte) (int, error) {
	return func([]byte) (int, error) {
		<-ctx.Done()
		return 0, ctx.Err()
	}
}

// count returns the value of a counter.
func count(set *metrics.Set, name string) int { return int(set.GetOrCreateCounter(name).Get()) }

// idleTo takes an idle connection to the owner from the pool.
func idleTo(t testing.TB, c *Client) *conn {
	t.Helper()
	conn, err := c.pool.get(t.Context(), "owner", false, false)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// Addr returns the listener's address.
func (s *Server) Addr() net.Addr { return s.opts.Listener.Addr() }
