package run

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
	"rookery/internal/purge/follow"
	"rookery/internal/purge/sqs"
)

// A notificationWatch reads the notifications every compareEvery, and waits compareFor for them.
const compareEvery, compareFor = time.Minute, 3 * time.Second

// settleTime is how long AWS takes to apply new notifications (S3 User Guide, "Enabling event notifications").
const settleTime = 5 * time.Minute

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
	bucket string    // at S3
	queues string    // from arnEnds
	states *sync.Map // has a *watchState for each bucket and its queues
}

// watchState is what a node has learned about a bucket's notifications. It outlasts subscriptions.
type watchState struct {
	isUnverified atomic.Bool
	wereWrong    atomic.Bool
	rightSince   atomic.Pointer[time.Time] // nil until the notifications are found right, and while they are wrong
}

func (w notificationWatch) state() *watchState {
	s, _ := w.states.LoadOrStore(w.bucket+w.queues, new(watchState))
	return s.(*watchState)
}

// Subscribe implements follow.Source. If S3 fails later, the last comparison stands.
//
// Notifications that were wrong count only settleTime after their mend. Those that are right at the first comparison
// may be just as new, so the subscription has a gap once they have settled.
func (w notificationWatch) Subscribe(ctx context.Context, caughtUp func(time.Time)) error {
	s, err := w.state(), w.compare(ctx)
	wasSettling := false
	for compared := time.Now(); err == nil; err = pause.For(ctx, time.Second) {
		if time.Since(compared) >= compareEvery {
			compared = time.Now()
			if err := w.compare(ctx); errors.Is(err, follow.ErrRefused) {
				return err
			}
		}
		since := s.rightSince.Load()
		isSettling := since != nil && time.Since(*since) < settleTime
		switch {
		case isSettling && s.wereWrong.Load():
			return follow.ErrSettling
		case wasSettling && !isSettling:
			return follow.ErrStarting
		}
		wasSettling = isSettling
		caughtUp(time.Now())
	}
	return err
}

// compare returns follow.ErrRefused if the events cannot arrive, and another error if S3 fails. Notifications that go
// to a relay, or that the node may not read, stay unverified.
func (w notificationWatch) compare(ctx context.Context) error {
	s := w.state()
	if why := whyEventless(w.bucket); why != "" {
		return fmt.Errorf("%w: %s", follow.ErrRefused, why)
	}
	if w.bucket == object.Every {
		s.isUnverified.Store(true)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, compareFor)
	defer cancel()
	n, err := w.at.Notifications(ctx)
	isKnownWrong := s.wereWrong.Load() && s.rightSince.Load() == nil
	switch missing := missingEvents(n, w.queues); {
	case statusOf(err) == http.StatusForbidden && !isKnownWrong, err == nil && n.IsRelayed && len(missing) > 0:
		s.isUnverified.Store(true)
	case lacksNotifications(err):
		return fmt.Errorf("%w: the bucket has no notifications: %w", follow.ErrRefused, err)
	case err != nil:
		return fmt.Errorf("read the bucket's notifications: %w", err)
	case len(missing) > 0:
		s.wereWrong.Store(true)
		s.rightSince.Store(nil)
		return fmt.Errorf("%w: the bucket's notifications to the queue lack %s",
			follow.ErrRefused, strings.Join(missing, " "))
	default:
		s.isUnverified.Store(false)
		s.rightSince.CompareAndSwap(nil, new(time.Now()))
	}
	return nil
}

// whyEventless returns why the name of a bucket at S3 rules out events that purge it, or "".
func whyEventless(bucket string) string {
	switch {
	case object.IsDirectoryName(bucket):
		return "a directory bucket has no events"
	case strings.HasSuffix(bucket, "-s3alias"), strings.HasSuffix(bucket, "--ol-s3"):
		return "the events of an access point name the bucket behind it"
	}
	return ""
}

// statusError is an error of the SDK. Its status is 0 if there was no response.
type statusError interface {
	error
	HTTPStatusCode() int
}

// statusOf returns the status of the response behind an error of the SDK, or 0.
func statusOf(err error) int {
	if response, ok := errors.AsType[statusError](err); ok {
		return response.HTTPStatusCode()
	}
	return 0
}

// lacksNotifications reports whether the error of reading a bucket's notifications says that there can be none.
func lacksNotifications(err error) bool {
	lacking := []int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}
	return slices.Contains(lacking, statusOf(err))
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
