package peer

import (
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
)

// piece is bytes that a node sends after a pause.
type piece struct {
	pause time.Duration
	bytes []byte
}

// responseFor returns the frames of an object's response: the head, two with half of the bytes each, and the end.
func responseFor(t *testing.T, o pattern.Object) [][]byte {
	head, err := appendHead(beginFrame(nil, frameHead), &object.Result{Info: infoOf(o), Length: o.Size}, true, nil)
	if err != nil {
		t.Fatal(err)
	}
	frames, body := [][]byte{endFrame(head, 0)}, o.Reader()
	for range 2 {
		frame := make([]byte, headerBytes+sumsBytes+o.Size/2)
		if _, err := io.ReadFull(body, frame[headerBytes+sumsBytes:]); err != nil {
			t.Fatal(err)
		}
		sealData(frame, 0, frameData)
		frames = append(frames, frame)
	}
	return append(frames, endFrame(appendFailure(beginFrame(nil, frameEnd), nil), 0))
}

// startAlone returns a client with the default timeouts for the connections of trickle. It needs no certificate, because
// it must not open another connection.
func startAlone(t *testing.T) *Client {
	c := NewClient(ClientOptions{Self: "asker", Identity: blank(), ClearBodies: clearBodies, Resolve: func(string) (string, bool) {
		t.Error("the client opens another connection")
		return "", false
	}})
	t.Cleanup(func() { c.Close() })
	return c
}

// trickle returns a connection whose node sends the pieces, and is then silent.
func trickle(t *testing.T, client *Client, pieces ...piece) *conn {
	near, far := net.Pipe()
	var node sync.WaitGroup
	node.Go(func() { _, _ = io.Copy(io.Discard, far) }) // the request
	node.Go(func() {
		for _, p := range pieces {
			time.Sleep(p.pause)
			_, _ = far.Write(p.bytes) // the test sees what is missing
		}
	})
	t.Cleanup(func() { near.Close(); node.Wait() })
	c := &conn{
		frameConn: frameConn{Conn: near, raw: near}, link: newLink(near, nil, time.Minute),
		node: "owner", credentials: client.opts.Identity.latest(),
	}
	client.pool.add(c)
	return c
}

// readOn reads an object on a connection, and checks its bytes.
func readOn(t *testing.T, client *Client, c *conn, o pattern.Object) error {
	a, err := client.exchange(t.Context(), c, call{ReadRequest: &object.ReadRequest{Key: keyOf(o)}}, false)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	_, err = o.CheckReader(a.Body, 0, o.Size)
	return err
}

// atEachByte runs a test in a bubble for each place at which a response can pause.
func atEachByte(t *testing.T, test func(t *testing.T, client *Client, o pattern.Object, before, after []byte)) {
	o := testObject(4)
	response := slices.Concat(responseFor(t, o)...)
	for at := range response {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := startAlone(t)
				test(t, client, o, response[:at], response[at:])
			})
		})
	}
}

// After lost packets, a connection may be silent at any byte. The data on other connections proves that its node is alive.
func TestAResponseWaitsForANodeThatSendsOtherBodies(t *testing.T) {
	atEachByte(t, func(t *testing.T, client *Client, o pattern.Object, before, after []byte) {
		const frames = 10
		steady := client.start(t.Context(), trickle(t, client, slices.Repeat([]piece{{time.Second, responseFor(t, o)[1]}}, frames)...))
		steady.left = frames*o.Size/2 + 1
		defer steady.Close()
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() { _, _ = io.ReadFull(steady, make([]byte, frames*o.Size/2)) })
		if err := readOn(t, client, trickle(t, client, piece{0, before}, piece{7 * time.Second, after}), o); err != nil {
			t.Error(err)
		}
	})
}

// A frame that begins just in time has time for its other bytes.
func TestAResponseMayBeLateAndThenPause(t *testing.T) {
	atEachByte(t, func(t *testing.T, client *Client, o pattern.Object, before, after []byte) {
		pause := client.opts.FirstByte - time.Millisecond
		pieces := []piece{{pause, before}, {pause, after}}
		if len(before) == 0 {
			pieces = pieces[1:]
		}
		if err := readOn(t, client, trickle(t, client, pieces...), o); err != nil {
			t.Error(err)
		}
	})
}

func TestANodeThatStopsWithinAResponseIsGivenUp(t *testing.T) {
	atEachByte(t, func(t *testing.T, client *Client, o pattern.Object, before, _ []byte) {
		within(t, client.opts.FirstByte, func() {
			wantUnreachable(t, readOn(t, client, trickle(t, client, piece{0, before}), o))
		})
	})
}
