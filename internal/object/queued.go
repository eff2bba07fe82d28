package object

import "context"

type queuedKey struct{}

// OnQueued returns a context for a job that makes a variant. note is called when the job begins and ends to wait.
func OnQueued(ctx context.Context, purgeIndex func(waits bool)) context.Context {
	return context.WithValue(ctx, queuedKey{}, purgeIndex)
}

// Queued tells the node whether the job of ctx waits for a worker or for memory. If a job with readers waits, the node
// cancels the jobs that make variants ahead. The caller must hold no lock that a job needs to end.
func Queued(ctx context.Context, waits bool) {
	if purgeIndex, ok := ctx.Value(queuedKey{}).(func(bool)); ok {
		purgeIndex(waits)
	}
}
