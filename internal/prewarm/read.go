package prewarm

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

// result is how a task is done with an object.
type result uint8

const (
	fetched result = iota // less than cached: an object of both has been fetched
	cached
	refused
	failed
	results
)

var resultNames = [results]string{"fetched", "already_cached", "not_cacheable", "failed"}

const (
	// maxAttempts is how often an object is read if the failures are temporary. The pauses add up to
	// two minutes.
	maxAttempts = 8
	maxPause    = 30 * time.Second
	// maxQuotaPause limits the wait that a 429 may ask for.
	maxQuotaPause = time.Hour
	// busyPause is the time between two checks whether clients still need the node.
	busyPause = 250 * time.Millisecond
)

// S3HasNoRoom is the result of Node.Busy while optional work must yield at S3.
const S3HasNoRoom = "clients need the requests to S3"

// try sends a request when clients and the limits allow it, until it succeeds, its failure is
// permanent, or it has failed too often.
func (t *task) try(request func() error) error {
	wait := time.Second
	for attempt := 1; ; attempt++ {
		err := t.tryOnce(request)
		if err == nil || t.ctx.Err() != nil || attempt == maxAttempts || !isTemporary(err) {
			return err
		}
		if err := t.rest(wait, err); err != nil {
			return err
		}
		wait = min(2*wait, maxPause)
	}
}

// tryOnce sends a request when clients and the limits allow it.
func (t *task) tryOnce(request func() error) error {
	if err := t.awaitRoom(t.ctx); err != nil {
		return err
	}
	defer t.running.Add(-1)
	if err := t.bytes.wait(t.ctx); err != nil {
		return err
	}
	weight, _ := t.rates.weights()
	if err := t.requests.take(t.ctx, weight); err != nil {
		return err
	}
	return t.turns.send(t.ctx, &t.order, t.setPause, request)
}

// rest waits after a failure. After a 429 it waits until the origin's quota is renewed, if that takes longer.
func (t *task) rest(wait time.Duration, failure error) error {
	if refused, ok := errors.AsType[*object.OriginError](failure); ok && refused.Status == http.StatusTooManyRequests {
		wait = max(wait, min(time.Duration(refused.RetryAfter)*time.Second, maxQuotaPause))
		t.setPause("the origin's quota of requests is used up")
	}
	return pause.For(t.ctx, wait)
}

func isTemporary(err error) bool {
	if s3, ok := errors.AsType[*object.OriginError](err); ok {
		return s3.Temporary()
	}
	return !errors.Is(err, object.ErrUnknownBucket)
}

// awaitRoom waits until clients do not need the node, and counts a request in t.running. The task's only request does
// not wait for room at S3.
func (t *task) awaitRoom(ctx context.Context) error {
	for checks := 0; ; checks++ {
		why := t.node.Busy(t.order.Bucket)
		if why == S3HasNoRoom && t.running.CompareAndSwap(0, 1) {
			return nil
		}
		t.setPause(why)
		if why == "" {
			t.running.Add(1)
			return nil
		}
		if checks == 0 {
			t.met.pauses.Inc()
		}
		if err := pause.For(ctx, busyPause); err != nil {
			return err
		}
	}
}

// owns reports whether this node reads an extent of an object.
type owns func(name string, extent int64) bool

// extents returns the numbers of an object's extents. An object of unknown size counts as small.
func extents(size int64) []int64 {
	all := make([]int64, max(1, (size+object.ExtentBytes-1)/object.ExtentBytes))
	for i := range all {
		all[i] = int64(i)
	}
	return all
}

// read reads this node's extents of an object. A large object needs a HEAD first: if it were requested as a whole, S3
// would send bytes that are lost.
func (t *task) read(o object.Listed, isOwn owns) (result, error) {
	if o.Size <= object.ExtentBytes {
		if t.node.IsStored(t.key(o.Name), nil, 0) {
			return cached, nil
		}
		_, got, err := t.request(&object.ReadRequest{Key: t.key(o.Name)})
		return got, err
	}
	info, got, err := t.request(&object.ReadRequest{Key: t.key(o.Name), HeadOnly: true})
	if err != nil || got == refused {
		return got, err
	}
	got = cached
	for _, extent := range extents(info.Size) {
		if !isOwn(o.Name, extent) || t.node.IsStored(t.key(o.Name), info, extent) {
			continue
		}
		from := extent * object.ExtentBytes
		part := object.Range{Kind: object.FromTo, First: from, Last: object.ExtentEnd(from, info.Size) - 1}
		_, one, err := t.request(&object.ReadRequest{Key: t.key(o.Name), Range: part})
		if err != nil || one == refused {
			return one, err
		}
		got = min(got, one)
	}
	return got, nil
}

func (t *task) key(name string) object.Key { return object.Key{Bucket: t.order.Bucket, Name: name} }

// request reads what req names, as a client would, and tries again after temporary failures.
func (t *task) request(req *object.ReadRequest) (info *object.Info, got result, err error) {
	req.RequestID, req.Prewarm = "prewarm-"+t.order.ID, true
	err = t.try(func() error {
		own := *req
		info, got, err = t.requestOnce(&own)
		return err
	})
	if err != nil {
		got = failed
	}
	return info, got, err
}

func (t *task) requestOnce(req *object.ReadRequest) (*object.Info, result, error) {
	a, err := t.node.Open(t.ctx, req)
	if err != nil {
		return nil, failed, err
	}
	if a.Body != nil {
		defer a.Body.Close()
	}
	if a.Outcome == object.Bypass {
		return &a.Info, refused, nil
	}
	_, weight := t.rates.weights()
	t.bytes.spend(weight * float64(a.Length))
	if a.Body != nil {
		if err := t.drain(a.Body); err != nil {
			return nil, failed, err
		}
	}
	if a.Outcome == object.Miss {
		return &a.Info, fetched, nil
	}
	return &a.Info, cached, nil
}

// drainBytes is the size of the buffer into which bodies are read.
const drainBytes = 64 << 10

var drainBuffers = sync.Pool{New: func() any { return new([drainBytes]byte) }}

func (t *task) drain(body io.Reader) error {
	buffer := drainBuffers.Get().(*[drainBytes]byte)
	defer drainBuffers.Put(buffer)
	for {
		n, err := body.Read(buffer[:])
		t.countBytes(n)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
