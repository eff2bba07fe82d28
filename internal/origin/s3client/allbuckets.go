package s3client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

const (
	// bucketsFor is how long a bucket in the list of buckets is served without a new list. If the bucket is deleted
	// meanwhile, S3 refuses the requests itself.
	bucketsFor = 5 * time.Minute
	// bucketsAgain is how long a list stays in use for requests that go to S3 even if the list lacks their bucket, and
	// how long the old names stay in use after ListBuckets has failed.
	bucketsAgain = 5 * time.Second
	// listPause is the least time between the starts of two lists, because anybody can make up requests that need one.
	listPause = 250 * time.Millisecond
	// headBucketWait is how long Exists waits for HeadBucket before it relies on the list. It is short, because some
	// programs ask before each read, and the cache can serve their reads while the store is down.
	headBucketWait = 2 * time.Second
	// maxNamed limits how many per-bucket Clients are kept by the wildcard Client, which serves all buckets
	// (object.Every).
	maxNamed = 1000
	// bucketsPerPage is the page size for ListBuckets. AWS only paginates if the request gives a size, and requires
	// pagination for accounts that may have more than 10,000 buckets.
	bucketsPerPage = 1000
)

// every is the state of the wildcard Client, which serves all buckets (object.Every). The wildcard Client creates a
// Client for each single bucket, and all these Clients share the connections, credentials and counters. A bucket gets a
// Client only if ListBuckets returns the bucket for the node's credentials. Without this rule, users could read every
// public bucket of AWS through the node.
type every struct {
	options Options
	lock    chan struct{} // allows one ListBuckets request at a time
	begun   atomic.Int64  // the number of lists that have begun
	next    time.Time     // when listPause ends, on the clock of timers; guarded by lock
	last    atomic.Pointer[bucketList]

	mu      sync.Mutex
	clients cache.LRU[string, *Client]
}

// bucketList is the outcome of one ListBuckets. It is immutable.
type bucketList struct {
	number int64    // the value of every.begun when the list began
	names  []string // sorted; after a failure, those of the last list that succeeded
	err    error    // set only if no list has succeeded yet
	failed bool
	ended  time.Time
}

// has reports whether the list has a bucket. l may be nil.
func (l *bucketList) has(bucket string) bool {
	if l == nil {
		return false
	}
	_, found := slices.BinarySearch(l.names, bucket)
	return found
}

// listNeed says which list a request accepts. Each request accepts a list that began after its arrival.
type listNeed struct {
	after  int64         // the value of every.begun when the request arrived
	maxAge time.Duration // an earlier list must be younger than this
}

// accepts reports whether the request can use l, which may be nil.
func (n listNeed) accepts(l *bucketList, now time.Time) bool {
	if l == nil {
		return false
	}
	isRecent := n.maxAge > 0 && l.err == nil && now.Sub(l.ended) < n.maxAge
	return isRecent || l.number > n.after
}

func newEvery(o Options) *every {
	return &every{options: o, lock: make(chan struct{}, 1), clients: cache.LRU[string, *Client]{Max: maxNamed}}
}

func noBucket() error {
	return &object.OriginError{
		Status: http.StatusNotFound, Code: "NoSuchBucket", Message: "The specified bucket does not exist.",
	}
}

// of returns the Client that serves a bucket. It returns c itself if c serves a single bucket, or if the request
// concerns all buckets (object.Every).
func (c *Client) of(ctx context.Context, bucket string, call Call) (*Client, error) {
	if c.every == nil || bucket == object.Every {
		return c, nil
	}
	return c.listed(ctx, bucket, 0, call)
}

// listed returns the Client for a bucket if S3 lists that bucket. It reports a bucket as missing only if the list began
// after the call, or is younger than missingFor.
func (c *Client) listed(ctx context.Context, bucket string, missingFor time.Duration, call Call) (*Client, error) {
	after := c.every.begun.Load()
	for _, age := range [...]time.Duration{bucketsFor, missingFor} {
		l, err := c.buckets(ctx, listNeed{after: after, maxAge: age}, call)
		if err != nil {
			return nil, err
		}
		if l.has(bucket) {
			return c.named(ctx, bucket), nil
		}
	}
	return nil, noBucket()
}

// forWrite returns the Client for a write, as Client.of does. If the request carries a client's own signature and
// w.Signed.AnyBucket is set, the request may also go to a bucket that is not in S3's list of buckets.
func (c *Client) forWrite(ctx context.Context, w *object.Write, call Call) (*Client, error) {
	if c.every == nil || w.Signed == nil || !w.Signed.AnyBucket {
		return c.of(ctx, w.Key.Bucket, call)
	}
	if w.Key.Bucket == object.Every {
		return c, nil
	}
	if !c.every.hasJustFailed(c.now()) {
		if one, err := c.listed(ctx, w.Key.Bucket, bucketsAgain, call); err == nil {
			return one, nil
		}
	}
	other := *c.named(ctx, w.Key.Bucket)
	other.isOther = true
	// The bucket name comes from the client and is untrusted, so record the usage under object.Every instead.
	other.used = func(_, _ string, u Usage) { c.used(object.Every, "", u) }
	return &other, nil
}

// hasJustFailed reports whether the buckets have never been listed, and the last attempt failed less than bucketsAgain
// ago.
func (e *every) hasJustFailed(now time.Time) bool {
	l := e.last.Load()
	return l != nil && l.err != nil && now.Sub(l.ended) < bucketsAgain
}

// named returns the Client for a single bucket, and creates that Client if necessary.
func (c *Client) named(ctx context.Context, bucket string) *Client {
	e := c.every
	e.mu.Lock()
	defer e.mu.Unlock()
	if one, ok := e.clients.Get(bucket); ok {
		return one
	}
	o := e.options
	o.Name, o.Bucket = bucket, bucket
	one := *c
	one.every, one.view.Name, one.view.Bucket = nil, bucket, bucket
	one.objects, one.owners, one.pages = newSender(ctx, c.sdk, &o, c.http), newOwners(), newPages()
	if d, ok := one.objects.(*direct); ok {
		d.anyRegion = true
	}
	e.clients.Add(bucket, &one)
	return &one
}

// Has returns an error if the Client does not serve the bucket. Only a Client for object.Every checks the name. Any
// other Client returns nil, because the configuration decides which requests it gets.
func (c *Client) Has(ctx context.Context, bucket string) error {
	_, err := c.of(ctx, bucket, Call{})
	return err
}

// Exists reports whether the credentials own a bucket now. The client must be for object.Every. A listed bucket exists
// unless HeadBucket gets 404, because the node may lack the right to that request, and the store may be down.
func (c *Client) Exists(ctx context.Context, bucket string) (bool, error) {
	one, err := c.listed(ctx, bucket, 0, Call{})
	if refused, ok := errors.AsType[*object.OriginError](err); ok && refused.Status == http.StatusNotFound {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	limited, cancel := context.WithTimeout(ctx, headBucketWait)
	defer cancel()
	status, err := one.headBucket(limited, "")
	return err != nil || status != http.StatusNotFound, ctx.Err()
}

// Buckets returns the sorted names of all buckets that the credentials own now. The client must be for object.Every.
func (c *Client) Buckets(ctx context.Context) ([]string, error) {
	need := listNeed{after: c.every.begun.Load(), maxAge: c.every.last.Load().restsFor()}
	l, err := c.buckets(ctx, need, Call{})
	if err != nil {
		return nil, err
	}
	return l.names, nil
}

// restsFor returns how long the names may be used without another attempt, because S3 has failed to list them. l may be
// nil.
func (l *bucketList) restsFor() time.Duration {
	if l != nil && l.failed {
		return bucketsAgain
	}
	return 0
}

// buckets returns a list that meets the need, and sends ListBuckets if there is none. The requests that wait meanwhile
// share the next list.
func (c *Client) buckets(ctx context.Context, need listNeed, call Call) (*bucketList, error) {
	e := c.every
	for {
		if l := e.last.Load(); need.accepts(l, c.now()) {
			return l, l.err
		}
		select {
		case e.lock <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if pause := c.refresh(ctx, need, call); pause > 0 {
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}

// refresh sends ListBuckets, unless the last list meets the need. If it is too early for a list, refresh returns how
// long to wait. The caller has taken every.lock, and refresh releases it.
func (c *Client) refresh(ctx context.Context, need listNeed, call Call) (pause time.Duration) {
	e := c.every
	defer func() { <-e.lock }()
	last := e.last.Load()
	if need.accepts(last, c.now()) {
		return 0
	}
	if pause = time.Until(e.next); pause > 0 {
		return pause
	}
	e.next = time.Now().Add(listPause)
	l := &bucketList{number: e.begun.Add(1)}
	l.names, l.err = c.listBuckets(ctx, call)
	l.failed, l.ended = l.err != nil, c.now()
	if l.failed && ctx.Err() != nil {
		return 0 // the failure is this request's own, so the others must not share it
	}
	if l.failed && last != nil && last.err == nil {
		l.names, l.err = last.names, nil
	}
	e.last.Store(l)
	return 0
}

// listBuckets fetches all pages of ListBuckets, and returns the sorted names.
func (c *Client) listBuckets(ctx context.Context, call Call) ([]string, error) {
	ctx, x := c.begin(ctx, listKind, "", call)
	defer x.cancel(nil)
	names := []string{}
	for in := (s3.ListBucketsInput{MaxBuckets: aws.Int32(bucketsPerPage)}); ; {
		out, err := x.sendListBuckets(ctx, &in)
		if err != nil {
			return nil, x.bucketsRefused(err)
		}
		for _, b := range out.Buckets {
			if b.Name != nil && object.IsBucketName(*b.Name) {
				names = append(names, *b.Name)
			}
		}
		next := aws.ToString(out.ContinuationToken)
		if next == "" || next == aws.ToString(in.ContinuationToken) { // a last page may repeat the request's token
			break
		}
		in.ContinuationToken = &next
	}
	x.answered(nil)
	slices.Sort(names)
	return names, nil
}

// sendListBuckets fetches one page of ListBuckets. R2 refuses the parameter max-buckets with 501, and Google with 400.
// After such a response, sendListBuckets removes the parameter from in, and sends the request again.
func (x *exchange) sendListBuckets(ctx context.Context, in *s3.ListBucketsInput) (_ *s3.ListBucketsOutput, err error) {
	defer noPanic(&err)
	x.silence.arm()
	out, err := x.client.sdk.ListBuckets(ctx, in)
	refused, _ := refusalInSDK(err)
	if refused == nil || in.MaxBuckets == nil || x.client.standing.advisor.refusesNode(refused) {
		return out, err
	}
	if refused.Status != http.StatusBadRequest && refused.Status != http.StatusNotImplemented {
		return nil, err
	}
	in.MaxBuckets = nil
	return x.sendListBuckets(ctx, in)
}

// bucketsRefused returns the error for a failed ListBuckets. It reports a refusal by S3 as a 5xx, because clients
// cannot fix the cause.
func (x *exchange) bucketsRefused(err error) error {
	answer, header := refusalInSDK(err)
	if answer == nil {
		return x.unanswered(err)
	}
	s, message := x.client.standing, "listing the buckets failed"
	switch f := s.advisor.ofTable(answer, header); {
	case f != nil && f.refusesNode:
		err = s.refuse(f, answer.Code)
		x.answered(err)
		return err
	case f != nil:
		s.doubt(f.Cause)
	case answer.Status == http.StatusForbidden:
		message += ": the credentials need s3:ListAllMyBuckets"
	}
	s.log.Error(message, "err", err)
	refused := &object.OriginError{Status: http.StatusBadGateway, Message: "The origin does not list its buckets."}
	if answer.Status >= 500 {
		refused.Status = http.StatusServiceUnavailable
	}
	err = fmt.Errorf("%w: %s", refused, err.Error())
	x.answered(err)
	return err
}
