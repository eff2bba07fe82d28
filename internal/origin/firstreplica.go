package origin

import (
	"context"
	"io"
	"net/http"
	"sync"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/origin/s3client"
)

// The requests in this file go to the first replica alone, because it is authoritative.

// Write calls s3client.Client.Write on the first replica. Writes have concurrency limits of their own.
func (o *Origin) Write(ctx context.Context, w *object.Write) (*object.Written, error) {
	m := o.replicas[0]
	if w.Method != http.MethodGet || w.Key.Name != "" {
		return m.write(ctx, w)
	}
	s, err := m.lists.enter(ctx, object.Attempt{})
	if err != nil {
		return nil, err
	}
	defer s.leave()
	return m.write(ctx, w)
}

func (m *replica) write(ctx context.Context, w *object.Write) (*object.Written, error) {
	if s3client.IsCopy(w) {
		s, err := m.copies.enter(ctx, object.Attempt{})
		if err != nil {
			return nil, err
		}
		defer s.leave()
	}
	slots := m.uploads
	if w.Length == 0 {
		slots = m.bodiless
	}
	s, err := slots.enter(ctx, object.Attempt{})
	if err != nil {
		return nil, err
	}
	r := &request{replica: m, ctx: ctx, name: w.Key.Name, class: congestion.Write}
	r.begin()
	written, err := m.client.Write(ctx, w, r.Call)
	r.recordResult(err)
	if err != nil || written.Body == nil {
		s.leave()
		return written, err
	}
	written.Body = &releasing{ReadCloser: written.Body, leave: sync.OnceFunc(s.leave)}
	return written, nil
}

// Permit calls s3client.Client.Permit on the first replica. Like a read, the request must pass the replica's limits and
// circuit breaker.
func (o *Origin) Permit(ctx context.Context, w *object.Write) (*object.Permission, error) {
	r := &request{replica: o.replicas[0], ctx: ctx, name: w.Key.Name, class: congestion.Head}
	if err := r.admit(); err != nil {
		return nil, err
	}
	r.begin()
	permission, err := r.client.Permit(r.ctx, w, r.Call)
	r.recordResult(err)
	if err != nil || permission.Object == nil {
		return permission, r.end(err)
	}
	permission.Object.Body = r.openBody(permission.Object)
	return permission, nil
}

// CORS calls s3client.Client.CORS on the first replica.
func (o *Origin) CORS(ctx context.Context, q object.CORSQuery, key object.Key) []object.Field {
	return o.replicas[0].client.CORS(ctx, q, key)
}

// OwnedBy calls s3client.Client.OwnedBy on the first replica.
func (o *Origin) OwnedBy(ctx context.Context, bucket, account string) (bool, error) {
	return o.replicas[0].client.OwnedBy(ctx, bucket, account)
}

// Has calls s3client.Client.Has on the first replica.
func (o *Origin) Has(ctx context.Context, bucket string) error {
	return o.replicas[0].client.Has(ctx, bucket)
}

// Exists calls s3client.Client.Exists on the first replica.
func (o *Origin) Exists(ctx context.Context, bucket string) (bool, error) {
	return o.replicas[0].client.Exists(ctx, bucket)
}

// Buckets calls s3client.Client.Buckets on the first replica.
func (o *Origin) Buckets(ctx context.Context) ([]string, error) {
	return o.replicas[0].client.Buckets(ctx)
}

// Listen calls s3client.Client.Listen on the first replica. The stream takes no slot, because it never ends.
func (o *Origin) Listen(ctx context.Context, onlyBuckets bool) (stream io.ReadCloser, buffer int, err error) {
	return o.replicas[0].client.Listen(ctx, onlyBuckets)
}
