package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

func TestDisconnectCancelsTheHandler(t *testing.T) {
	waiting, woken := make(chan struct{}), make(chan error, 1)
	client, _ := startPair(t, func(ctx context.Context, _ *object.ReadRequest) (*object.Result, error) {
		close(waiting)
		<-ctx.Done()
		woken <- ctx.Err()
		return nil, ctx.Err()
	})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-waiting
		cancel()
	}()
	if _, err := client.Open(ctx, "owner", &object.ReadRequest{}); !errors.Is(err, context.Canceled) ||
		errors.Is(err, object.ErrUnreachable) {
		t.Errorf("the client's error after its cancel: %v", err)
	}
	if err := <-woken; !errors.Is(err, context.Canceled) {
		t.Errorf("the handler's context ended with %v", err)
	}
}

// openScript requests o from an owner that has only the first frame. The rest of the body
// blocks until its context ends.
func openScript(t *testing.T, ctx context.Context, client *Client) *object.Result {
	t.Helper()
	a, err := client.Open(ctx, "owner", &object.ReadRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(a.Body, make([]byte, maxDataBytes)); err != nil {
		t.Fatal(err)
	}
	return a
}

// hangingHandler returns one frame of a large body, then waits for its context.
func hangingHandler(closed chan struct{}) handlerFunc {
	o := testObject(10 << 20)
	return func(ctx context.Context, _ *object.ReadRequest) (*object.Result, error) {
		return &object.Result{Info: infoOf(o), Length: o.Size, Body: &script{
			closed: closed,
			reads:  []func([]byte) (int, error){gives(o, 0, maxDataBytes), hangs(ctx)},
		}}, nil
	}
}

func TestCancelInTheMiddleOfABody(t *testing.T) {
	closed := make(chan struct{})
	client, _ := startPair(t, hangingHandler(closed))
	ctx, cancel := context.WithCancel(t.Context())
	a := openScript(t, ctx, client)
	go cancel()
	if _, err := a.Body.Read(make([]byte, 1)); !errors.Is(err, context.Canceled) {
		t.Errorf("read after the cancel: %v", err)
	}
	<-closed
	a.Body.Close()
}

func TestClosingABodyEarlyCancelsTheHandler(t *testing.T) {
	closed := make(chan struct{})
	set := metrics.NewSet()
	s := startServer(t, ServerOptions{Handler: hangingHandler(closed)})
	client := startClient(t, s.Addr().String(), ClientOptions{Metrics: set})
	a := openScript(t, t.Context(), client)
	a.Body.Close()
	<-closed
	if _, err := a.Body.Read(make([]byte, 1)); !errors.Is(err, errBodyClosed) {
		t.Errorf("read of a closed body: %v", err)
	}
	a.Body.Close() // a second Close must have no effect
	if n := client.pool.size(); n != 0 {
		t.Errorf("%d connections left after an aborted answer", n)
	}
}

func TestAServerKilledInTheMiddleOfABody(t *testing.T) {
	closed := make(chan struct{})
	client, s := startPair(t, hangingHandler(closed))
	a := openScript(t, t.Context(), client)
	go s.Close()
	if _, err := io.ReadFull(a.Body, make([]byte, maxDataBytes)); !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("the rest of the body: %v", err)
	}
	<-closed
	a.Body.Close()
}

func TestAClosedClientEndsItsAnswers(t *testing.T) {
	closed := make(chan struct{})
	client, _ := startPair(t, hangingHandler(closed))
	a := openScript(t, t.Context(), client)
	client.Close()
	if _, err := a.Body.Read(make([]byte, 1)); !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("read after the client's Close: %v", err)
	}
	<-closed
	a.Body.Close()
	if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{}); !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("request after the client's Close: %v", err)
	}
}

func TestShutdownLetsAnswersFinish(t *testing.T) {
	o := testObject(2 * maxDataBytes)
	begun, goOn := make(chan struct{}), make(chan struct{})
	client, s := startPair(t, func(context.Context, *object.ReadRequest) (*object.Result, error) {
		return &object.Result{Info: infoOf(o), Length: o.Size, Body: &script{
			closed: make(chan struct{}),
			reads: []func([]byte) (int, error){gives(o, 0, maxDataBytes), func(p []byte) (int, error) {
				close(begun)
				<-goOn
				return gives(o, maxDataBytes, o.Size)(p)
			}},
		}}, nil
	})
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{})
	if err != nil {
		t.Fatal(err)
	}
	<-begun
	down := make(chan error)
	go func() { down <- s.Shutdown(t.Context()) }()
	<-s.draining
	close(goOn)
	checkResult(t, a, o, 0, o.Size)
	if err := <-down; err != nil {
		t.Errorf("shutdown: %v", err)
	}
	if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{}); !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("request after the shutdown: %v", err)
	}
}

func TestShutdownAbortsAnswersAtItsDeadline(t *testing.T) {
	closed := make(chan struct{})
	client, s := startPair(t, hangingHandler(closed))
	a := openScript(t, t.Context(), client)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Shutdown(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("shutdown: %v", err)
	}
	<-closed
	a.Body.Close()
}

// TestPipelinedRequestsCloseTheConnection sends a request ahead. The owner reads while its response waits, to detect
// that the client has disconnected, so it cannot keep such requests for later.
func TestPipelinedRequestsCloseTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		canceled := make(chan struct{})
		s := startServer(t, ServerOptions{
			Listener: newPipes(),
			Handler: handlerFunc(func(ctx context.Context, _ *object.ReadRequest) (*object.Result, error) {
				<-ctx.Done()
				close(canceled)
				return nil, ctx.Err()
			}),
		})
		near, far := net.Pipe()
		defer near.Close()
		session := newSession(s, far)
		session.frameConn.Conn, session.peer = far, "asker"
		var served sync.WaitGroup
		served.Go(session.serve)
		served.Go(func() { _, _ = io.Copy(io.Discard, near) })
		req, err := appendRequest(beginFrame(nil, frameRequest), request{read: &object.ReadRequest{HeadOnly: true}})
		if err != nil {
			t.Fatal(err)
		}
		endFrame(req, 0)
		for range 2 {
			if _, err := near.Write(req); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		<-canceled
		served.Wait()
	})
}
