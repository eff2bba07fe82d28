package model

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

// piece is the number of bytes that must arrive within a client's timeout.
const piece = 64 * kib

// The reasons for which an attempt fails. The client retries after the first three.
var (
	errTimeout     = errors.New("timed out")
	errUnavailable = errors.New("unavailable")
	errCut         = errors.New("the body was cut")
	errReplaced    = errors.New("412 for the rest of the body")
	errWrong       = errors.New("wrong response")
)

// client reads like an SDK: it gives up on a slow response, retries, and resumes a body with If-Match.
type client struct {
	http     *http.Client
	urls     []string
	attempts int           // for each read
	timeout  time.Duration // for the headers, and for each piece
}

func newClient(t *testing.T, urls []string, attempts int, timeout time.Duration) *client {
	transport := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}
	t.Cleanup(transport.CloseIdleConnections)
	return &client{http: &http.Client{Transport: transport}, urls: urls, attempts: attempts, timeout: timeout}
}

// attempt is one request of a read.
type attempt struct {
	byteRange              string
	began, answered, ended time.Time
	cache                  string // the response's X-Cache
	err                    error
}

// transfer is a read with its progress.
type transfer struct {
	read
	attempts []attempt
	version  version // of the first response
	etag     string  // "" until a response has begun
	from, to int64   // the bytes of that response
	received int64
}

func (x *transfer) err() error { return x.attempts[len(x.attempts)-1].err }

// do performs a read, and checks each byte.
func (c *client) do(ctx context.Context, r read) *transfer {
	if r.prepare != nil {
		r.prepare()
	}
	if r.writeBefore {
		r.object.write()
	}
	x := &transfer{read: r}
	for i := range c.attempts {
		a := attempt{byteRange: r.byteRange, began: time.Now()}
		if x.etag != "" {
			a.byteRange = fmt.Sprintf("bytes=%d-%d", x.from+x.received, x.to-1)
		}
		a.err = c.try(ctx, c.urls[(r.node+i)%len(c.urls)], x, &a)
		a.ended = time.Now()
		x.attempts = append(x.attempts, a)
		if a.err == nil || errors.Is(a.err, errReplaced) || errors.Is(a.err, errWrong) {
			break
		}
		_ = nodes.Pause(ctx, 25*time.Millisecond<<i) // if it fails, so does the next attempt
	}
	return x
}

func (c *client) try(ctx context.Context, url string, x *transfer, a *attempt) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(c.timeout, func() { cancel(errTimeout) })
	defer timer.Stop()
	defer func() {
		if ctx.Err() != nil && (errors.Is(err, errUnavailable) || errors.Is(err, errCut)) {
			err = context.Cause(ctx)
		}
	}()
	request, err := web.NewRequest(ctx, x.method, url+x.object.path())
	if err != nil {
		return err
	}
	if a.byteRange != "" {
		request.Header.Set("Range", a.byteRange)
	}
	if x.etag != "" {
		request.Header.Set("If-Match", x.etag)
	}
	x.client.Authorize(request, signer)
	isPinned, invoked := x.etag != "", x.object.record.Now()
	response, err := c.http.Do(request)
	if err != nil {
		return fmt.Errorf("%w: %w", errUnavailable, err)
	}
	defer response.Body.Close()
	a.answered, a.cache = time.Now(), response.Header.Get("X-Cache")
	if err := x.checkHeader(response, a.byteRange); err != nil {
		return err
	}
	if x.isStrong && !isPinned {
		x.recordConfirmed(invoked, a.cache)
	}
	if x.method == http.MethodHead {
		return nil
	}
	return x.readBody(response.Body, timer, c.timeout)
}

// checkHeader checks a response's status and header. The first good response decides the version of the transfer.
func (x *transfer) checkHeader(r *http.Response, byteRange string) error {
	etag := r.Header.Get("ETag")
	v, known := x.object.version(etag)
	from, to := span(byteRange, v.Size)
	status, contentRange := http.StatusOK, ""
	if byteRange != "" {
		status, contentRange = http.StatusPartialContent, fmt.Sprintf("bytes %d-%d/%d", from, to-1, v.Size)
	}
	switch {
	case r.StatusCode >= http.StatusInternalServerError:
		return fmt.Errorf("%w: %s", errUnavailable, r.Status)
	case r.StatusCode == http.StatusPreconditionFailed && x.etag != "":
		return errReplaced
	case r.StatusCode != status || !known || x.etag != "" && etag != x.etag:
		return fmt.Errorf("%w: %s with the ETag %s", errWrong, r.Status, etag)
	case r.Header.Get("Content-Range") != contentRange || r.ContentLength != to-from:
		return fmt.Errorf("%w: %d bytes of the range %q, want %d of %q",
			errWrong, r.ContentLength, r.Header.Get("Content-Range"), to-from, contentRange)
	case x.etag == "":
		x.version, x.etag, x.from, x.to = v, etag, from, to
	}
	return nil
}

// readBody reads until the body ends or the reader leaves. The timer runs only while it waits for bytes.
func (x *transfer) readBody(body io.Reader, timer *time.Timer, timeout time.Duration) error {
	end := x.to - x.from
	if x.leaveAt > 0 {
		end = min(end, x.leaveAt)
	}
	buffer := make([]byte, piece)
	for x.received < end {
		size := min(piece, end-x.received)
		if x.received < x.stopAt {
			size = min(size, x.stopAt-x.received)
		}
		timer.Reset(timeout)
		n, err := io.ReadFull(body, buffer[:size])
		timer.Stop()
		if err := x.version.Check(buffer[:n], x.from+x.received); err != nil {
			return fmt.Errorf("%w: %w", errWrong, err)
		}
		x.received += int64(n)
		if err != nil {
			return fmt.Errorf("%w after %d bytes: %w", errCut, x.received, err)
		}
		if x.received == x.stopAt && x.atStop != nil {
			x.atStop()
			x.stopAt += x.stopEvery
		}
	}
	return nil
}
