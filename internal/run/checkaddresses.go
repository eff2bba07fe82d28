package run

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"

	"golang.org/x/sync/errgroup"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/run/status"
)

// maxProbedBuckets is how many of the buckets that "*" matches are probed.
const maxProbedBuckets = 200

// checkAddresses probes the addresses at which an entry's buckets accept requests that are signed for S3, and returns a
// finding for each problem.
func checkAddresses(ctx context.Context, cfg *config.Config, b *config.Bucket, at *origin.Origin) []Finding {
	names := bucketsOf(ctx, cfg, b, at)
	probed := names[:min(len(names), maxProbedBuckets)]
	byBucket := make([][]Finding, len(probed))
	var probes errgroup.Group
	probes.SetLimit(maxChecks)
	for i, name := range probed {
		probes.Go(func() error {
			for _, a := range addressesOf(cfg, b, name) {
				byBucket[i] = append(byBucket[i], addressFindings(b, a, at.CheckAddress(ctx, a))...)
			}
			return nil
		})
	}
	_ = probes.Wait() // the findings have the errors
	all := slices.Concat(byBucket...)
	if left := len(names) - len(probed); left > 0 {
		text := fmt.Sprintf("the check has probed the first %d buckets, and has left out %d", len(probed), left)
		all = append(all, Finding{Subject: "bucket " + b.Name + ", auth.s3", IsRemark: true, Text: text})
	}
	return all
}

// bucketsOf returns the buckets of an entry. For "*" these are S3's buckets that have no entry of their own, or "*"
// itself if there is none.
func bucketsOf(ctx context.Context, cfg *config.Config, b *config.Bucket, at *origin.Origin) (names []string) {
	if b.Name == object.Every {
		all, _ := at.Buckets(ctx) // the check of the bucket reports an error
		names = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return cfg.Bucket(name) != b })
	}
	if len(names) == 0 {
		return []string{b.Name}
	}
	return names
}

// addressesOf returns each kind of address at which an entry accepts requests for a bucket.
func addressesOf(cfg *config.Config, b *config.Bucket, bucket string) (all []object.Address) {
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

// addressFindings returns the finding for the result of a probe, if there is one. A node that probes refuses a virtual
// host by itself, and clients can still use path style, so that is only a warning. An address that the configuration
// vouches for fails if S3 refutes it.
func addressFindings(b *config.Bucket, a object.Address, err error) []Finding {
	isProbed := b.Auth.S3.Addressing == config.ProbeAddresses
	f := Finding{Subject: "bucket " + a.Bucket + ", auth.s3", IsRemark: true}
	switch unproved, ok := errors.AsType[*object.AddressError](err); {
	case err == nil, ok && !isProbed && !unproved.IsRefuted:
		return nil
	case ok:
		f.Text = status.WithCure(unproved.Symptom, unproved.Cure)
		f.Failed = !isProbed || !a.IsVirtual
	default:
		f.Text, f.Detail = "the probe of the host name "+a.Host+" has failed", err.Error()
	}
	return []Finding{f}
}
