package run

import (
	"context"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/run/access"
	"rookery/internal/serve"
)

var errOnlyPathStyle = &object.AddressError{
	Symptom: "the host name has a bucket, but auth.s3.addressing is path", Cure: "use path style",
}

// s3Access returns how S3 decides about the bucket's clients; nil if the node does.
func (rs *routes) s3Access(b *config.Bucket, allowed access.Bucket, views object.Views) *serve.S3Access {
	if !b.Auth.S3.Enabled {
		return nil
	}
	return &serve.S3Access{
		Hosts: b.Auth.S3.Hosts, Remember: b.Auth.S3.Remember, Permit: rs.live.permittedByS3, Views: views,
		Addresses: allowed.Addresses, Certificate: allowed.Certificate, OtherBuckets: b.Auth.S3.OtherBuckets,
		CheckAddress: rs.live.addressCheck(b.Auth.S3.Addressing), Trusts304: rs.live.trusts304,
		HasPersonalHeader: rs.hasPersonalHeader,
	}
}

// trusts304 implements serve.S3Access.Trusts304. It follows reloads, as permittedByS3 does.
func (c *current) trusts304(bucket string) bool {
	g := c.get()
	b, at := g.cfg.Bucket(bucket), g.origin(bucket)
	return b != nil && at != nil && at.Trusts304(b.Auth.S3.Trust304)
}

// addressCheck returns serve.S3Access.CheckAddress for a setting.
func (c *current) addressCheck(addressing config.Addressing) func(context.Context, object.Address) error {
	return func(ctx context.Context, a object.Address) error {
		switch {
		case addressing == config.OnlyPathStyle && a.IsVirtual:
			return errOnlyPathStyle
		case addressing != config.ProbeAddresses:
			return nil
		}
		at := c.origin(a.Bucket)
		if at == nil { // a reload has removed the bucket
			return object.ErrUnknownBucket
		}
		return at.CheckAddress(ctx, a)
	}
}
