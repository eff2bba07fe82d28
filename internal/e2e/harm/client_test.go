package harm

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/web"
)

// The clients have the defaults of boto3's standard mode, unless their team has others.
const (
	maxAttempts  = 3
	firstBackoff = time.Second // doubles; the pause is a random part of it
	readTimeout  = time.Minute
)

const (
	kib, mib = 1 << 10, 1 << 20
	// hop is the round trip between a client and its endpoint, which is the same on both ways.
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
	team, turn int
	operation
	began, ended time.Duration
	failures     []failure
	hedges       int // the requests that the client sent a second time, because they were late
	// pieces are the times at which the successful attempt got each MiB and its end. It is nil if the call failed.
	pieces []time.Duration
	// waits are the times for which the client waited for each piece. The first one includes the failed attempts.
	waits []time.Duration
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
	seed      uint64
	due       time.Duration // when the team's pace allows the next piece
}

// runClients runs the teams of a world until its time is over, and waits for their last calls.
func runClients(t *testing.T, w *world, n *inproc.Network, s *weakStore, at door) []call {
	var running sync.WaitGroup
	var each []*[]call
	for i := range w.teams {
		team, turns := &w.teams[i], new(atomic.Int64)
		h := n.Boot(fmt.Sprint("10.0.1.", i+1))
		if team.warms && at.admin != "" {
			running.Go(func() { warm(t, w, h, s, at) })
			continue
		}
		at := at
		if team.goesStraight {
			at = storeDoor
		}
		start := func(run func(*client) []call) {
			c := &client{
				t: t, team: team, store: s, at: at, address: at.addresses[len(each)%len(at.addresses)], seed: w.random,
				transport: &http.Transport{
					DialContext: h.Dial, DisableCompression: true, ResponseHeaderTimeout: cmp.Or(team.givesUpAfter, readTimeout),
				},
			}
			calls := new([]call)
			each = append(each, calls)
			running.Go(func() {
				defer c.transport.CloseIdleConnections()
				*calls = run(c)
			})
		}
		for range team.clients {
			start(func(c *client) []call { return c.run(i, turns, w.lasts) })
		}
		for turn, arrival := range team.arrivals {
			start(func(c *client) []call {
				time.Sleep(arrival - s.now())
				return []call{c.takeTurn(i, turn)}
			})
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
	for c.keepPace(); c.store.now() < lasts; c.keepPace() {
		calls = append(calls, c.takeTurn(team, int(turns.Add(1)-1)))
	}
	return calls
}

// takeTurn makes one of a team's calls.
func (c *client) takeTurn(team, turn int) call {
	one := call{team: team, turn: turn, began: c.store.now(), operation: c.team.work(turn, c.store.now())}
	c.prepare(&one.operation)
	c.call(&one)
	one.ended = c.store.now()
	return one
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
	for attempt := range cmp.Or(c.team.attempts, maxAttempts) {
		if attempt > 0 && !c.team.retriesAtOnce {
			time.Sleep(c.backoff(one, attempt))
		}
		began := c.store.now()
		time.Sleep(hop)
		status, ok := c.send(one)
		if ok {
			return
		}
		one.pieces, one.waits = nil, nil
		one.failures = append(one.failures, failure{began: began, took: c.store.now() - began, status: status})
	}
}

// backoff returns the pause before a retry. It depends only on the seed and the call, so it is equal on both ways.
func (c *client) backoff(one *call, attempt int) time.Duration {
	chance := xxh3.HashStringSeed(fmt.Sprint(one.team, one.turn, attempt), c.seed)
	return time.Duration(chance % uint64(firstBackoff<<(attempt-1)))
}

// receive records a piece for which the client has waited since a time.
func (c *client) receive(one *call, since time.Duration) {
	one.pieces, one.waits = append(one.pieces, c.store.now()), append(one.waits, c.store.now()-since)
}

// send makes one attempt in the way of the client's team.
func (c *client) send(one *call) (status int, ok bool) {
	if c.team.hedgesAfter > 0 {
		return c.hedgedAttempt(one)
	}
	return c.attempt(c.t.Context(), one)
}

// attempt sends one request, and reports whether it has succeeded.
func (c *client) attempt(ctx context.Context, one *call) (status int, ok bool) {
	op := &one.operation
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	res, err := c.transport.RoundTrip(c.request(ctx, op))
	if err != nil {
		return 0, false
	}
	defer res.Body.Close()
	silence := time.AfterFunc(readTimeout, cancel)
	defer silence.Stop()
	if res.StatusCode < 300 && op.length > 0 {
		return 0, c.download(one, res.Body, silence)
	}
	text, err := io.ReadAll(res.Body)
	switch {
	case err != nil:
		return 0, false
	case res.StatusCode >= 500 || res.StatusCode == http.StatusTooManyRequests:
		return res.StatusCode, false
	case res.StatusCode != http.StatusOK || bytes.Count(text, []byte("<Contents>")) != len(op.folder):
		c.t.Errorf("%s %s: got %s, want 200 with %d objects: %.300s", op.method, op.object.Key, res.Status, len(op.folder), text)
	}
	c.receive(one, one.began)
	return res.StatusCode, true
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
	signer := c.at.signer
	if c.at.takesStoreKeys {
		r.Host, signer.AccessKey = storeHost, cmp.Or(c.team.user, signer.AccessKey)
	}
	signer.Sign(r)
	return r
}

// download checks every byte of a body, and reports whether it is complete.
func (c *client) download(one *call, body io.Reader, silence *time.Timer) bool {
	op, since := &one.operation, one.began
	buffer := make([]byte, min(op.length, mib))
	for at := int64(0); at < op.length; at += mib {
		if at > 0 {
			c.keepPace()
			since = c.store.now()
		}
		silence.Reset(readTimeout)
		piece := buffer[:min(mib, op.length-at)]
		if _, err := io.ReadFull(body, piece); err != nil {
			return false
		}
		if err := op.object.Check(piece, op.from+at); err != nil {
			c.t.Error(err)
		}
		c.receive(one, since)
	}
	return true
}
