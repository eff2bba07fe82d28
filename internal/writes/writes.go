// Package writes sends clients' writes to S3. Every read that begins after the response to a write sees what was
// written, through any node: the changed objects are purged from the cluster before the response.
//
// The names of the objects are on the disk before S3 gets the request. After a crash, or when it is unclear whether
// S3 has done what was asked, they are purged later. Until a purge is complete, this node revalidates its objects for
// every read. A claim on each bucket whose readers rely on the purge covers the loss of the disk (claims.go). The write
// succeeds only once its purge or the claims have ended the former state on all nodes.
//
// A node without a lease takes only the writes on whose purges no reader relies (leaseless.go).
//
// # The purge after a write
//
// After a 5xx or a timeout, the node keeps its claim until the last repeated purge. After a 503 with the code SlowDown,
// the node purges only once, because S3 does not go on with a request that it has throttled. That exception does not
// apply to an error inside a response with the status 200.
//
// A write that sets tags or a lock also commits a soft purge whose id begins with "personal-" (personal.go). It tells
// every node that the object's headers depend on the client's permissions.
//
// If the client gets its response before the purge is complete, the write is pending. The node repeats the purge under
// the same id every 5 s, also after a restart, until the purge is complete and this node has applied it.
//
// # The cost of claims
//
// Steady writes cost one entry of the council's log a minute, which renews the claim. If a node is lost while it has a
// claim, all nodes must revalidate the bucket. That does not happen if the node restarts gracefully with no write
// pending, or if it finished its last write at least 15 s before it failed.
//
// # Writes without a lease
//
// Package config/reliance decides whether a write needs a lease. If the write needs none, a node without a lease
// records the purge in its journal, and responds at once. It still commits the purge later, because events depend on
// it, and readers would too after a change of the settings.
//
// # A client that has left
//
// The node sends no write whose client has left, and logs the status 499 for it. It checks its lease and the client's
// connection three times: at the start of the write, after the journal's sync, and when it has a connection to S3.
//
// The node polls the client's socket itself, because net/http notices a closed connection only after the body is read.
// Even a poll can miss the close while unread bytes are ahead of it. The node therefore polls once more before it sends
// the end of the body.
//
// If a write gives up on the journal (stalls.go), the sync goes on in the background, and its entry is deleted
// afterwards.
//
// A write that the node has given up must not reach S3 later, so closing its socket discards the unsent bytes, also
// after a crash (internal/origin/dialer/linger.go).
//
// # A write that is rejected
//
// If the origin of an exclusive bucket rejects a write with 412, 409, NoSuchKey or NoSuchUpload, the node invalidates
// the object. It does not with auth.s3, where anybody could provoke these errors.
//
// # Accepted limits
//
// Despite these limits, reads of keys without a TTL always get the bytes that S3 has.
//
//   - If an upload stores the same bytes again within the same second, other nodes can keep the former metadata until
//     the upload's purge is complete.
//   - A node cannot cancel a request that S3 has received, so a late write can replace a newer one.
//   - A node notices that a client has abandoned a write only when the connection closes, and a proxy can hide that.
//     The limit of 2 s (stalls.go) covers only the wait for the disk, not the wait for a leader or for a connection to
//     S3.
package writes

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/purge/written"
)

const (
	// purgeWait is how long a write waits for its purge. A purge that a failed node delays takes 1.1 leases.
	purgeWait = 15 * time.Second
	// retryEvery is the interval in which purges that failed or are due are tried.
	retryEvery = 5 * time.Second
)

// Options are the parts of a Writer. Send, State, Purge, Disk, Twins, Register and Log are required.
type Options struct {
	// Send sends a request to S3. An *object.OriginError with a status below 500 says that nothing has changed.
	Send func(ctx context.Context, w *object.Write) (*object.Written, error)
	// State is this node's purge state.
	State *purge.State
	// Purge commits orders, as council.Council.PurgeMany does.
	Purge func(ctx context.Context, orders []purge.Order, wait time.Duration) ([]*council.Report, error)
	// Disk returns the durable storage for the names.
	Disk func(ctx context.Context) (Disk, error)
	// Twins returns an object under all names with which clients can read it: several buckets may show it.
	Twins func(of object.Key) []object.Key
	// Watch is called before S3 gets a write that its client has signed for S3, and that anybody may have sent. If S3
	// fails or gives no response, the object is purged only once the returned function, if any, reports a change.
	Watch func(ctx context.Context, key object.Key) (isUnchanged func(context.Context) bool)
	// Recheck has S3 confirm a cached object. It is called before a refusal such as 412 is passed on.
	Recheck func(ctx context.Context, key object.Key)
	// IsExclusive reports whether a bucket has the profile exclusive. nil: none has.
	IsExclusive func(bucket string) bool
	// IsFollowed reports whether a bucket has the profile followed. nil: none has.
	IsFollowed func(bucket string) bool
	// ServesWithoutLease reports whether a bucket has stale_without_lease. nil: none has.
	ServesWithoutLease func(bucket string) bool
	// ReliesOnPurges reports whether a reader of an object could miss its write until that is purged. nil: all could.
	ReliesOnPurges func(object.Key) bool
	Register       Register
	Metrics        *metrics.Set
	Events         *Events
	Now            func() time.Time // nil is time.Now
	Log            *slog.Logger
}

// Writer sends writes. It is safe for concurrent use.
type Writer struct {
	o       Options
	journal journal
	closing context.Context
	cancel  context.CancelFunc
	done    sync.WaitGroup
	claims  claims
	// These count the writes whose purge was pending, by their response.
	pendingErrors, pendingSuccesses *metrics.Counter
	pendingNames                    atomic.Int64 // of the entries whose purge is pending

	mu    sync.Mutex
	later []*entry // to be purged again
}

// New returns a Writer, which first purges what a former process has left on the disk.
func New(o Options) *Writer {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.IsExclusive == nil {
		o.IsExclusive = func(string) bool { return false }
	}
	if o.ServesWithoutLease == nil {
		o.ServesWithoutLease = func(string) bool { return false }
	}
	if o.ReliesOnPurges == nil {
		o.ReliesOnPurges = func(object.Key) bool { return true }
	}
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	w := &Writer{
		o: o, journal: journal{disk: o.Disk, process: rand.Text()},
		claims:           claims{register: o.Register, state: o.State, now: o.Now, byBucket: map[string]*claim{}},
		pendingErrors:    o.Metrics.GetOrCreateCounter(`rookery_pending_writes_total{response="error"}`),
		pendingSuccesses: o.Metrics.GetOrCreateCounter(`rookery_pending_writes_total{response="success"}`),
	}
	w.closing, w.cancel = context.WithCancel(context.Background())
	recovered := o.State.AddPending(purgeAll()) // until the journal is read, any object may be in it
	w.done.Go(func() { w.run(w.closing, recovered) })
	return w
}

// Close ends the purges in the background. The next process continues them.
func (w *Writer) Close() {
	w.mu.Lock() // see spawn
	w.cancel()
	w.mu.Unlock()
	w.done.Wait()
	w.journal.flush(w.closing) // the next process would purge finished writes again
}

// Write implements upload.Writer. ctx must not end when the client leaves.
func (w *Writer) Write(ctx context.Context, req *object.Write) (*object.Written, error) {
	if req.Method == http.MethodGet {
		return w.o.Send(ctx, req)
	}
	original := req
	req = new(*original) // Send changes the copy
	req.LeaseLost = func() bool { return w.lacksLease(original) }
	if err := req.CheckBegin(); err != nil {
		return nil, err
	}
	if len(req.Changes) == 0 {
		return w.sendUnchanging(ctx, req)
	}
	return w.change(ctx, req)
}

// change records a write that changes objects, sends it, and purges them.
func (w *Writer) change(ctx context.Context, req *object.Write) (*object.Written, error) {
	origin := w.o.Events.originOf(req.Key.Bucket)
	e := &entry{id: w.journal.newID(), orders: w.ordersOf(req.Key.Bucket, req.Changes, nil)}
	if err := w.record(ctx, e); err != nil {
		return nil, err
	}
	var isUnchanged func(context.Context) bool
	if req.Signed != nil && req.Key.Name != "" && w.o.Watch != nil {
		isUnchanged = w.o.Watch(ctx, req.Key)
	}
	if err := req.CheckBegin(); err != nil { // the disk may have stalled
		w.finish(e)
		return nil, err
	}
	source := req.Source // Send may replace it
	written, err := w.o.Send(ctx, req)
	switch {
	case isRefused(err):
		w.finish(e)
		w.afterRefusal(ctx, req, source, err)
	case err != nil:
		if !isSlowDown(err) { // S3 may still be doing it
			e.repeatFrom(w.o.Now())
		}
		e.isUnchanged = isUnchanged
		w.purgeNow(ctx, e)
	default:
		changed, details := changedBy(req, written), w.describe(ctx, req, written)
		// If a reload has given the bucket other objects meanwhile, the first orders have the right twins and origins.
		if (len(changed) < len(req.Changes) || details != nil) && w.o.Events.originOf(req.Key.Bucket) == origin {
			e.orders = w.ordersOf(req.Key.Bucket, changed, details)
		}
		w.nameRequest(e.orders, field(written.Header, "X-Amz-Request-Id"))
		e.orders = append(e.orders, w.personalOrders(req)...)
		return w.purgeWritten(ctx, e, written, req.MayKeepVersion || w.isSameObject(source, req.Key))
	}
	return nil, err
}

// nameRequest adds S3's ID of a completed request to the IDs of its orders, if they purge a followed bucket. The nodes
// then recognise the store's events for the write, and do not purge the objects again.
func (w *Writer) nameRequest(orders []purge.Order, request string) {
	isFollowed := func(s purge.Scope) bool { return w.o.IsFollowed != nil && w.o.IsFollowed(s.Bucket) }
	if request == "" || !hasScope(orders, isFollowed) {
		return
	}
	for i := range orders {
		orders[i].ID = written.WithRequest(orders[i].ID, request)
	}
}

// record claims the buckets of an entry, and adds the entry to the journal.
func (w *Writer) record(ctx context.Context, e *entry) error {
	w.retain(e)
	err := w.claims.ensure(ctx, e.claimed, 2*renewClaimAfter)
	if err == nil {
		err = w.addInTime(e)
	}
	if err != nil {
		w.claims.release(e.claimed)
		return fmt.Errorf("record a write: %w: %w", object.ErrNotBegun, err)
	}
	return nil
}

// bucketsToClaim returns the buckets in which some orders have a scope that needs a claim.
func (w *Writer) bucketsToClaim(orders []purge.Order) (buckets []string) {
	for i := range orders {
		for _, s := range orders[i].Scopes {
			if !slices.Contains(buckets, s.Bucket) && w.needsClaim(s) {
				buckets = append(buckets, s.Bucket)
			}
		}
	}
	return buckets
}

// ordersOf returns the purges for objects of a bucket, with their details by name. It leaves out names that no object
// can have, such as empty ones: the council would refuse them, and all that is sent with them.
func (w *Writer) ordersOf(bucket string, names []string, details map[string]purge.Details) (orders []purge.Order) {
	add := func(name string, d purge.Details) {
		for _, twin := range w.o.Twins(object.Key{Bucket: bucket, Name: name}) {
			if scope := (purge.Scope{Kind: purge.Object, Bucket: twin.Bucket, Name: twin.Name}); scope.Check() == nil {
				orders = appendScope(orders, scope, w.o.Events.detailsFor(bucket, twin, d))
			}
		}
	}
	for _, name := range names {
		add(name, details[name])
		for _, other := range otherReadings(name) {
			add(other, purge.Details{})
		}
	}
	return orders
}

// otherReadings returns the objects that a write of the name changes at stores that take keys for paths. Some of these
// take a backslash for a slash, and some do not.
func otherReadings(name string) []string {
	readings := []string{path.Clean("/" + name)[1:], strings.TrimSuffix(object.Resolve(name), "/")}
	return slices.DeleteFunc(slices.Compact(readings), func(other string) bool {
		return other == "" || other == strings.TrimSuffix(name, "/")
	})
}

// appendScope adds a scope to the last order, or to a new one if that is full.
func appendScope(orders []purge.Order, s purge.Scope, d purge.Details) []purge.Order {
	if len(orders) == 0 || len(orders[len(orders)-1].Scopes) == purge.MaxScopes {
		orders = append(orders, purge.Order{ID: newOrderID()})
	}
	o := &orders[len(orders)-1]
	if o.Details == nil && d != (purge.Details{}) {
		o.Details = make([]purge.Details, len(o.Scopes))
	}
	if o.Details != nil {
		o.Details = append(o.Details, d)
	}
	o.Scopes = append(o.Scopes, s)
	return orders
}

func newOrderID() string { return purge.WriteID + rand.Text() }

// purgeAll returns the orders for a write whose objects are unknown.
func purgeAll() []purge.Order {
	return appendScope(nil, purge.Scope{Kind: purge.All}, purge.Details{})
}
