package origin

import (
	"context"

	"rookery/internal/object"
)

// The requests in this file go to the first replica alone, because it is authoritative.

// Write is s3client.Client.Write at the first replica. Writes have a limit of their own.
func (o *Origin) Write(ctx context.Context, w *object.Write) (*object.Written, error) {
	m := o.replicas[0]
	s, err := m.uploads.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer s.leave()
	return m.client.Write(ctx, w)
}

// Permit is s3client.Client.Permit at the first replica, with the protection of a read.
func (o *Origin) Permit(ctx context.Context, w *object.Write) (*object.Permission, error) {
	m := o.replicas[0]
	if err := m.rateLimit.wait(ctx); err != nil {
		return nil, err
	}
	s, err := m.slots.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer s.leave()
	pass, err := m.breaker.admit(w.Key.Name)
	if err != nil {
		return nil, err
	}
	permission, err := m.client.Permit(ctx, w)
	m.breaker.settle(ctx, pass, err)
	return permission, err
}

// CORS is s3client.Client.CORS at the first replica.
func (o *Origin) CORS(ctx context.Context, q object.CORSQuery, key object.Key) []object.Field {
	return o.replicas[0].client.CORS(ctx, q, key)
}

// OwnedBy is s3client.Client.OwnedBy at the first replica.
func (o *Origin) OwnedBy(ctx context.Context, bucket, account string) (bool, error) {
	return o.replicas[0].client.OwnedBy(ctx, bucket, account)
}

// Has is s3client.Client.Has at the first replica.
func (o *Origin) Has(ctx context.Context, bucket string) error {
	return o.replicas[0].client.Has(ctx, bucket)
}

// Buckets is s3client.Client.Buckets at the first replica.
func (o *Origin) Buckets(ctx context.Context) ([]string, error) {
	return o.replicas[0].client.Buckets(ctx)
}
