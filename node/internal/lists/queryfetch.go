package lists

import (
	"context"
	"errors"
	"time"

	"rookery/internal/lib/stack"
	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/timing"
)

// queryFetch is one query to S3 that several clients share. Until the request is sent, all clients with the same query
// join the fetch. After that, the response may be older than a new client's arrival, so only clients that accept such a
// response may join. The other clients share the next queryFetch, which waits for this fetch to finish. Only the
// methods of queryFetch assign its fields.
type queryFetch struct {
	cache    *Cache
	query    object.Query
	bucket   *buckets.Bucket // the first client's bucket
	fetched  chan struct{}   // closed when err is set
	done     chan struct{}   // closed once document is set and the list's entries were sent to all nodes
	prev     *queryFetch     // the previous fetch of the same query, which this one waits for; may be nil
	document *document       // S3's response; the fetch holds a reference until its last client leaves
	err      error

	span   *trace.Fetch
	ctx    context.Context // canceled when the node closes, or when all clients have left
	cancel context.CancelFunc
	wait   object.Wait

	// Guarded by Cache.mu:

	clients    int
	answered   bool
	mayCache   bool
	isOwn      bool      // only this node needs the result, and no client does
	sent       time.Time // when the request was sent to S3; zero until it is sent
	purgeIndex object.PurgeIndex
}

// fetchDocument joins the fetch of a query or starts one, and returns its document. The caller releases the document.
func (l *Cache) fetchDocument(
	ctx context.Context, b *buckets.Bucket, q *object.Query, need queryNeed,
) (d *document, joined bool, err error) {
	if err := l.Gate.Enter(); err != nil {
		return nil, false, err
	}
	defer l.Gate.Leave()
	f, joined, err := l.enterQuery(ctx, b, q, need)
	if err != nil {
		return nil, false, err
	}
	defer f.leave()
	wait := f.span.Await(ctx, joined)
	defer wait.End()
	select {
	case <-f.done:
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	if f.err != nil {
		return nil, joined, f.err
	}
	return f.document.hold(), joined, nil
}

// enterQuery adds the caller to the running fetch of the query if possible, and otherwise starts a new fetch.
func (l *Cache) enterQuery(
	ctx context.Context, b *buckets.Bucket, q *object.Query, need queryNeed,
) (f *queryFetch, joined bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f = l.fetches[*q]
	if f != nil && f.join(need) {
		return f, true, nil
	}
	ctx, span := trace.Share(l.Tasks.Context, ctx, "fetch")
	ctx, cancel := context.WithCancel(ctx)
	next := &queryFetch{
		cache: l, query: *q, bucket: b, fetched: make(chan struct{}), done: make(chan struct{}), prev: f,
		span: span, ctx: ctx, cancel: cancel, clients: 1, mayCache: need.cache, isOwn: need.isOwn,
	}
	// Starting the task before the fetch is registered is safe, because resolve needs mu before it sends the query.
	if !l.Tasks.Start(next.resolve) {
		span.End(flight.ErrClosed)
		return nil, false, flight.ErrClosed
	}
	l.fetches[*q] = next
	return next, false, nil
}

// Waiting returns how many clients share the latest fetch of a query, and whether its request is still unsent.
func (l *Cache) Waiting(q object.Query) (clients int, isQueued bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.fetches[q]; f != nil {
		return f.clients, f.sent.IsZero()
	}
	return 0, false
}

// join adds a client to the fetch, and reports whether it did. If the request has already been sent, the client joins
// only if the request is recent enough, and no name under the query's prefix was purged after it was sent. The caller
// holds Cache.mu.
func (f *queryFetch) join(need queryNeed) bool {
	if l, q := f.cache, &f.query; !f.sent.IsZero() {
		isYoung := need.maxAge > 0 && l.Now().Sub(f.sent) < min(need.maxAge, timing.JoinListFor)
		if !isYoung || !l.purges.UntouchedUnder(q.Key.Bucket, q.List.Prefix, f.purgeIndex) {
			return false
		}
	}
	f.clients++
	f.mayCache = f.mayCache || need.cache
	f.isOwn = f.isOwn && need.isOwn
	return true
}

// leave removes a client from the fetch. When the last client leaves, leave cancels the request to S3 if it is still
// running, and otherwise releases the fetch's document.
func (f *queryFetch) leave() {
	f.cache.mu.Lock()
	defer f.cache.mu.Unlock()
	if f.clients--; f.clients > 0 {
		return
	}
	if !f.answered {
		f.cancel()
		f.remove()
	} else if f.document != nil {
		f.document.release()
	}
}

// remove unregisters the fetch, so that the next client starts a new one. The caller holds Cache.mu.
func (f *queryFetch) remove() {
	if f.cache.fetches[f.query] == f {
		delete(f.cache.fetches, f.query)
	}
}

// resolve sends the query to S3, records the result, and wakes all clients that wait for the fetch.
func (f *queryFetch) resolve() {
	stack.Grow()
	defer f.cancel()
	l := f.cache
	d, err := f.askS3()
	f.err = err
	close(f.fetched)
	if d != nil {
		f.announce(d)
		f.compress(d)
	}
	f.span.End(err)
	l.mu.Lock()
	defer l.mu.Unlock()
	f.document, f.answered = d, true
	f.remove()
	if d != nil {
		if f.mayCache {
			l.documents.cache(f.query, d)
		}
		if f.clients == 0 {
			d.release()
		}
	}
	close(f.done)
}

// compress caches a compressed copy of the list, if any of its clients allows caching.
func (f *queryFetch) compress(d *document) {
	f.cache.mu.Lock()
	mayCache := f.mayCache
	f.cache.mu.Unlock()
	if mayCache {
		f.cache.documents.compress(f.query, d, f.bucket.Lists)
	}
}

// awaitPrevious waits briefly for the previous fetch of the same query. If the previous fetch fails with a temporary
// error, awaitPrevious returns that error, to avoid more load on S3.
func (f *queryFetch) awaitPrevious() error {
	prev := f.prev
	if prev == nil {
		return nil
	}
	f.prev = nil
	select {
	case <-prev.fetched:
	case <-time.After(timing.PreviousListWait):
		return nil
	}
	if failed, ok := errors.AsType[*object.OriginError](prev.err); ok && failed.Temporary() {
		return prev.err
	}
	return nil
}

// askS3 sends the query to S3, and retries failed attempts as the bucket's retry policy allows.
func (f *queryFetch) askS3() (*document, error) {
	if err := f.awaitPrevious(); err != nil {
		return nil, err
	}
	for failures := 1; ; failures++ {
		d, err := f.send()
		if err == nil || errors.Is(err, object.ErrBusy) {
			return d, err
		}
		if f.bucket.S3.Retry(f.ctx, failures, err) != nil {
			return nil, flight.AsOrigin(err)
		}
	}
}

// send sends the query once. It reserves the document's memory first, so that the node does not send many queries whose
// responses it could not hold. If S3 has not begun to respond after timing.SlowDocument, send frees the memory for
// other queries, and reserves it again when the response begins.
func (f *queryFetch) send() (*document, error) {
	documents, q := f.cache.documents, &f.query
	first, err := documents.reserve(f.ctx, q)
	if err != nil {
		return nil, err
	}
	slow := time.AfterFunc(timing.SlowDocument, func() { documents.budget.Release(q.Key.Bucket, first) })
	var reserved int64
	keepFirst := func() {
		if slow.Stop() {
			reserved = first
		}
	}
	reserveRoom := func() (err error) {
		keepFirst()
		// Reserve memory again only if the fetch holds none. It still holds memory if S3 responded quickly, or if this
		// callback has already run for another replica's response.
		if reserved == 0 {
			reserved, err = documents.reserve(f.ctx, q)
		}
		return err
	}
	f.bucket.S3.CountRequest()
	purgeIndex := f.markSent()
	attempt := object.Attempt{Wait: &f.wait, ReserveRoom: reserveRoom}
	if !f.bucket.Writes.IsWatched { // the search for new names needs the entries on this node
		attempt.SkipsEntries = f.bucket.PassesLists
	}
	fetched, err := f.bucket.Origin.Query(f.ctx, *q, attempt)
	keepFirst()
	if err != nil {
		documents.budget.Release(q.Key.Bucket, reserved)
		return nil, err
	}
	return documents.add(q.Key.Bucket, fetched, purgeIndex, reserved)
}

// markSent records the current time and this node's purge index (its position in the purge log). Call it before each
// request to S3. It returns the purge index, which the caller stores with the response.
func (f *queryFetch) markSent() object.PurgeIndex {
	f.cache.mu.Lock()
	defer f.cache.mu.Unlock()
	f.sent, f.purgeIndex = f.cache.Now(), f.cache.purges.PurgeIndex()
	return f.purgeIndex
}

// announce sends a list's entries to all nodes before any client gets the list, so that the nodes can compare the
// entries with their caches. It then drops the parsed entries, because the memory budget counts only a document's text.
func (f *queryFetch) announce(d *document) {
	key := f.query.Key
	list := &object.Listing{
		Bucket: key.Bucket, OriginID: key.OriginID, Prefix: f.query.List.Prefix,
		Sent: f.sent, Replica: d.Replica, Entries: d.Entries,
	}
	f.cache.mu.Lock()
	list.IsOwn = f.isOwn
	f.cache.mu.Unlock()
	list.Page = object.PageIDOf(&f.query, d.Document)
	if f.bucket.Writes.IsExclusive {
		list.Scope = scopeOf(&f.query, d.Document)
	}
	if f.bucket.Writes.IsWatched {
		f.cache.reportNewNames(&f.query, d, list)
	}
	if passes := f.bucket.PassesLists; passes != nil && passes() {
		list.Entries = nil // the other nodes get only the page's ID, for the ledger
	}
	f.cache.Announce(list)
	text := *d.Document
	text.Entries = nil
	d.Document = &text
}
