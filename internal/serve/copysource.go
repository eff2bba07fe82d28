package serve

import (
	"context"
	"errors"
	"slices"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/s3api"
)

// CopySource returns the object that a request copies, which its client must be allowed to read. values are those of
// x-amz-copy-source.
func (a *Access) CopySource(ctx context.Context, values []string) (*object.Key, error) {
	p := a.policy
	key, err := s3api.ParseCopySource(values, func(bucket string) bool {
		b := p.routes.named(bucket)
		return b != nil && b.PlusIsSpace
	})
	if err != nil {
		return nil, err
	}
	from := p.routes.named(key.Bucket)
	switch {
	case from == nil && !object.IsBucketName(key.Bucket):
		return nil, s3api.InvalidArgument("Invalid copy source bucket name", "x-amz-copy-source", values[0])
	case from == nil:
		return nil, s3api.ErrNoSuchBucket
	case p.refusesName(key.Name):
		return nil, s3api.InvalidArgument("Invalid copy source object key", "x-amz-copy-source", values[0])
	}
	entry := audit.Entry{Bucket: key.Bucket, Action: auth.Read.String(), Key: key.Name, Version: key.Version}
	c := a.checkOf(from, key.Name)
	c.request.Operation = &s3api.Operation{Kind: s3api.GetObject, Name: key.Name, Version: key.Version}
	who, err := a.mayRead(ctx, c)
	if err == nil && key.Version != "" {
		err = a.admitOperation(ctx, from, c.request.Operation, who)
	}
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return nil, a.deny(denied, entry)
	}
	if err != nil {
		return nil, err
	}
	if from.AuditReads {
		entry.Event = audit.Read
		a.record(entry, who)
	}
	return &key, nil
}

// signedSources returns the objects of all buckets that a copy may read if S3 verifies it. The values of
// x-amz-copy-source name the source as S3 does, and stores differ in how they read them. The error is
// s3api.ErrInvalidURI for a ".." segment.
func (a *Access) signedSources(values []string) (sources []object.Key, err error) {
	for _, plusIsSpace := range [...]bool{false, true} {
		source, err := s3api.ParseCopySource(values, func(string) bool { return plusIsSpace })
		if err != nil {
			return nil, err
		}
		readings := []string{source.Bucket + "/" + source.Name}
		if object.HasParent(readings[0]) {
			return nil, s3api.ErrInvalidURI
		}
		if !a.bucket().LiteralNames {
			readings = append(readings, object.Resolve(readings[0]), ShortestName(readings[0]))
		}
		for _, reading := range slices.Compact(readings) {
			if bucket, key, _ := strings.Cut(reading, "/"); key != "" {
				sources = append(sources, a.bucket().S3Access.Views.Shown(bucket, key)...)
				sources = append(sources, object.Key{Bucket: bucket, Name: key})
			}
		}
	}
	return sources, nil
}

// RefuseDeniedSource is for a copy that S3 verifies. It returns an error if the Hooks of any bucket refuse a read of
// the source, which the values of x-amz-copy-source name as S3 does.
func (a *Access) RefuseDeniedSource(ctx context.Context, values []string) error {
	routes := a.policy.routes
	if !slices.ContainsFunc(routes.all, func(b *Bucket) bool { return b.Hooks != nil }) {
		return nil
	}
	sources, err := a.signedSources(values)
	if err != nil {
		return err
	}
	for _, key := range sources {
		if err := a.refuseDenied(ctx, routes.named(key.Bucket), key.Name); err != nil {
			return err
		}
	}
	return nil
}

// refuseDenied applies the hooks to a read by a client that the node cannot identify. b may be nil.
func (a *Access) refuseDenied(ctx context.Context, b *Bucket, name string) error {
	if b == nil {
		return nil
	}
	c := a.checkOf(b, name)
	c.skipsGuard, c.originals = true, originalsIgnored // RefuseWithheldSource follows
	_, err := a.mayRead(ctx, c)
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return a.deny(denied, entryOf(b, new(s3api.ReadOf(name))))
	}
	return err
}

// RefuseWithheldSource is for a copy that S3 verifies. It returns an error if any bucket withholds the source, which
// the values of x-amz-copy-source name as S3 does.
func (a *Access) RefuseWithheldSource(ctx context.Context, values []string) error {
	routes := a.policy.routes
	if !slices.ContainsFunc(routes.all, func(b *Bucket) bool { return b.Originals != nil }) {
		return nil
	}
	isWithheld := func(key object.Key) bool {
		b := routes.named(key.Bucket)
		if b == nil {
			return false
		}
		c := a.checkOf(b, key.Name)
		c.skipsGuard, c.skipsHooks, c.originals = true, true, originalsRefused
		_, err := a.mayRead(ctx, c)
		return err != nil
	}
	sources, err := a.signedSources(values)
	if errors.Is(err, s3api.ErrInvalidURI) || slices.ContainsFunc(sources, isWithheld) {
		return a.DenyOriginal()
	}
	return err
}
