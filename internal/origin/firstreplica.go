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

// Write calls s3client.Client.Write on the first replica. Writes have concurrency limits of their own, but share the
// congestion controller with reads.
func (o *Origin) Write(ctx context.Context, w *object.Write) (*object.Written, error) {
	m := o.replicas[0]
	if w.Method != http.MethodGet || w.Key.Name != "" {
		return m.write(ctx, w)
	}
	s, err := m.lists.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer s.leave()
	list, err := m.write(ctx, w)
	if m.lists.hasWaiters() {
		m.slots.want()
	}
	return list, err
}

func (m *replica) write(ctx context.Context, w *object.Write) (*object.Written, error) {
	if s3client.IsCopy(w) {
		s, err := m.copies.enter(ctx)
		if err != nil {
			return nil, err
		}
		defer s.leave()
	}
	slots := m.uploads
	if w.Length == 0 {
		slots = m.bodiless
	}
	s, err := slots.enter(ctx)
	if err != nil {
		return nil, err
	}
	written, err := m.writeInTurn(ctx, w)
	if err != nil || written.Body == nil {
		s.leave()
		return written, err
	}
	written.Body = &bodyWithSlot{ReadCloser: written.Body, leave: sync.OnceFunc(s.leave)}
	return written, nil
}

// bodyWithSlot is a response body that holds its request's slot until it is closed.
type bodyWithSlot struct {
	io.ReadCloser
	leave func()
}

func (b *bodyWithSlot) Close() error {
	defer b.leave()
	return b.ReadCloser.Close()
}

// writeInTurn sends a write when the congestion controller allows it.
func (m *replica) writeInTurn(ctx context.Context, w *object.Write) (*object.Written, error) {
	turn, err := m.slots.enterFor(ctx, w.Key.Name, congestion.Write)
	if err != nil {
		return nil, err
	}
	defer turn.leave()
	if turn.ticket != nil {
		ctx = s3client.WithQueue(ctx, turn.isQueued)
	}
	start := m.now()
	written, err := m.client.Write(ctx, w)
	turn.report(outcomeOf(ctx, congestion.Write, err), m.now().Sub(start))
	return written, err
}

// Permit calls s3client.Client.Permit on the first replica. Like a read, the request must pass the replica's limits and
// circuit breaker.
func (o *Origin) Permit(ctx context.Context, w *object.Write) (*object.Permission, error) {
	m := o.replicas[0]
	a, err := m.admitAlone(ctx, w.Key.Name, congestion.Head)
	if err != nil {
		return nil, err
	}
	start := m.now()
	permission, err := m.client.Permit(ctx, w)
	if a.timed(ctx, start, err); err != nil || permission.Object == nil {
		return permission, a.end(err)
	}
	if a.answered(nil); permission.Object.Length > trialBytes {
		a.moveToBodies()
	}
	permission.Object.Body = &watched{ReadCloser: permission.Object.Body, admission: a, cancel: nothing}
	return permission, nil
}

// admitAlone admits a read that cannot fail over to another replica. The caller must call settle and leave on the
// admission.
func (m *replica) admitAlone(ctx context.Context, name string, class congestion.Class) (*admission, error) {
	if err := m.rateLimit.wait(ctx); err != nil {
		return nil, err
	}
	return m.admit(ctx, name, class)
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
