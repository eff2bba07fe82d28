package serve

import (
	"context"
	"fmt"
	"io"

	"rookery/internal/object"
)

// UncheckedReader reads from any bucket for a handler's own decision, and authorises nothing. The handler must not let
// the client choose a key that it may not read, and must not give the client the result. Hooks, watermarks and video
// need it; other handlers use Objects.
type UncheckedReader struct {
	*facts
	// sharesContext says that a read besides the client's may have left the request's context with the node.
	sharesContext bool
}

// LookUp returns the info of an object. Errors are those of Reader.
func (u *UncheckedReader) LookUp(ctx context.Context, read *object.ReadRequest) (*object.Info, error) {
	read.RequestID = u.event.RequestID
	found, err := u.reader.Open(ctx, read)
	if err != nil || found.Outcome != object.Hit || found.Source != object.SourceHot {
		u.sharesContext = true
	}
	if err != nil {
		return nil, err
	}
	drop(found)
	return &found.Info, nil
}

// ReadWhole returns the bytes of a small object or variant.
func (u *UncheckedReader) ReadWhole(ctx context.Context, read *object.ReadRequest) ([]byte, error) {
	read.RequestID, u.sharesContext = u.event.RequestID, true
	found, err := u.reader.Open(ctx, read)
	if err != nil {
		return nil, err
	}
	return bytesOf(found, read)
}

// bytesOf reads and closes the body of a result.
func bytesOf(found *object.Result, read *object.ReadRequest) ([]byte, error) {
	defer drop(found)
	body := make([]byte, found.Length)
	if found.Body != nil {
		if _, err := io.ReadFull(found.Body, body); err != nil {
			return nil, fmt.Errorf("read %s: %w", read.Key, err)
		}
	}
	return body, nil
}
