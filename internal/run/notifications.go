package run

import (
	"context"
	"fmt"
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

// Subscribe implements follow.Source. Notifications that the node cannot read, or that go to a relay, count as right.
func (w notificationWatch) Subscribe(ctx context.Context, caughtUp func(time.Time)) error {
	var compared time.Time
	for {
		if time.Since(compared) >= compareEvery {
			compared = time.Now()
			if missing := w.missing(ctx); len(missing) > 0 {
				return fmt.Errorf("%w: the bucket's notifications to the queue lack %s",
					follow.ErrRefused, strings.Join(missing, " "))
			}
		}
		caughtUp(time.Now())
		if err := pause.For(ctx, time.Second); err != nil {
			return err
		}
	}
}

func (w notificationWatch) missing(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, compareFor)
	defer cancel()
	n, err := w.at.Notifications(ctx)
	if err != nil || n.IsRelayed {
		return nil
	}
	return missingEvents(n, w.queues)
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
