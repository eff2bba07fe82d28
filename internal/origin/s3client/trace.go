package s3client

import (
	"io"
	"net/http"
	"strconv"

	"rookery/internal/obs/trace"
)

// traced sends a request and records it in span, which ends when the response's body is closed. It adds no trace header
// to the request, because S3 does not take part in traces.
func (w wire) traced(r *http.Request, span *trace.Span) (*http.Response, error) {
	span.Text("http.request.method", r.Method)
	span.Text("server.address", r.URL.Hostname())
	// Leave out the URL's query, which may contain a signature.
	span.Text("url.full", r.URL.Scheme+"://"+r.URL.Host+r.URL.EscapedPath())
	span.Text("http.request.header.range", r.Header.Get("Range"))
	res, err := w.send(r)
	if err != nil {
		span.End(err)
		return nil, err
	}
	span.Int("http.response.status_code", int64(res.StatusCode))
	if res.StatusCode >= http.StatusBadRequest {
		span.Text("error.type", strconv.Itoa(res.StatusCode))
		span.Fail(res.Status)
	}
	span.Event("answer begins")
	res.Body = &tracedBody{ReadCloser: res.Body, span: span}
	return res, nil
}

// tracedBody ends the span of its request when it is closed.
type tracedBody struct {
	io.ReadCloser
	span     *trace.Span
	received int64
}

func (b *tracedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.received += int64(n)
	return n, err
}

// Close implements io.Closer.
func (b *tracedBody) Close() error {
	b.span.Int("http.response.body.size", b.received)
	b.span.End(nil)
	return b.ReadCloser.Close()
}
