package origin

import (
	"context"
	"time"

	"rookery/internal/origin/s3client"
)

// Check checks the bucket's settings at each replica, in order of priority. The metrics count the requests as probes.
// If ctx has ended, the results are not valid.
func (o *Origin) Check(ctx context.Context) []s3client.Checked {
	all := make([]s3client.Checked, len(o.replicas))
	for i, m := range o.replicas {
		all[i] = m.client.Check(ctx)
	}
	return all
}

// CheckReads checks each replica as Check does, and also reads one byte of a listed object there.
func (o *Origin) CheckReads(ctx context.Context) (all []s3client.Checked) {
	for _, m := range o.replicas {
		all = append(all, m.client.CheckReads(ctx))
	}
	return all
}

// Watch checks each replica's settings in the background, and reports the results through Faults and the log. The first
// check starts at once. Further checks run whenever a response suggests a fault, and repeatedly while a fault lasts.
// slots is a semaphore for the checks, so that a node with many buckets does not run all checks at the same time. Call
// Watch at most once, before Close.
func (o *Origin) Watch(slots chan struct{}) {
	for _, m := range o.replicas {
		o.probers.Go(func() { m.client.Watch(o.probing, slots, o.probeEvery) })
	}
}

// Faults returns the current faults of the replicas. Most faults are detected only while Watch is running. Without
// Watch, Faults can report only that S3 refuses the node's signature.
func (o *Origin) Faults() (all []s3client.Fault) {
	for _, m := range o.replicas {
		if f := m.client.Fault(); f != nil {
			all = append(all, *f)
		}
	}
	return all
}

// LastContact returns the latest times of s3client.Client.LastContact among the replicas. Each is zero for none.
func (o *Origin) LastContact() (responded, failed time.Time) {
	for _, m := range o.replicas {
		r, f := m.client.LastContact()
		if r.After(responded) {
			responded = r
		}
		if f.After(failed) {
			failed = f
		}
	}
	return responded, failed
}
