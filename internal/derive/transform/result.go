package transform

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
)

const (
	maxTypeBytes = 256
	// smallResult is the first buffer for a result of unknown length. Only a longer result gets one of max_output.
	smallResult = 256 << 10

	errTooLarge = failure("the response is larger than max_output")
	errCut      = failure("the response was cut off")
)

// receive reads a service's response into memory that it reserves in the pool.
func (c *call) receive(ctx context.Context, r *http.Response) (*object.Derived, error) {
	limit := c.service.MaxOutput
	if err := checkHeader(r, limit); err != nil {
		return nil, err
	}
	room, first := limit, min(limit, smallResult)
	if r.ContentLength >= 0 {
		room, first = r.ContentLength, r.ContentLength
	}
	memory, err := c.pool.Reserve(ctx, room, c.source.OnQueued)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, busy("The result has waited too long for memory (derive.memory).")
	}
	if err != nil {
		return nil, err
	}
	memory.Keep(room) // a slow service must not hold a worker's slot
	body, err := readAll(r.Body, first, room)
	if err != nil {
		memory.Release()
		return nil, err
	}
	memory.Keep(int64(cap(body)))
	return &object.Derived{Body: body, ContentType: r.Header.Get("Content-Type"), Release: memory.Release}, nil
}

// checkHeader returns a failure unless the response has a whole result, whose end can be told from a lost connection.
func checkHeader(r *http.Response, limit int64) error {
	isEncoding := func(value string) bool { return value != "" && !strings.EqualFold(value, "identity") }
	switch {
	case r.StatusCode != http.StatusOK:
		return failure(fmt.Sprintf("the status is %d, not 200", r.StatusCode))
	case slices.ContainsFunc(r.Header.Values("Content-Encoding"), isEncoding):
		return failure("the response has a Content-Encoding")
	case r.ContentLength > limit:
		return errTooLarge
	case r.ContentLength < 0 && len(r.TransferEncoding) == 0:
		return failure("the response has no Content-Length and is not chunked")
	}
	if mediaType := r.Header.Get("Content-Type"); mediaType != "" {
		if _, _, err := mime.ParseMediaType(mediaType); err != nil || len(mediaType) > maxTypeBytes {
			return failure("the response has an invalid Content-Type")
		}
	}
	return nil
}

// readAll reads at most limit bytes, into a buffer of the size first while they fit.
func readAll(r io.Reader, first, limit int64) ([]byte, error) {
	body := make([]byte, 0, first+1) // the further byte shows that there is more
	for {
		n, err := r.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		switch {
		case int64(len(body)) > limit:
			return nil, errTooLarge
		case errors.Is(err, io.EOF):
			return body, nil
		case err != nil:
			return nil, errCut
		case len(body) == cap(body):
			body = append(make([]byte, 0, limit+1), body...)
		}
	}
}
