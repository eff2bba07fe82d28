package peer

import (
	"context"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
)

// named returns the object for a name that begins with its size, such as "100/hit".
func named(name string) pattern.Object {
	size, _, _ := strings.Cut(name, "/")
	bytes, _ := strconv.ParseInt(size, 10, 64)
	return pattern.Object{Bucket: "b", Key: name, Version: name[:min(len(name), 20)], Size: bytes}
}

func readOf(name string) *object.ReadRequest { return &object.ReadRequest{Key: keyOf(named(name))} }

// openNamed is a handler that has every named object.
func openNamed(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
	o := named(req.Key.Name)
	res := &object.Result{Info: infoOf(o), Source: object.SourceDisk, Outcome: object.Hit}
	if from, to, err := req.Range.Resolve(o.Size); err == nil && !req.HeadOnly {
		res.SetBytes(from, o.Bytes(from, to))
	}
	return res, nil
}

// hitOfNamed is ServerOptions.Hit. It does not keep to its limit, and lacks the objects with "miss" in their names.
func hitOfNamed(req *object.ReadRequest, _ int64) *object.Result {
	if strings.Contains(req.Key.Name, "miss") {
		return nil
	}
	res, _ := openNamed(context.Background(), req)
	return res
}

// batchPair returns a client in a bubble that has an idle connection to a server.
func batchPair(t *testing.T, o ServerOptions) *Client {
	t.Helper()
	p := newPipes()
	o.Listener, o.Handler = p, handlerFunc(openNamed)
	s := startServer(t, o)
	id := identity(t, "asker")
	id.latest().sessions = nil // a ticket would block the pipe while both sides write
	c := startClient(t, "owner", ClientOptions{Identity: id, Dial: p.dial})
	res, err := c.Open(t.Context(), "owner", readOf("1/first"))
	testkit.Must(t, err)
	res.CloseBody()
	t.Cleanup(func() {
		_, _ = c.Close(), s.Close()
		if client, server := c.buffers.Used.Load(), s.buffers.Used.Load(); client != 0 || server != 0 {
			t.Errorf("the client holds %d bytes of buffers and the server %d, want none", client, server)
		}
	})
	return c
}

// sendAsBatch sends requests as one batch, checks the bytes of its hits, and returns "+" or "-" for each request.
func sendAsBatch(t *testing.T, c *Client, requests ...*object.ReadRequest) (hits string) {
	t.Helper()
	b := &batch{requests: requests, done: make(chan struct{})}
	for i, req := range requests {
		res, o := c.openInBatch("owner", c.batcherOf("owner"), b, i), named(req.Key.Name)
		if res == nil {
			hits += "-"
			continue
		}
		from, to, _ := req.Range.Resolve(o.Size)
		if hits += "+"; req.HeadOnly {
			to = from
		}
		if checkResult(t, res, o, from, to); res.Info.ETag != infoOf(o).ETag || res.Owner != "owner" {
			t.Errorf("%s: got %+v, want its own info from the owner", o.Key, res)
		}
	}
	return hits
}

func TestABatchBringsOnlySmallHits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := batchPair(t, ServerOptions{Hit: hitOfNamed})
		head, part := readOf("1000000/head"), readOf("1000000/part")
		head.HeadOnly, part.Range = true, object.Range{Kind: object.FromTo, First: 70_000, Last: 79_999}
		got := sendAsBatch(t, c, readOf("100/a"), readOf("100/miss"), readOf("0/empty"), head, part,
			readOf("32769/long"), readOf("32768/b"), readOf("32768/c"), readOf("32768/d"))
		if want := "+-+++-+++"; got != want {
			t.Errorf("got the hits %s, want %s", got, want)
		}
		var long []*object.ReadRequest
		for i := range maxBatch {
			long = append(long, readOf(strconv.Itoa(i)+"/"+strings.Repeat("n", 1000)))
		}
		if got := sendAsBatch(t, c, long...); !strings.HasPrefix(got, "++") || !strings.HasSuffix(got, "--") {
			t.Errorf("got the hits %s for long names, want those that fit into one frame", got)
		}
		if got := c.dials.Get(); got != 1 {
			t.Errorf("got %d connections, want 1", got)
		}
	})
}

func TestABatchThatCannotBeAnsweredLeavesItsRequestsAtOnce(t *testing.T) {
	var isStranger atomic.Bool
	for name, options := range map[string]func(t *testing.T) ServerOptions{
		"a node without batches": func(*testing.T) ServerOptions { return ServerOptions{} },
		"a disk that hangs": func(t *testing.T) ServerOptions {
			return ServerOptions{Hit: func(*object.ReadRequest, int64) *object.Result {
				<-t.Context().Done()
				return nil
			}}
		},
		"the bytes of another range": func(*testing.T) ServerOptions {
			return ServerOptions{Hit: func(req *object.ReadRequest, most int64) *object.Result {
				req.Range = object.Range{Kind: object.Suffix, Last: 5}
				return hitOfNamed(req, most)
			}}
		},
		"a client that is no member any more": func(*testing.T) ServerOptions {
			return ServerOptions{Hit: hitOfNamed, Member: func(string) bool { return !isStranger.Load() }}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, began := batchPair(t, options(t)), time.Now()
			isStranger.Store(true)
			got := sendAsBatch(t, c, readOf("100/a"), readOf("100/b"))
			isStranger.Store(false)
			if took := time.Since(began); got != "--" || took > 2*promptTime {
				t.Errorf("%s: got the hits %s after %v, want none within %v", name, got, took, 2*promptTime)
			}
			if b, _ := c.batcherOf("owner").enter(readOf("100/a")); b != nil {
				t.Fatalf("%s: the next request got a batch, want a pause", name)
			}
			res, err := c.Open(t.Context(), "owner", readOf("100/b"))
			testkit.Must(t, err)
			checkResult(t, res, named("100/b"), 0, 100)
		})
	}
}

func TestOnlyRequestsThatMeetOthersFormABatch(t *testing.T) {
	var q batcher
	if b, _ := q.enter(readOf("1/a")); b != nil {
		t.Error("the only request got a batch, want none")
	}
	first, _ := q.enter(readOf("1/b"))
	for i := 1; i <= maxBatch; i++ {
		if b, index := q.enter(readOf("1/c")); b == nil || (b == first) != (i < maxBatch) || index != i%maxBatch {
			t.Fatalf("request %d got the index %d, want to join a batch until that is full", i, index)
		}
	}
}

func TestBatchesResumeSoonAfterFailures(t *testing.T) {
	var q batcher
	for _, want := range []int{512, 1024, 2048, 4096, 8192, 8192} {
		for range 20 { // all connections to a node that restarts
			q.learn(new(batch), io.EOF)
		}
		q.wasJoined = true
		skipped := 0
		for b, _ := q.enter(readOf("1/a")); b == nil; b, _ = q.enter(readOf("1/a")) {
			skipped++
		}
		if q.seal(q.forming); skipped != want {
			t.Fatalf("%d requests were sent by themselves, want %d", skipped, want)
		}
	}
}

// Packets that only overtake each other look lost too, and all connections may report them at once.
func TestBatchesResumeAfterAnyNumberOfGaps(t *testing.T) {
	q := batcher{wasJoined: true}
	for range 100 {
		q.pause(skipsForLoss)
	}
	skipped := 0
	for b, _ := q.enter(new(object.ReadRequest)); b == nil; b, _ = q.enter(new(object.ReadRequest)) {
		q.leave()
		skipped++
	}
	if skipped != 16384 {
		t.Errorf("got %d requests without a batch, want 16384", skipped)
	}
}

// The clock is simulated, because on a busy machine all batches would be late.
func TestConcurrentReadersGetTheirOwnBytes(t *testing.T) { synctest.Test(t, readConcurrently) }

func readConcurrently(t *testing.T) {
	c := batchPair(t, ServerOptions{Hit: hitOfNamed})
	var round uint64
	testkit.Until(t, "batches have brought a thousand hits", func() bool {
		var readers sync.WaitGroup
		round++
		c.batchers.Clear() // it ends their pauses
		for reader := range uint64(64) {
			readers.Go(func() {
				random := rand.New(rand.NewPCG(round, reader))
				for range 30 {
					name := strconv.Itoa(random.IntN(34_000)) + []string{"/hit", "/miss"}[random.IntN(20)/19]
					req := readOf(name)
					req.Lent = new(object.Result)
					res, err := c.Open(t.Context(), "owner", req)
					if err != nil {
						t.Error(err)
						return
					}
					checkResult(t, res, named(name), 0, named(name).Size)
				}
			})
		}
		readers.Wait()
		return c.batched.Get() >= 1000
	})
}
