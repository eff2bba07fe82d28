package s3client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"

	"rookery/internal/object"
)

// changeEvents are MinIO's events that can change what a read returns.
var changeEvents = []string{
	"s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectRestore:*", "s3:ObjectTransition:*", "s3:BucketRemoved:*",
}

// Listen opens MinIO's stream of the bucket's events (ListenBucketNotification), or of all buckets for object.Every.
// The stream has a line of JSON for each event, and one without records each second. Only ctx limits the wait. Another
// store may respond with an empty list instead. The errors are as for Head.
func (c *Client) Listen(ctx context.Context) (io.ReadCloser, error) {
	d, ok := c.objects.(*direct)
	if !ok {
		return nil, errNoQueries()
	}
	query := url.Values{"events": changeEvents, "ping": {"1"}, "max-keys": {"0"}}
	// MinIO refuses or misreads other prefixes. Without one, the caller gets further events and ignores them.
	if prefix := c.view.Prefix; prefix != "" && !strings.ContainsAny(prefix, `.\*?`) {
		query.Set("prefix", prefix)
	}
	target := writeURL(d.at.Load(), &object.Write{Query: query.Encode()})
	if c.every != nil {
		target.Path, target.RawPath = "/", ""
	}
	res, err := d.getURL(ctx, target, nil)
	if err != nil {
		return nil, sendError(err, false)
	}
	c.used(c.view.Name, "", Usage{Requests: 1, Documents: 1, Cause: object.CauseCheck}) // priced as a list
	if res.StatusCode != http.StatusOK {
		defer res.Body.Close()
		refused, _ := c.responses.readRefusal(res) // a missing right says nothing about reads
		return nil, refused
	}
	return res.Body, nil
}
