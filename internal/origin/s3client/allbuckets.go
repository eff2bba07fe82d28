package s3client

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

const (
	// bucketsFor is how long the list of buckets is cached. A request for a bucket that is missing from the list
	// refreshes the list sooner: as soon as the list is older than bucketsAgain.
	bucketsFor   = 5 * time.Minute
	bucketsAgain = 5 * time.Second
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

	mu      sync.Mutex
	names   []string // the bucket names from the last ListBuckets, sorted
	listed  time.Time
	failed  time.Time // when ListBuckets last failed; set only until ListBuckets first succeeds
	clients cache.LRU[string, *Client]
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
	for _, age := range [...]time.Duration{bucketsFor, bucketsAgain} {
		names, err := c.buckets(ctx, age, call)
		if err != nil {
			return nil, err
		}
		if _, ok := slices.BinarySearch(names, bucket); ok {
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
	if w.Key.Bucket == object.Every || !c.every.hasJustFailed(c.now()) {
		if one, err := c.of(ctx, w.Key.Bucket, call); err == nil {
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
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.names == nil && now.Sub(e.failed) < bucketsAgain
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

// Buckets returns the names of all buckets that the credentials own. The client must be for object.Every.
func (c *Client) Buckets(ctx context.Context) ([]string, error) {
	return c.buckets(ctx, bucketsAgain, Call{})
}

// buckets returns the cached bucket names. If they are older than the parameter age, it first sends ListBuckets to
// refresh them. If the refresh fails, the old names stay in use.
func (c *Client) buckets(ctx context.Context, age time.Duration, call Call) ([]string, error) {
	e := c.every
	known := func() (names []string, fresh bool) {
		e.mu.Lock()
		defer e.mu.Unlock()
		return e.names, !e.listed.IsZero() && c.now().Sub(e.listed) < age
	}
	if names, fresh := known(); fresh {
		return names, nil
	}
	select {
	case e.lock <- struct{}{}:
		defer func() { <-e.lock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	names, fresh := known()
	if fresh {
		return names, nil
	}
	latest, err := c.listBuckets(ctx, call)
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil && names == nil {
		e.failed = c.now()
		return nil, err
	}
	if err == nil {
		e.names = latest
	}
	e.listed = c.now()
	return e.names, nil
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
