package purgesim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/testkit/history"
	"rookery/internal/writes"
	"rookery/node"
)

const (
	// One in unansweredOneIn writes gets no answer from S3, which may still execute it later.
	unansweredOneIn = 30
	late            = 30 * time.Second
	// settled is the time after which S3 executes no more late writes, and all writes with an unknown outcome have
	// been purged.
	settled = 2 * time.Minute
)

// coveredWrite counts the writes that have succeeded without a complete purge.
const coveredWrite = "covered write"

// upload is the body of a write, and records the write's outcome.
type upload struct {
	io.Reader
	change  func(last *version) *version
	made    *version       // the version that the write created
	arrived int            // how often S3 got it
	stored  history.Moment // when S3 had the new version; 0 if it never did
}

// newWriter returns the Writer of a process.
func (h *host) newWriter(i *instance) *writes.Writer {
	o := writes.Options{
		State: i.state, Now: h.Now, Log: slog.New(slog.DiscardHandler),
		Send:  h.send,
		Disk:  func(ctx context.Context) (writes.Disk, error) { return i.store.Durable(ctx, "writes") },
		Twins: func(of object.Key) []object.Key { return []object.Key{of} },
		Purge: func(ctx context.Context, orders []purge.Order, wait time.Duration) ([]*council.Report, error) {
			invoked := h.world.record.Now()
			reports, err := i.seat.PurgeMany(ctx, orders, wait)
			if err == nil {
				h.written.purged(orders, invoked)
			}
			return reports, err
		},
		Register:           noClaims{},
		ServesWithoutLease: func(string) bool { return !h.world.hasClaims() }, // so that the writer needs none
	}
	if seat, ok := i.seat.(*raftSeat); ok {
		o.Register = register{council.Register{Council: func() (*council.Council, error) { return seat.Council, nil }}, h}
	}
	return writes.New(o)
}

// register records the purges of a host's writes.
type register struct {
	council.Register
	host *host
}

func (r register) PurgeWritten(
	ctx context.Context, buckets []string, orders []purge.Order, wait time.Duration,
) ([]*council.Report, bool, error) {
	invoked := r.host.world.record.Now()
	reports, isCovered, err := r.Register.PurgeWritten(ctx, buckets, orders, wait)
	if err == nil {
		r.host.written.purged(orders, invoked)
	}
	return reports, isCovered, err
}

// noClaims is the register of the model, which has no claims.
type noClaims struct{ writes.Register }

func (noClaims) Claims() map[string]uint64 { return nil }

func (noClaims) Settle(context.Context) error { return nil }

// hasClaims is true under the real council.
func (w *world) hasClaims() bool {
	_, isModel := w.council.(*model)
	return !isModel
}

var errUnanswered = &object.OriginError{Status: http.StatusGatewayTimeout, Code: "RequestTimeout"}

// send delivers a write to S3. S3 executes a write that it has received even if the node dies.
func (h *host) send(ctx context.Context, req *object.Write) (*object.Written, error) {
	s, up, disk := h.world.memoryS3, req.Body.(*upload), h.written.disk()
	o := &origin{memoryS3: s, host: h}
	if err := o.takes(ctx); err != nil {
		return nil, err
	}
	up.arrived++
	if s.away.Load() {
		return nil, &object.OriginError{Status: http.StatusServiceUnavailable, Code: "SlowDown"}
	}
	store := func() {
		s.overwrite(req.Key, func(last *version) *version {
			up.made = up.change(last)
			return up.made
		})
		h.written.add(req.Key, h.world.record.Now(), disk)
	}
	if rand.IntN(unansweredOneIn) == 0 && !s.prompt.Load() {
		h.world.striking.Go(func() {
			_ = pause.For(context.Background(), rand.N(late))
			store()
		})
		return nil, errUnanswered
	}
	store()
	up.stored = h.world.record.Now()
	if err := o.takes(ctx); err != nil {
		return nil, err
	}
	return &object.Written{Status: http.StatusOK}, nil
}

// write changes an object through a host, and records the outcome.
func (w *world) write(r *rand.Rand, name string, key object.Key) {
	h := w.hosts[name]
	i := h.running()
	if i == nil || h.Gate.Pass(context.Background()) != nil {
		return
	}
	own := rand.New(rand.NewPCG(r.Uint64(), 0)) // S3 may store the object after this call
	up := &upload{change: another(own, key)}
	i.writing.Add(1)
	written, err := i.writer.Write(i.life, &object.Write{Key: key, Method: http.MethodPut, Body: up, Changes: []string{key.Name}})
	if err == nil && !written.Pending && r.IntN(2) == 0 {
		i.cacheUpload(key, up.made)
	}
	i.writing.Done()
	switch {
	case up.arrived > 1, err == nil && up.stored == 0:
		w.fail(fmt.Errorf("a write of %v reached S3 %d times", key, up.arrived))
	case err != nil, h.running() != i, h.Gate.Pass(context.Background()) != nil:
		w.countTrouble("write without an answer")
		return
	}
	p := history.Purge{
		Scopes: []purge.Scope{{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}}, Invoked: up.stored, Write: history.Acknowledged,
		Via: "written through " + i.name,
	}
	if written.Pending && w.hasClaims() {
		w.countTrouble(coveredWrite)
	}
	if written.Pending && !w.hasClaims() {
		p.Write, p.Seen = history.Pending, []history.Observation{{Node: i.name, At: w.record.Now()}}
	} else {
		p.Completed = w.record.Now()
	}
	w.record.Purge(p)
}

// cacheUpload caches a written object, as cache.on_write does.
func (i *instance) cacheUpload(key object.Key, v *version) {
	if v.deleted || !object.StrongETag(v.etag) || v.object.Size > node.MaxUpload {
		return
	}
	ctx, cancel := context.WithTimeout(i.life, lease)
	defer cancel()
	_ = i.node.StoreUpload(ctx, key, v.etag, v.object.Bytes(0, v.object.Size)) // after a failure, reads fetch the object from S3
}

// owed tracks the objects that a host has written. The host must purge each of them after the write, however often
// it is killed.
type owed struct {
	mu     sync.Mutex
	lost   int                           // the number of lost disks; each loss discards the pending purges
	stored map[object.Key]history.Moment // when S3 had the newest version from this host
	done   map[object.Key]history.Moment // when the newest purge began
}

func newOwed() *owed {
	return &owed{stored: make(map[object.Key]history.Moment), done: make(map[object.Key]history.Moment)}
}

// disk returns the number of the host's current disk.
func (o *owed) disk() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.lost
}

// add records a write whose pending purge was stored on a disk.
func (o *owed) add(key object.Key, at history.Moment, disk int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if disk == o.lost {
		o.stored[key] = at
	}
}

func (o *owed) purged(orders []purge.Order, at history.Moment) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, order := range orders {
		for _, s := range order.Scopes {
			key := object.Key{Bucket: s.Bucket, Name: s.Name}
			o.done[key] = max(o.done[key], at)
		}
	}
}

func (o *owed) loseDisk() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lost++
	clear(o.stored)
}

// check returns an error for each object that was not purged.
func (o *owed) check(name string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	var errs []error
	for key, at := range o.stored {
		if o.done[key] < at {
			errs = append(errs, fmt.Errorf("%s has written %v at %d, and purged it at %d", name, key, at, o.done[key]))
		}
	}
	return errors.Join(errs...)
}
