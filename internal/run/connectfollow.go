package run

import (
	"cmp"
	"context"
	"strings"
	"time"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/purge/follow"
	"rookery/internal/purge/s3event"
	"rookery/internal/purge/sqs"
	"rookery/internal/run/status"
)

// notificationsTimeout limits the request for a bucket's notifications.
const notificationsTimeout = 10 * time.Second

// WhyUnfollowed returns what keeps the cluster from following a bucket with the profile followed, and the cure, as far
// as the file shows that. Otherwise it returns "".
func WhyUnfollowed(cfg *config.Config, b *config.Bucket) string {
	switch {
	case !b.IsFollowed():
		return ""
	case whyEventless(b.S3.Bucket) != "":
		return status.WithCure(whyEventless(b.S3.Bucket), "choose another profile")
	case len(queuesFor(cfg, b)) > 0:
		return ""
	case b.S3.IsAWS():
		return status.WithCure("AWS sends events only to a queue, and events.sqs has none for it",
			"add one, as rookery init --cache-profile followed does")
	case b.S3.WebServer:
		return status.WithCure("a web server sends no events", "choose another profile")
	case b.S3.Anonymous:
		return status.WithCure("a store sends no events to a node without credentials, unless the bucket's policy "+
			"allows everybody s3:ListenBucketNotification", "give the node credentials, or choose another profile")
	}
	return ""
}

// TryFollowing checks the events of the first bucket, which must have the profile followed.
func TryFollowing(ctx context.Context, cfg *config.Config) Finding {
	at, err := newOrigins(offlineEnv(cfg), noMeter{}, nil).openBucket(ctx, &cfg.Buckets[0])
	if err != nil {
		return Finding{Failed: true, Text: err.Error()}
	}
	defer at.Close()
	return checkEvents(ctx, cfg, &cfg.Buckets[0], at)
}

// checkEvents finds out whether the events of a bucket with the profile followed reach the cluster.
func checkEvents(ctx context.Context, cfg *config.Config, b *config.Bucket, at *origin.Origin) (f Finding) {
	switch queues := queuesFor(cfg, b); {
	case whyEventless(b.S3.Bucket) != "":
		f.Failed = true
	case len(queues) > 0:
		f = checkNotifications(ctx, b, at, queues)
	case b.S3.IsAWS():
		f.Failed = true
	default: // also without credentials, because a bucket's policy may let everybody subscribe
		f = checkStream(ctx, at)
	}
	if f.Failed {
		f.Text = cmp.Or(WhyUnfollowed(cfg, b), f.Text)
	}
	f.Subject = "bucket " + b.Name + ", events"
	return f
}

// noPurges is a follow.Purger without buckets. Its batches stay empty, so nothing calls the council.
type noPurges struct{ s3event.Council }

func (noPurges) NewBatch(endpoint string) *s3event.Batch {
	return s3event.NewSource(nil, nil).NewBatch(s3event.Buckets{}, endpoint)
}

// checkStream subscribes as the leader would, until the first ping.
func checkStream(ctx context.Context, at *origin.Origin) Finding {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	hasPinged := false
	err := follow.Stream{Store: at, Purger: noPurges{}}.Subscribe(ctx, func(time.Time) { hasPinged = true; cancel() })
	if !hasPinged {
		return Finding{Failed: true, Text: err.Error()} // the reason that a node would show
	}
	return Finding{Result: "subscribed to the store's stream"}
}

// checkNotifications compares the bucket's notifications with the queues, which checkQueues tries.
func checkNotifications(ctx context.Context, b *config.Bucket, at *origin.Origin, queues []sqs.Queue) Finding {
	if b.Name == object.Every {
		return Finding{IsRemark: true, Text: "not compared with the queue, because it names no bucket at S3"}
	}
	ctx, cancel := context.WithTimeout(ctx, notificationsTimeout)
	defer cancel()
	n, err := at.Notifications(ctx)
	if lacksNotifications(err) {
		return Finding{Failed: true, Detail: err.Error(), Text: status.WithCure(
			"the store has no notifications for the bucket", "choose another profile")}
	}
	if err != nil {
		return Finding{IsRemark: true, Detail: err.Error(), Text: status.WithCure(
			"the bucket's notifications cannot be read", "allow s3:GetBucketNotification")}
	}
	missing := missingEvents(n, arnEnds(queues))
	switch {
	case len(missing) == 0:
		return Finding{Result: "the bucket sends them to the queue"}
	case n.IsRelayed:
		return Finding{IsRemark: true, Text: "not compared with the queue, because they go through SNS, EventBridge " +
			"or another relay. Check there that all creations and deletions reach it"}
	}
	return Finding{Failed: true, Detail: "missing: " + strings.Join(missing, " "), Text: status.WithCure(
		"the bucket does not send all changes to the queue", "add the queue to its notifications, with "+
			"s3:ObjectCreated:*, s3:ObjectRemoved:* and s3:LifecycleExpiration:*, and no filter beyond s3.prefix")}
}
