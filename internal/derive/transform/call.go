package transform

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// failure is a fault of the service, for the log. It never has text from the URL or from the response, which may
// repeat the URL.
type failure string

func (f failure) Error() string { return string(f) }

// call is one POST to a service.
type call struct {
	service   *Service
	query     string
	source    object.Original
	transport http.RoundTripper
	pool      *worker.Pool
}

// run returns the service's result. The error is a failure, or else that of the source, the pool or ctx.
func (c *call) run(ctx context.Context) (*object.Derived, error) {
	limited, cancel := context.WithTimeout(ctx, c.service.Timeout)
	defer cancel()
	body, err := c.source.Open(limited, object.Range{})
	var derived *object.Derived
	if err == nil {
		sent := &sentBody{source: body}
		derived, err = c.post(limited, sent)
		if fault := sent.end(cancel); fault != nil { // whatever the service has made is of a part of the object
			if err == nil {
				derived.Release()
			}
			err = fault
		}
	}
	_, isRefusal := errors.AsType[*object.DeriveError](err)
	switch {
	case err == nil:
		return derived, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case !isRefusal && errors.Is(limited.Err(), context.DeadlineExceeded):
		return nil, failure("the call took longer than its timeout")
	}
	return nil, err
}

func (c *call) post(ctx context.Context, body io.Reader) (*object.Derived, error) {
	request, err := c.request(ctx, body)
	if err != nil {
		return nil, err
	}
	response, err := c.transport.RoundTrip(request) // unlike a Client, it follows no redirect
	if err != nil {
		return nil, failureOf(err)
	}
	defer response.Body.Close()
	return c.receive(ctx, response)
}

// request has nothing of any client, since all clients share the result.
func (c *call) request(ctx context.Context, body io.Reader) (*http.Request, error) {
	s, info := c.service, c.source.Info
	if info.Size == 0 {
		body = http.NoBody
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL, body)
	if err != nil {
		return nil, failure("the URL is invalid")
	}
	r.ContentLength = info.Size
	if r.URL.RawQuery != "" && c.query != "" {
		r.URL.RawQuery += "&"
	}
	r.URL.RawQuery += c.query
	r.Header = http.Header{
		"User-Agent": {"rookery"}, "Accept-Encoding": {"identity"},
		"Rookery-Bucket":    {c.source.Key.Bucket},
		"Rookery-Key":       {strings.ReplaceAll(url.QueryEscape(c.source.Key.Name), "+", "%20")},
		"Rookery-Transform": {s.Name}, "Rookery-Transform-Version": {s.Version},
	}
	for _, name := range [...]string{"Content-Type", "Content-Encoding"} {
		if value := info.Get(name); value != "" {
			r.Header.Set(name, value)
		}
	}
	if user := r.URL.User; user != nil {
		password, _ := user.Password()
		r.SetBasicAuth(user.Username(), password)
	}
	return r, nil
}

// failureOf names the cause of a transport's error. The error's own text may have the host or the response.
func failureOf(err error) failure {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return "the host's name was not resolved"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "the certificate is not trusted for the host"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return failure("no connection: " + op.Err.Error())
	}
	return "the connection ended without a valid response"
}

// sentBody is the source as a request's body. The transport reads it in a goroutine of its own, also after the
// response has begun.
type sentBody struct {
	source io.ReadCloser

	reading sync.Mutex // held during a read, so that end can wait for it
	isEnded bool

	mu    sync.Mutex
	fault error
}

// Read implements io.Reader.
func (b *sentBody) Read(p []byte) (int, error) {
	b.reading.Lock()
	defer b.reading.Unlock()
	if b.isEnded {
		return 0, io.ErrClosedPipe
	}
	n, err := b.source.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.fault = fmt.Errorf("read the source: %w", err)
	}
	return n, err
}

// end closes the source, and returns the error of an earlier read. interrupt must end a read that is under way.
func (b *sentBody) end(interrupt func()) error {
	b.mu.Lock()
	fault := b.fault
	b.mu.Unlock()
	interrupt()
	b.reading.Lock()
	defer b.reading.Unlock()
	b.isEnded = true
	_ = b.source.Close() // only the errors of reads matter
	return fault
}
