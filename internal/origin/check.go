package origin

import (
	"context"

	"rookery/internal/origin/s3client"
)

// Check asks S3 about the bucket at each replica, in the order of their priority. The requests count as probes. Once
// ctx has ended, the results mean nothing.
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

// Watch checks each replica in the background, for Faults and the log: at once, whenever an answer suggests a
// fault, and again while there is a fault. Call it at most once, before Close. A check holds
// an element of slots, so that a node with many buckets does not send all checks at the same time.
func (o *Origin) Watch(slots chan struct{}) {
	for _, m := range o.replicas {
		o.probers.Go(func() { m.client.Watch(o.probing, slots, o.probeEvery) })
	}
}

// Faults returns the faults that the replicas have now. Without Watch, these are only refusals of the node's signature.
func (o *Origin) Faults() (all []s3client.Fault) {
	for _, m := range o.replicas {
		if f := m.client.Fault(); f != nil {
			all = append(all, *f)
		}
	}
	return all
}
