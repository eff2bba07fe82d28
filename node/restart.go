package node

import (
	"cmp"
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/node/internal/buckets"
	"rookery/node/internal/validity"
)

// restartError wraps an object.ErrGone after which the read should start again. An error from another node is never
// wrapped, because that node has made its own attempts.
type restartError struct {
	error
	// suspect is the version that S3 no longer has. It is set if the key's owner may still cache it as current.
	suspect object.Version
}

func (e *restartError) Unwrap() error { return e.error }

// restartIfGone wraps err if it is object.ErrGone.
func restartIfGone(err error, suspect object.Version) error {
	if errors.Is(err, object.ErrGone) {
		return &restartError{err, suspect}
	}
	return err
}

// readWithRestarts calls read, and calls it again if S3 has replaced the version before its first byte could be read.
func readWithRestarts(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest,
	read func(context.Context, *buckets.Bucket, *object.ReadRequest) (*object.Result, error),
) (*object.Result, error) {
	for restarts := 0; ; restarts++ {
		res, err := read(ctx, b, req)
		restart, ok := errors.AsType[*restartError](err)
		switch {
		case !ok:
			return res, err
		case restarts == validity.MaxRestarts:
			return nil, restart.error
		}
		req = new(*req)
		req.Suspect = cmp.Or(restart.suspect, req.Suspect)
	}
}
