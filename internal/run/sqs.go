package run

import (
	"context"
	"slices"
	"time"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/purge/s3event"
	"rookery/internal/purge/sqs"
	"rookery/internal/run/status"
)

// openQueues reads the configured queues of SQS until the node closes.
func openQueues(e env, live *current, purges *purges, w *warmer) *sqs.Readers {
	target := queueTarget{isReady: e.life.isReady, live: live, purges: purges, warmer: w}
	queues := sqs.New(sqs.Options{Node: target, Log: e.log, Metrics: e.metrics, Dial: e.dial()})
	queues.Use(queuesOf(e.cfg))
	e.life.onStop("queues", queues.Close)
	return queues
}

func queuesFollower(queues *sqs.Readers) follower {
	return func(cfg *config.Config) { queues.Use(queuesOf(cfg)) }
}

func queuesOf(cfg *config.Config) (all []sqs.Queue) {
	for _, q := range cfg.Events.Queues {
		if q.Endpoint == object.AWS { // S3 sends events only within its partition
			q.Endpoint = object.PartitionOf(q.Region).Name
		}
		all = append(all, sqs.Queue{
			URL: q.URL, Region: q.Region, CAFile: q.CAFile, AllowLinkLocal: cfg.Network.AllowLinkLocal, Warm: q.Warm,
			Endpoint: q.Endpoint,
			Credentials: s3client.Credentials{
				AccessKey: string(q.AccessKey), SecretKey: string(q.SecretKey),
				SessionToken: string(q.Credentials.SessionToken),
			},
		})
	}
	return all
}

// queueTarget purges and reads the objects that messages name. It implements sqs.Node.
type queueTarget struct {
	isReady func() bool
	live    *current
	purges  *purges
	warmer  *warmer
}

func (t queueTarget) MayPoll() bool { return t.isReady() && t.purges.state.Leased(time.Now()) }

func (t queueTarget) Buckets() s3event.Buckets {
	cfg := t.live.config()
	return s3event.Buckets{Views: cfg.Views(), Places: cfg.StoreViews(), HasPurged: t.purges.writes.HasPurged}
}

func (t queueTarget) PurgeMany(ctx context.Context, all []purge.Order, wait time.Duration) ([]*council.Report, error) {
	return t.purges.council.PurgeMany(ctx, all, wait)
}

func (t queueTarget) NoticeUnreadable(ctx context.Context, queueURL string, sent time.Time) error {
	var names []string
	cfg := t.live.config()
	isQueue := func(q sqs.Queue) bool { return q.URL == queueURL }
	for i := range cfg.Buckets {
		if b := &cfg.Buckets[i]; b.IsFollowed() && slices.ContainsFunc(queuesFor(cfg, b), isQueue) {
			names = append(names, b.Name)
		}
	}
	return t.purges.follower.NoticeUnreadable(ctx, names, sent)
}

func (t queueTarget) AwaitComplete(ctx context.Context, number uint64) error {
	return t.purges.council.AwaitComplete(ctx, object.PurgeIndex{Council: t.purges.councilID(), Applied: number})
}

func (t queueTarget) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	return t.warmer.Open(ctx, req)
}

func (t queueTarget) Busy(bucket string) string { return t.warmer.Busy(bucket) }

// checkQueues tries each queue, for Connect.
func checkQueues(ctx context.Context, cfg *config.Config) (all []Finding) {
	for _, q := range queuesOf(cfg) {
		f := Finding{Subject: "queue " + q.URL}
		switch hasDeadLetterRule, err := sqs.Check(ctx, q); {
		case err != nil:
			f.Failed, f.Detail = true, err.Error()
			f.Text = status.WithCure("the queue's attributes cannot be read",
				"check its url and region, and that the credentials have sqs:GetQueueAttributes")
		case !hasDeadLetterRule && !q.IsFIFO():
			f.Text = status.WithCure("the queue has no dead-letter rule, so unreadable messages keep returning",
				"give it a RedrivePolicy")
		}
		all = append(all, f)
	}
	return all
}
