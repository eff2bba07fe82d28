package harm

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/web"
)

// The clients have the defaults of boto3's standard mode.
const (
	maxAttempts  = 3
	firstBackoff = time.Second // doubles; the pause is a random part of it
	readTimeout  = time.Minute
)

const (
	kib, mib = 1 << 10, 1 << 20
	// hop is the round trip between a client and its endpoint, which is the same on all three ways.
	hop = time.Millisecond
)

// operation is what a client wants: an object, a range of one, an upload, or the list of a folder.
type operation struct {
	method       string
	object       pattern.Object
	from, length int64            // of a GET
	folder       []pattern.Object // of a list, whose prefix is object.Key
	manifest     []pattern.Object // exist from this operation on, although no client lists them
}

// call is the record of an operation with its retries. Its times count from the start of the clients.
type call struct {
	team int
	operation
	failures []failure
	// pieces are the times at which the successful attempt got each MiB and its end. It is nil if the call failed.
	pieces []time.Duration
}

// failure is an attempt that failed.
type failure struct {
	began, took time.Duration
	status      int // 0 if the connection broke or timed out
}

// client sends one call after another.
type client struct {
	t         *testing.T
	team      *team
	store     *weakStore
	transport *http.Transport
	at        door
	address   string
	random    *rand.Rand
	due       time.Duration // when the team's pace allows the next piece
}

// runClients runs the teams of a world until its time is over, and waits for their last calls.
func runClients(t *testing.T, w *world, n *network, s *weakStore, at door) []call {
	var running sync.WaitGroup
	var each []*[]call
	for i := range w.teams {
		team, turns := &w.teams[i], new(atomic.Int64)
		h := n.boot(fmt.Sprint("10.0.1.", i+1))
		for range team.clients {
			c := &client{
				t: t, team: team, store: s, at: at, address: at.addresses[len(each)%len(at.addresses)],
				transport: &http.Transport{DialContext: h.Dial, DisableCompression: true, ResponseHeaderTimeout: readTimeout},
				random:    rand.New(rand.NewPCG(w.random, uint64(len(each)))),
			}
			calls := new([]call)
			each = append(each, calls)
			running.Go(func() { *calls = c.run(i, turns, w.lasts) })
		}
	}
	running.Wait()
	var all []call
	for _, calls := range each {
		all = append(all, *calls...)
	}
	return slices.Clip(all)
}

func (c *client) run(team int, turns *atomic.Int64, lasts time.Duration) (calls []call) {
	defer c.transport.CloseIdleConnections()
	for c.keepPace(); c.store.now() < lasts; c.keepPace() {
		turn := int(turns.Add(1) - 1)
		if c.team.calls > 0 && turn >= c.team.calls {
			break
		}
		one := call{team: team, operation: c.team.work(turn, c.store.now())}
		c.prepare(&one.operation)
		c.call(&one)
		calls = append(calls, one)
	}
	return calls
}

// keepPace waits until the client may begin its next call, or read its next MiB.
func (c *client) keepPace() {
	time.Sleep(c.due - c.store.now())
	c.due = c.store.now() + c.team.pace
}

// prepare creates the objects that an operation reads.
func (c *client) prepare(op *operation) {
	for _, o := range slices.Concat(op.folder, op.manifest) {
		c.store.create(o)
	}
	if op.method == http.MethodGet && op.folder == nil {
		c.store.create(op.object)
	}
}

func (c *client) call(one *call) {
	for attempt := range maxAttempts {
		if attempt > 0 {
			time.Sleep(time.Duration(c.random.Int64N(int64(firstBackoff << (attempt - 1)))))
		}
		began := c.store.now()
		time.Sleep(hop)
		status, pieces := c.attempt(&one.operation)
		if one.pieces = pieces; pieces != nil {
			return
		}
		one.failures = append(one.failures, failure{began: began, took: c.store.now() - began, status: status})
	}
}

// attempt sends one request. pieces is nil if it fails.
func (c *client) attempt(op *operation) (status int, pieces []time.Duration) {
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	res, err := c.transport.RoundTrip(c.request(ctx, op))
	if err != nil {
		return 0, nil
	}
	defer res.Body.Close()
	silence := time.AfterFunc(readTimeout, cancel)
	defer silence.Stop()
	if res.StatusCode < 300 && op.length > 0 {
		return 0, c.download(op, res.Body, silence)
	}
	text, err := io.ReadAll(res.Body)
	switch {
	case err != nil:
		return 0, nil
	case res.StatusCode >= 500 || res.StatusCode == http.StatusTooManyRequests:
		return res.StatusCode, nil
	case res.StatusCode != http.StatusOK || bytes.Count(text, []byte("<Contents>")) != len(op.folder):
		c.t.Errorf("%s %s: got %s, want 200 with %d objects: %.300s", op.method, op.object.Key, res.Status, len(op.folder), text)
	}
	return res.StatusCode, []time.Duration{c.store.now()}
}

func (c *client) request(ctx context.Context, op *operation) *http.Request {
	target, body := "/"+op.object.Key, []byte(nil)
	if op.folder != nil {
		target = "?list-type=2&prefix=" + op.object.Key
	}
	if op.method == http.MethodPut {
		body = make([]byte, op.object.Size)
		op.object.At(body, 0)
	}
	r, err := web.NewRequest(ctx, op.method, "http://"+c.address+"/"+bucket+target, web.Body(body))
	if err != nil {
		panic(err) // a mistake in the test
	}
	if op.length > 0 && op.length < op.object.Size {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", op.from, op.from+op.length-1))
	}
	c.at.signer.Sign(r)
	return r
}

// download checks every byte of a body. It returns the times of the pieces, or nil if the body is cut.
func (c *client) download(op *operation, body io.Reader, silence *time.Timer) (pieces []time.Duration) {
	buffer := make([]byte, min(op.length, mib))
	for at := int64(0); at < op.length; at += mib {
		if at > 0 {
			c.keepPace()
		}
		silence.Reset(readTimeout)
		piece := buffer[:min(mib, op.length-at)]
		if _, err := io.ReadFull(body, piece); err != nil {
			return nil
		}
		if err := op.object.Check(piece, op.from+at); err != nil {
			c.t.Error(err)
		}
		pieces = append(pieces, c.store.now())
	}
	return pieces
}
