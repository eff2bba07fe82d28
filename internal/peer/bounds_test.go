package peer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

func TestAnswersAreBounded(t *testing.T) {
	const most = 3
	o := testObject(1000)
	set := metrics.NewSet()
	begun, release := make(chan struct{}), make(chan struct{})
	s := startServer(t, ServerOptions{
		MaxResponses: most, Metrics: set,
		Handler: handlerFunc(func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
			if req.RequestID == "waits" {
				begun <- struct{}{}
				<-release
			}
			return holder(o)(ctx, req)
		}),
	})
	client := startClient(t, s.Addr().String(), ClientOptions{})
	var waiting sync.WaitGroup
	for range most {
		waiting.Go(func() {
			a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o), RequestID: "waits"})
			if err != nil {
				t.Error(err)
				return
			}
			checkResult(t, a, o, 0, o.Size)
		})
		<-begun
	}
	for range 3 {
		if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)}); !errors.Is(err, object.ErrBusy) ||
			errors.Is(err, object.ErrUnreachable) {
			t.Errorf("%v, want busy", err)
		}
	}
	if n := count(set, `rookery_limits_hit_total{limit="peer_answers"}`); n != 3 {
		t.Errorf("%d refusals counted, want 3", n)
	}
	close(release)
	waiting.Wait()
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	if err != nil {
		t.Fatal(err)
	}
	checkResult(t, a, o, 0, o.Size)
	if n := s.responses.Load(); n > 1 { // the client may have the last response before the server has ended it
		t.Errorf("%d answers in progress", n)
	}
}

// TestSlowReadersHoldSmallBuffers checks that the owner holds one small buffer for a slow
// client once there are too many large ones, and that the client holds none.
func TestSlowReadersHoldSmallBuffers(t *testing.T) {
	for budget, each := range map[int64]int64{0: bufferBytes, 1: smallBufferBytes, bufferBytes: bufferBytes} {
		t.Run(fmt.Sprint(budget), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := testObject(1 << 20)
				p := newPipes()
				s := startServer(t, ServerOptions{Listener: p, Handler: holder(o), BufferBytes: budget})
				id := identity(t, "asker")
				id.latest().sessions = nil
				c := NewClient(ClientOptions{
					Self: "asker", Identity: id, Dial: p.dial,
					Resolve: func(string) (string, bool) { return "", true }, ClearBodies: clearBodies,
				})
				defer c.Close()
				a, err := c.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				synctest.Wait()
				gathered := int64(0)
				if each == bufferBytes {
					gathered = bufferBytes // of one send, under TLS
				}
				if got := s.buffers.Used.Load(); got != each+gathered {
					t.Errorf("the owner holds %d bytes, want %d", got, each+gathered)
				}
				if got := c.buffers.Used.Load(); got != 0 {
					t.Errorf("the client holds %d bytes", got)
				}
				checkResult(t, a, o, 0, o.Size)
				synctest.Wait()
				if got := s.buffers.Used.Load() + c.buffers.Used.Load(); got != 0 {
					t.Errorf("%d bytes are still held at the end", got)
				}
			})
		})
	}
}

// TestWaitingRequestsHoldNoBuffer checks both sides while the owner waits for S3.
func TestWaitingRequestsHoldNoBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		o := testObject(100)
		client, s := startPiped(t, func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
			<-release
			return holder(o)(ctx, req)
		})
		var requests sync.WaitGroup
		for range 10 {
			requests.Go(func() {
				a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
				if err != nil {
					t.Error(err)
					return
				}
				checkResult(t, a, o, 0, o.Size)
			})
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if got := s.buffers.Used.Load() + client.buffers.Used.Load(); got != 0 {
			t.Errorf("%d bytes held", got)
		}
		close(release)
		requests.Wait()
	})
}

// TestSlowReadersOfOtherNodesHoldSmallBuffers checks that a client that reads in small
// steps holds a small buffer, and none if it reads in steps of at least that size. The
// rest of a frame stays in the connection.
func TestSlowReadersOfOtherNodesHoldSmallBuffers(t *testing.T) {
	for _, c := range []struct{ takes, holds int64 }{{1, smallBufferBytes}, {pieceBytes, 0}, {pieceBytes + 1, 0}, {maxDataBytes, 0}} {
		o := testObject(1 << 20)
		client, _ := startPair(t, unstored(holder(o)))
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err != nil {
			t.Fatal(err)
		}
		took, err := a.Body.Read(make([]byte, c.takes))
		if got := client.buffers.Used.Load(); err != nil || got != c.holds {
			t.Errorf("after %d bytes were read, %d are held, want %d: %v", took, got, c.holds, err)
		}
		a.Offset, a.Length = int64(took), o.Size-int64(took)
		checkResult(t, a, o, int64(took), o.Size)
		if got := client.buffers.Used.Load(); got != 0 {
			t.Errorf("%d bytes are still held at the end", got)
		}
	}
}

// TestAWrongPieceOfAFrame changes a byte. The reader gets the pieces before it and then
// an error.
func TestAWrongPieceOfAFrame(t *testing.T) {
	o := testObject(maxDataBytes)
	frame := append(make([]byte, headerBytes+sumsBytes), o.Bytes(0, o.Size)...)
	sealData(frame, 0, frameData)
	frame[len(frame)-1] ^= 1
	client := startClient(t, "", ClientOptions{})
	raw := newCanned(frame)
	conn := &conn{frameConn: frameConn{Conn: raw, raw: raw}, node: "owner", credentials: client.opts.Identity.latest()}
	client.pool.add(conn)
	b := client.start(t.Context(), conn)
	defer b.Close()
	b.left = o.Size
	n, err := o.CheckReader(&fixedReads{b, make([]byte, pieceBytes)}, 0, o.Size)
	if n != 3*pieceBytes || !errors.Is(err, errCRC) {
		t.Errorf("%d right bytes and %v, want three pieces and a wrong one", n, err)
	}
}
