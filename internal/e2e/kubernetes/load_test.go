package kubernetes

import (
	"context"
	"fmt"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/reads"
	"rookery/internal/testkit/s3test"
)

const (
	rate         = 100 // requests per second
	smallObjects = 1000
	largeObjects = 1
	purged       = "purged" // a bucket whose objects change

	early       = 5 * time.Second // the period after a forced deletion of a pod
	earlyErrors = 0.005           // the share of requests that may fail then
	movedFromS3 = 0.05            // the share of moved bytes that S3 may send again

	shown = 10 // how many problems of a step are printed
)

// step is an action on the cluster under load.
type step struct {
	name   string
	moved  func(*reads.Catalogue) int64 // the bytes that change owner temporarily; nil if S3 may resend everything
	forced bool                         // a pod is lost, so some requests may fail
	do     func()
}

// under runs a step while clients read and an object is purged, and then checks the results.
func (w *world) under(ctx context.Context, t *testing.T, objects *reads.Catalogue, s step) {
	t.Helper()
	_, before := w.s3.Bytes(reads.Bucket, "")
	requestsBefore := len(w.s3.Requests())
	l := reads.Start(ctx, w.client, rate, objects.Pick)
	began := l.Now()
	purge := make(chan error, 1)
	go func() { purge <- w.purge(ctx, s.name) }()
	s.do()
	if err := <-purge; err != nil {
		t.Errorf("%s: %v", s.name, err)
	}
	testkit.Must(t, nodes.Pause(ctx, early))
	samples, took := l.End(), l.Now()
	samples = append(samples, reads.Sweep(ctx, w.client, objects.Everything())...)
	problems := judge(s, samples, began)
	for i, problem := range problems {
		if i < shown || i >= len(problems)-2 { // the last ones are sums
			t.Errorf("%s: %s", s.name, problem)
		}
	}
	_, after := w.s3.Bytes(reads.Bucket, "")
	if s.moved == nil {
		t.Logf("%s: %d requests in %v", s.name, len(samples), took.Round(time.Second))
		return
	}
	moved, again := s.moved(objects), after-before
	t.Logf("%s: %d requests in %v; S3 sent %d of %d moved bytes again", s.name, len(samples), took.Round(time.Second), again, moved)
	if float64(again) > movedFromS3*float64(moved) {
		t.Errorf("%s: S3 sent %d bytes again, and %d had moved", s.name, again, moved)
		for _, r := range w.s3.Requests()[requestsBefore:] {
			if r.Bucket == reads.Bucket && r.Sent > 0 {
				t.Logf("S3 sent to %s: %v", r.Remote, r)
			}
		}
	}
}

// judge checks that no answer has a wrong byte, and that none failed unless a pod was lost. It returns the
// problems.
func judge(s step, samples []reads.Sample, began time.Duration) (problems []string) {
	var first, firstFailed, failed int
	for _, one := range samples {
		isFirst := s.forced && one.At+one.Took >= began && one.At < began+early
		if isFirst {
			first++
		}
		switch {
		case one.Class == reads.Wrong || one.Class == reads.Short:
			problems = append(problems, fmt.Sprintf("%v: %v", one.Class, one.Err))
		case one.Failed() && isFirst:
			firstFailed++
		case one.Failed():
			failed++
			problems = append(problems, fmt.Sprintf("%v after %v: %v", one.Class, one.At.Round(time.Millisecond), one.Err))
		}
	}
	if float64(firstFailed) > earlyErrors*float64(first) {
		problems = append(problems, fmt.Sprintf("%d of %d requests failed in the first seconds", firstFailed, first))
	}
	if failed > 0 {
		problems = append(problems, fmt.Sprintf("%d of %d requests failed", failed, len(samples)))
	}
	return problems
}

func TestJudge(t *testing.T) {
	// One request every 10 ms, some of which fail.
	load := func(class reads.Class, at ...time.Duration) (all []reads.Sample) {
		for i := range 2000 {
			all = append(all, reads.Sample{At: time.Duration(i) * 10 * time.Millisecond, Took: 1})
		}
		for _, when := range at {
			all = append(all, reads.Sample{At: when, Took: 1, Class: class})
		}
		return all
	}
	const s = time.Second
	for name, c := range map[string]struct {
		samples []reads.Sample
		forced  bool
		good    bool
	}{
		"nothing":                   {load(reads.Whole), false, true},
		"a failure":                 {load(reads.Broken, 2*s), false, false},
		"a wrong byte":              {load(reads.Wrong, 2*s), true, false},
		"two failures after a loss": {load(reads.Broken, 2*s, 3*s), true, true},
		"three failures after it":   {load(reads.Broken, 2*s, 3*s, 4*s), true, false},
		"a late failure":            {load(reads.Status, 8*s), true, false},
	} {
		if problems := judge(step{forced: c.forced}, c.samples, s); (len(problems) == 0) != c.good {
			t.Errorf("%s: %q", name, problems)
		}
	}
}

// purge changes an object that is cached, purges it, and checks that no node serves the old bytes.
func (w *world) purge(ctx context.Context, name string) error {
	for version := range 2 {
		o := pattern.Object{Bucket: purged, Key: name, Version: fmt.Sprint(version), Size: 1 << 10}
		w.s3.Put(o, s3test.Meta{})
		if version > 0 {
			if err := w.purgeOne(ctx, name); err != nil {
				return err
			}
		}
		want := reads.Request{
			Path: reads.PathOf(o), To: o.Size, Size: o.Size, Version: func(etag string) (pattern.Object, bool) {
				return o, etag == s3test.ETag(o)
			},
		}
		for range 20 {
			if class, _, err := reads.Check(ctx, w.client, want); class != reads.Whole {
				return fmt.Errorf("version %d of a purged object: %v: %w", version, class, err)
			}
		}
	}
	return nil
}

// purgeOne purges through any pod that answers: some may be restarting.
func (w *world) purgeOne(ctx context.Context, key string) error {
	var err error
	for attempt := range 30 {
		command := fmt.Sprintf("kubectl exec %s -- /rookery purge --bucket %s --key '%s' --id '%[3]s'", w.pods[attempt%3], purged, key)
		if _, err = w.other(ctx, command); err == nil {
			return nil
		}
		if paused := nodes.Pause(ctx, time.Second); paused != nil {
			return paused
		}
	}
	return err
}
