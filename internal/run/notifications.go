package run

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
	"rookery/internal/purge/follow"
	"rookery/internal/purge/sqs"
)

// A notificationWatch reads the notifications every compareEvery, and waits compareFor for them.
const compareEvery, compareFor = time.Minute, 3 * time.Second

// neededEvents are the kinds of events that a followed bucket must send to its queue.
var neededEvents = []string{
	"s3:ObjectCreated:Put", "s3:ObjectCreated:Post", "s3:ObjectCreated:Copy",
	"s3:ObjectCreated:CompleteMultipartUpload", "s3:ObjectRemoved:Delete", "s3:ObjectRemoved:DeleteMarkerCreated",
	"s3:LifecycleExpiration:Delete", "s3:LifecycleExpiration:DeleteMarkerCreated",
}

// notificationWatch is a follow.Source beside a bucket's queues. An empty queue proves nothing if the bucket sends no
// events to it, so the watch fails while the bucket's notifications lack some.
type notificationWatch struct {
	at     *origin.Origin
	queues string // from arnEnds
}

// Subscribe implements follow.Source. If S3 fails later, the last comparison stands.
func (w notificationWatch) Subscribe(ctx context.Context, caughtUp func(time.Time)) error {
	err := w.compare(ctx)
	for compared := time.Now(); err == nil; err = pause.For(ctx, time.Second) {
		if time.Since(compared) >= compareEvery {
			compared = time.Now()
			if err := w.compare(ctx); errors.Is(err, follow.ErrRefused) {
				return err
			}
		}
		caughtUp(time.Now())
	}
	return err
}

// compare returns follow.ErrRefused if the notifications lack events, and another error if S3 fails. Notifications
// that go to a relay, or that the store does not show to the node, count as right.
func (w notificationWatch) compare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, compareFor)
	defer cancel()
	n, err := w.at.Notifications(ctx)
	if err != nil && !isFinal(err) {
		return fmt.Errorf("read the bucket's notifications: %w", err)
	}
	if missing := missingEvents(n, w.queues); err == nil && !n.IsRelayed && len(missing) > 0 {
		return fmt.Errorf("%w: the bucket's notifications to the queue lack %s",
			follow.ErrRefused, strings.Join(missing, " "))
	}
	return nil
}

// statusError is an error of the SDK. Its status is 0 if there was no response.
type statusError interface {
	error
	HTTPStatusCode() int
}

// isFinal reports whether the SDK's error comes from a response that another attempt would get too.
func isFinal(err error) bool {
	response, ok := errors.AsType[statusError](err)
	if !ok {
		return false
	}
	switch status := response.HTTPStatusCode(); status {
	case 0, http.StatusTooManyRequests:
		return false
	default:
		return status < http.StatusInternalServerError || status == http.StatusNotImplemented
	}
}

// arnEnds returns the ends of the queues' ARNs, with the region, the account and the name. Blanks separate them.
func arnEnds(queues []sqs.Queue) (ends string) {
	for _, q := range queues {
		ends += fmt.Sprintf(" :%s:%s:%s", q.Region, path.Base(path.Dir(q.URL)), path.Base(q.URL))
	}
	return ends
}

// missingEvents returns the needed events that a bucket sends to none of the queues, which come from arnEnds.
func missingEvents(n s3client.Notifications, queues string) []string {
	missing := slices.Clone(neededEvents)
	for arn, sent := range n.Events {
		if slices.ContainsFunc(strings.Fields(queues), func(end string) bool { return strings.HasSuffix(arn, end) }) {
			missing = slices.DeleteFunc(missing, func(kind string) bool {
				return slices.Contains(sent, kind) || slices.Contains(sent, kind[:strings.LastIndex(kind, ":")]+":*")
			})
		}
	}
	return missing
}
