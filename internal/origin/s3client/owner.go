package s3client

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

const (
	// ownerFor is how long the node caches whether an account owns the bucket.
	ownerFor  = 5 * time.Minute
	maxOwners = 1000
)

// ErrOwnerUnknown says that S3 does not reveal the account that owns the bucket.
var ErrOwnerUnknown = errors.New("S3 does not reveal the bucket's owner")

// owners caches, for each AWS account, whether the account owns the bucket. Each bucket has such a cache, and most of
// the caches stay empty. They cost little, because the LRU allocates nothing until its first entry.
type owners struct {
	// lock allows one request to S3 at a time. The limit is needed because clients may name any number of accounts.
	lock chan struct{}

	mu    sync.Mutex
	known cache.LRU[string, owner] // keyed by AWS account ID
}

type owner struct {
	is    bool
	until time.Time
}

func newOwners() *owners {
	return &owners{lock: make(chan struct{}, 1), known: cache.LRU[string, owner]{Max: maxOwners}}
}

func (o *owners) get(account string, now time.Time) (is, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	found, ok := o.known.Get(account)
	return found.is, ok && now.Before(found.until)
}

func (o *owners) put(account string, is bool, until time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.known.Add(account, owner{is, until})
}

// OwnedBy reports whether an AWS account owns a bucket. It is needed for clients that send x-amz-expected-bucket-owner.
// It returns ErrOwnerUnknown, or the same errors as Head.
func (c *Client) OwnedBy(ctx context.Context, bucket, account string) (bool, error) {
	c, err := c.of(ctx, bucket, Call{})
	if err != nil {
		return false, err
	}
	if is, ok := c.owners.get(account, c.now()); ok {
		return is, nil
	}
	select {
	case c.owners.lock <- struct{}{}:
		defer func() { <-c.owners.lock }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if is, ok := c.owners.get(account, c.now()); ok {
		return is, nil
	}
	status, err := c.headBucket(ctx, account)
	// A 403 may mean that another account owns the bucket, or that the node lacks permission. Ask again without naming
	// an account. If S3 accepts that request, the account was wrong.
	if err == nil && status == http.StatusForbidden {
		status, err = c.headBucket(ctx, "")
		if err == nil && status == http.StatusOK {
			c.owners.put(account, false, c.now().Add(ownerFor))
			return false, nil
		}
	}
	switch {
	case err != nil:
		return false, err
	case status != http.StatusOK:
		return false, ErrOwnerUnknown
	}
	c.owners.put(account, true, c.now().Add(ownerFor))
	return true, nil
}

// headBucket sends a HeadBucket with account as the expected owner, and returns the status. account may be "".
func (c *Client) headBucket(ctx context.Context, account string) (status int, err error) {
	ctx, x := c.begin(ctx, headKind, "", Call{})
	defer x.cancel(nil)
	out, err := c.sendHeadBucket(ctx, account)
	if err != nil {
		return 0, x.unanswered(err)
	}
	out.Body.Close()
	if out.StatusCode >= http.StatusInternalServerError {
		x.answered(&object.OriginError{Status: out.StatusCode})
	} else {
		x.answered(nil)
	}
	return out.StatusCode, nil
}

func (c *Client) sendHeadBucket(ctx context.Context, account string) (*http.Response, error) {
	in := &s3.HeadBucketInput{Bucket: &c.view.Bucket, ExpectedBucketOwner: optional(account)}
	return unparsed(ctx, c.sdk.HeadBucket, in, c.inRegion)
}
