package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
)

// fromMemory returns a handler that has all of o in memory, and never waits.
func fromMemory(o pattern.Object) handlerFunc {
	info, data := infoOf(o), o.Bytes(0, o.Size)
	return func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		a := &object.Result{Info: info, Source: object.SourceHot, Outcome: object.Hit}
		from, to, err := req.Range.Resolve(o.Size)
		if err == nil && !req.HeadOnly {
			a.SetBytes(from, data[from:to])
		}
		return a, err
	}
}

// afterWait returns a handler that calls Done, as a node does for a revalidation, and then responds like next.
func afterWait(next handlerFunc) handlerFunc {
	return func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		default:
		}
		a, err := next(ctx, req)
		a.Outcome, a.ForwardStatus = object.Revalidated, http.StatusOK
		return a, err
	}
}

// All results are opened before any is read, as for slow clients.
func TestAWholeAnswerFreesItsConnection(t *testing.T) {
	o := testObject(maxDataBytes)
	client, _ := startPair(t, fromMemory(o))
	var results []*object.Result
	for i, length := range []int64{1, 8000, maxHeldBytes, smallBufferBytes, smallBufferBytes + 1, maxDataBytes - 5} {
		from := int64(i)
		a, err := client.Open(t.Context(), "owner",
			&object.ReadRequest{Range: object.Range{Kind: object.FromTo, First: from, Last: from + length - 1}})
		if err != nil || !a.InMemory() || a.Length != length {
			t.Fatalf("%d bytes: %+v, %v", length, a, err)
		}
		results = append(results, a)
	}
	if n := client.dials.Get(); n != 1 {
		t.Errorf("%d connections, want one", n)
	}
	for i, a := range results {
		checkResult(t, a, o, int64(i), int64(i)+a.Length)
		a.Body.Close() // a second Close must have no effect
	}
	if used, readers := client.buffers.Used.Load(), client.blockReaders.Load(); used != 0 || readers != 0 {
		t.Errorf("%d bytes of buffers held, %d readers of blocks", used, readers)
	}
}

func TestWholeAnswersStayWithinTheMemory(t *testing.T) {
	o := testObject(3 * smallBufferBytes)
	s := startServer(t, ServerOptions{Handler: fromMemory(o)})
	client := startClient(t, s.Addr().String(), ClientOptions{BufferBytes: 2 * bufferBytes})
	var results []*object.Result
	for range 5 {
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{})
		if err != nil {
			t.Fatal(err)
		}
		results = append(results, a)
	}
	if used := client.buffers.Used.Load(); used != 2*bufferBytes {
		t.Errorf("%d bytes of buffers held, want %d", used, 2*bufferBytes)
	}
	for _, a := range results {
		checkResult(t, a, o, 0, o.Size)
	}
}

// The node continues such a body elsewhere, so the error belongs to the body and not to Open.
func TestABrokenWholeAnswerGivesNoBytes(t *testing.T) {
	o := testObject(1000)
	data := append(make([]byte, headerBytes+sumsBytes), o.Bytes(0, o.Size)...)
	sealData(data, 0, frameData)
	damaged := bytes.Clone(data)
	damaged[len(damaged)-1] ^= 1
	end := func(err error) []byte { return endFrame(appendFailure(beginFrame(nil, frameEnd), err), 0) }
	for name, c := range map[string]struct {
		frames [][]byte
		want   error
	}{
		"wrong byte":   {[][]byte{damaged, end(nil)}, errCRC},
		"no data":      {nil, object.ErrUnreachable},
		"cut":          {[][]byte{data[:500]}, object.ErrUnreachable},
		"no end":       {[][]byte{data}, object.ErrUnreachable},
		"failed later": {[][]byte{data, end(object.ErrGone)}, object.ErrGone},
	} {
		client := startClient(t, "", ClientOptions{})
		raw := newCanned(bytes.Join(c.frames, nil))
		conn := &conn{frameConn: frameConn{Conn: raw, raw: raw}, node: "owner", credentials: client.opts.Identity.latest()}
		client.pool.add(conn)
		a := client.start(t.Context(), conn).result(&head{info: infoOf(o), length: o.Size}, &object.ReadRequest{})
		if got, err := io.ReadAll(a.Body); a.InMemory() || len(got) > 0 || !errors.Is(err, c.want) {
			t.Errorf("%s: %d bytes and %v, want %v", name, len(got), err, c.want)
		}
		a.Body.Close()
		if used := client.buffers.Used.Load(); used != 0 {
			t.Errorf("%s: %d bytes of buffers held", name, used)
		}
	}
}

// Prompt and late responses take turns on one connection. Each handler's context ends after its response.
func TestPromptAndLateAnswers(t *testing.T) {
	o := testObject(3000)
	contexts := make(chan context.Context, 100) // also for requests that are sent again
	client, _ := startPair(t, func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
		contexts <- ctx
		if req.RequestID == "late" {
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-time.After(3 * promptTime):
			}
		}
		return fromMemory(o)(ctx, req)
	})
	for _, id := range []string{"prompt", "late", "late", "prompt", "prompt", "late"} {
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{RequestID: id})
		if err != nil {
			t.Fatal(err)
		}
		checkResult(t, a, o, 0, o.Size)
		select {
		case <-(<-contexts).Done():
		case <-time.After(testkit.Patience):
			t.Fatalf("the context of a %s answer has not ended", id)
		}
	}
	if n := client.dials.Get(); n != 1 {
		t.Errorf("%d connections, want one", n)
	}
}

// Nobody reads the body, so only the context can free the owner.
func TestCancelEndsAnUnreadBody(t *testing.T) {
	closed := make(chan struct{})
	client, _ := startPair(t, hangingHandler(closed))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	a, err := client.Open(ctx, "owner", &object.ReadRequest{})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	cancel()
	select {
	case <-closed:
	case <-time.After(testkit.Patience):
		t.Error("the owner still answers")
	}
	if _, err := client.Open(ctx, "owner", &object.ReadRequest{}); !errors.Is(err, context.Canceled) {
		t.Errorf("a request after the cancel: %v", err)
	}
}
