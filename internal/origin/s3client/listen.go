package s3client

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"rookery/internal/object"
)

// changeEvents are MinIO's events that can change what a read returns.
var changeEvents = []string{
	"s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectRestore:*", "s3:ObjectTransition:*", bucketEvents,
}

const bucketEvents = "s3:BucketRemoved:*"

// Listen opens MinIO's stream of the bucket's events (ListenBucketNotification), or of all buckets for object.Every.
// The stream has a line of JSON for each event, and one without records each second. Only ctx limits the wait. Another
// store may respond with an empty list instead. With onlyBuckets, the stream has only the deletions of buckets. buffer
// is how many events the store keeps for the stream, or 0 if that is unknown. The errors are as for Head.
func (c *Client) Listen(ctx context.Context, onlyBuckets bool) (stream io.ReadCloser, buffer int, err error) {
	d, ok := c.objects.(*direct)
	if !ok {
		return nil, 0, errNoQueries()
	}
	query := url.Values{"events": changeEvents, "ping": {"1"}, "max-keys": {"0"}}
	switch prefix := c.view.Prefix; {
	case onlyBuckets:
		query.Set("events", bucketEvents)
	// MinIO refuses or misreads other prefixes. Without one, the caller gets further events and ignores them.
	case prefix != "" && !strings.ContainsAny(prefix, `.\*?`):
		query.Set("prefix", prefix)
	}
	res, err := c.getBucket(ctx, d, query.Encode())
	if err != nil {
		err = sendError(err, false)
		c.countSubscription(cmp.Or(ctx.Err(), err))
		return nil, 0, err
	}
	if res.StatusCode != http.StatusOK {
		defer res.Body.Close()
		refused, _ := c.responses.readRefusal(res) // a missing right says nothing about reads
		c.countSubscription(refused)
		return nil, 0, refused
	}
	c.countSubscription(nil)
	// MinIO buffers as many events as it admits requests. It names that number in all responses but the stream's.
	if other, err := c.getBucket(ctx, d, "location"); err == nil {
		buffer, _ = strconv.Atoi(other.Header.Get("X-Ratelimit-Limit")) // older releases lack the field
		other.Body.Close()
		c.used(c.view.Name, "", Usage{Requests: 1, Gets: 1, Cause: object.CauseCheck})
	}
	return res.Body, max(buffer, 0), nil
}

// getBucket sends a GET for the bucket, or for the root with object.Every.
func (c *Client) getBucket(ctx context.Context, d *direct, query string) (*response, error) {
	target := writeURL(d.at.Load(), &object.Write{Query: query})
	if c.every != nil {
		target.Path, target.RawPath = "/", ""
	}
	return converted(d.getURL(ctx, target, nil))
}

// countSubscription records how a request for the stream has ended. It has the price of a list.
func (c *Client) countSubscription(err error) {
	c.standing.contact.note(err, c.now())
	u := usageOf(listKind, err)
	u.Cause = object.CauseCheck
	if u.Errors > 0 {
		u.Cause = object.CauseFailed
	}
	c.used(c.view.Name, "", u)
}
