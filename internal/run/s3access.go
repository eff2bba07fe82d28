package run

import (
	"context"
	"errors"
	"net"
	"net/url"

	"rookery/gateway"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/run/access"
	"rookery/internal/run/status"
)

var errOnlyPathStyle = &object.AddressError{
	Symptom: "the host name has a bucket, but auth.s3.addressing is path", Cure: "use path style",
}

// s3Access returns how S3 decides about the bucket's clients; nil if the node does.
func (rs *routes) s3Access(b *config.Bucket, allowed access.Bucket, views object.Views) *gateway.S3Access {
	if !b.Auth.S3.Enabled {
		return nil
	}
	return &gateway.S3Access{
		Hosts: b.Auth.S3.Hosts, Remember: b.Auth.S3.Remember, Permit: rs.live.permittedByS3, Views: views,
		Addresses: allowed.Addresses, Certificate: allowed.Certificate, OtherBuckets: b.Auth.S3.OtherBuckets,
		CheckAddress: rs.live.addressCheck(b.Auth.S3.Addressing),
	}
}

// addressCheck returns gateway.S3Access.CheckAddress for a setting.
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

// checkAddresses probes the addresses at which a bucket accepts requests that are signed for S3, and returns a finding
// for each problem. A node that probes refuses a virtual host by itself, and clients can still use path style, so that
// is only a warning. An address that the configuration vouches for fails if S3 refutes it.
func checkAddresses(ctx context.Context, cfg *config.Config, b *config.Bucket, at *origin.Origin) (all []Finding) {
	isProbed := b.Auth.S3.Addressing == config.ProbeAddresses
	for _, a := range sampleAddresses(ctx, cfg, b, at) {
		err := at.CheckAddress(ctx, a)
		f := Finding{Subject: "bucket " + b.Name + ", auth.s3", IsRemark: true}
		switch unproved, ok := errors.AsType[*object.AddressError](err); {
		case err == nil, ok && !isProbed && !unproved.IsRefuted:
			continue
		case ok:
			f.Text = status.WithCure(unproved.Symptom, unproved.Cure)
			f.Failed = !isProbed || !a.IsVirtual
		default:
			f.Text, f.Detail = "the probe of the host name "+a.Host+" has failed", err.Error()
		}
		all = append(all, f)
	}
	return all
}

// sampleAddresses returns each kind of address that a bucket accepts. For "*" it uses the first bucket of S3.
func sampleAddresses(ctx context.Context, cfg *config.Config, b *config.Bucket, at *origin.Origin) []object.Address {
	bucket := b.Name
	if bucket == object.Every {
		if names, _ := at.Buckets(ctx); len(names) > 0 { // the check of the bucket reports an error
			bucket = names[0]
		}
	}
	var all []object.Address
	for _, name := range b.Auth.S3.Hosts {
		host := name
		if u, err := url.Parse(b.S3.Endpoint); err == nil && u.Hostname() == name && u.Port() != "" {
			host = net.JoinHostPort(name, u.Port())
		}
		all = append(all, object.Address{Bucket: bucket, Host: host})
		if name == cfg.Server.Domain && bucket != object.Every && b.Auth.S3.Addressing != config.OnlyPathStyle {
			all = append(all, object.Address{Bucket: bucket, Host: bucket + "." + host, IsVirtual: true})
		}
	}
	return all
}
