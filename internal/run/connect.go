package run

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"rookery/internal/config"
	"rookery/internal/origin/s3client"
	"rookery/internal/run/status"
)

// Finding is the result of one check of Connect.
type Finding struct {
	Subject string // the data directory, a disk, a bucket, its events, a replica, Redis, a queue or the CA
	Failed  bool
	// IsRemark says that the finding is only a warning, and does not tell that its subject works.
	IsRemark bool
	// Result says what a check has found if nothing is wrong; it may be "".
	Result string
	// Text says what is wrong and what to do; "" if nothing is. Unless the check has failed, it is a warning.
	Text string
	// Detail is S3's message or the system's error, and may contain any character.
	Detail string
}

// Connect checks the disks, asks S3 about each replica of each bucket, SQS about each queue, and the CA
// for its directory. It tries Redis with a record that expires. It leaves nothing on the disk, and works beside a
// running node.
func Connect(ctx context.Context, cfg *config.Config) ([]Finding, error) {
	all := []Finding{{Subject: "node.data_dir"}}
	if err := checkWritable(disksOf(cfg).Dir); err != nil {
		all[0].Failed, all[0].Detail = true, err.Error()
		all[0].Text = status.WithCure("the data directory cannot be written", dataDirCure)
	}
	all = append(all, tryDisks(cfg)...)
	origins := newOrigins(offlineEnv(cfg), noMeter{}, nil)
	byBucket, errs := make([][]Finding, len(cfg.Buckets)), make([]error, len(cfg.Buckets))
	slots := make(chan struct{}, maxChecks)
	var running sync.WaitGroup
	for i := range cfg.Buckets {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			byBucket[i], errs[i] = origins.checkBucket(ctx, cfg, &cfg.Buckets[i])
		})
	}
	running.Wait()
	all = append(all, slices.Concat(byBucket...)...)
	all = append(all, checkCA(ctx, cfg)...)
	all = append(all, origins.checkRedis(ctx, cfg)...)
	return append(all, checkQueues(ctx, cfg)...), errors.Join(append(errs, ctx.Err())...)
}

func (o *origins) checkBucket(ctx context.Context, cfg *config.Config, b *config.Bucket) (all []Finding, err error) {
	at, err := o.openBucket(ctx, b)
	if err != nil {
		return nil, err
	}
	defer at.Close()
	replicas := at.CheckReads(ctx)
	for i, checked := range replicas {
		subject := "bucket " + b.Name
		if i > 0 {
			subject += ", replica " + checked.Replica
		}
		all = append(all, findingsOf(subject, b, checked)...)
	}
	if b.Auth.S3.Enabled && replicas[0].Fault == nil {
		all = append(all, checkAddresses(ctx, cfg, b, at)...)
		all = append(all, checkTrust(ctx, b, at))
	}
	if b.IsFollowed() && replicas[0].Fault == nil {
		all = append(all, checkEvents(ctx, cfg, b, at))
	}
	return all, nil
}

// findingsOf returns the findings of a replica. They say that it works only if no remark is among them.
func findingsOf(subject string, b *config.Bucket, c s3client.Checked) []Finding {
	settings := Finding{Subject: subject}
	if f := c.Fault; f != nil {
		settings.Failed, settings.Text = true, status.WithCure(f.Symptom, f.Cure)
		settings.Detail = strings.TrimSpace(f.Detail)
		return []Finding{settings}
	}
	if f := c.Warning; f != nil {
		settings.Text = status.WithCure(f.Symptom, f.Cure)
	}
	remark := Finding{Subject: subject, IsRemark: true}
	switch f := c.Unreadable; {
	case f != nil:
		remark.Text, remark.Detail = status.WithCure(f.Symptom, f.Cure), f.Detail
	case c.Info != nil && !b.Rules.For(c.Name, &b.Freshness).Lifetime(c.Info).Keep:
		remark.Text = status.WithCure("an object can be read, but would not be cached",
			"if its Cache-Control forbids that by mistake, change it at S3 or set cache.freshness.ignore_origin")
		remark.Detail = c.Name
	default:
		return []Finding{settings}
	}
	settings.IsRemark = true
	return []Finding{settings, remark}
}

const dataDirCure = "set node.data_dir to a directory that the node's user can write to, or give that user this one"

// checkWritable creates and removes a file where the store would create its first: in dir, or in the nearest parent
// that exists.
func checkWritable(dir string) error {
	for {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			break
		}
		dir = filepath.Dir(dir)
	}
	f, err := os.CreateTemp(dir, ".rookery-check-")
	if err != nil {
		return err
	}
	_, err = f.Write([]byte{0})
	return errors.Join(err, f.Close(), os.Remove(f.Name()))
}

// BucketFault asks S3 about the first replica of the first bucket, and returns its fault or nil.
func BucketFault(ctx context.Context, cfg *config.Config) *s3client.Fault {
	at, err := newOrigins(offlineEnv(cfg), noMeter{}, nil).openBucket(ctx, &cfg.Buckets[0])
	if err != nil { // Start reports it
		return nil
	}
	defer at.Close()
	return at.Check(ctx)[0].Fault
}
