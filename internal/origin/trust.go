package origin

import (
	"context"

	"rookery/internal/origin/s3client"
)

// Trusts304 reports whether a 304 of the first replica proves a client's right. setting is auth.s3.trust_304, or nil if
// that is not set.
func (o *Origin) Trusts304(setting *bool) bool {
	if setting != nil {
		return *setting
	}
	return o.replicas[0].client.IsAWS()
}

// CheckOrder probes with a listed private object whether the first replica checks a request's rights before its
// conditions. The result is only advice for an operator, because a user who may write can fool the probe.
func (o *Origin) CheckOrder(ctx context.Context) s3client.Order {
	client := o.replicas[0].client
	s, ok := client.PrivateSample(ctx)
	if !ok {
		return s3client.OrderUntested
	}
	return client.ProbeOrder(ctx, s)
}
