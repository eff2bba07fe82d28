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
	r := request{class: congestion.Write, name: w.Key.Name}
	written, err := send(ctx, m, r, func(ctx context.Context, call s3client.Call) (*object.Written, error) {
		return m.client.Write(ctx, w, call)
	})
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
	m := o.replicas[0]
	a, err := m.admitAlone(ctx, w.Key.Name, object.Attempt{})
	if err != nil {
		return nil, err
	}
	r := request{class: congestion.Head, name: w.Key.Name}
	permission, err := send(ctx, m, r, func(ctx context.Context, call s3client.Call) (*object.Permission, error) {
		return m.client.Permit(ctx, w, call)
	})
	if err != nil || permission.Object == nil {
		return permission, a.end(err)
	}
	a.openBody(permission.Object.Length)
	permission.Object.Body = &watched{ReadCloser: permission.Object.Body, admission: a, cancel: nothing}
	return permission, nil
}

// admitAlone admits a read that cannot fail over to another replica. The caller must call settle and leave on the
// admission.
func (m *replica) admitAlone(ctx context.Context, name string, a object.Attempt) (*admission, error) {
	if err := m.rateLimit.wait(ctx, a); err != nil {
		return nil, err
	}
	return m.admit(ctx, name, s3client.Call{Attempt: a})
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

// Buckets calls s3client.Client.Buckets on the first replica.
func (o *Origin) Buckets(ctx context.Context) ([]string, error) {
	return o.replicas[0].client.Buckets(ctx)
}

// Listen calls s3client.Client.Listen on the first replica. The stream takes no slot, because it never ends.
func (o *Origin) Listen(ctx context.Context) (io.ReadCloser, error) {
	return o.replicas[0].client.Listen(ctx)
}
