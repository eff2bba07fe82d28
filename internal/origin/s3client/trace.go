package s3client

import (
	"io"
	"net/http"
	"net/url"
	"strconv"

	"rookery/internal/obs/trace"
)

// traceRequest records a request in its span. The request gets no trace header, because S3 does not take part in
// traces.
func traceRequest(span *trace.Span, method string, to *url.URL, byteRange string) {
	span.Text("http.request.method", method)
	span.Text("server.address", to.Hostname())
	// Leave out the URL's query, which may contain a signature.
	span.Text("url.full", to.Scheme+"://"+to.Host+to.EscapedPath())
	span.Text("http.request.header.range", byteRange)
}

// traceResponse records a response in its span, and returns a body that ends the span when it is closed.
func traceResponse(span *trace.Span, status int, body io.ReadCloser) io.ReadCloser {
	span.Int("http.response.status_code", int64(status))
	if status >= http.StatusBadRequest {
		span.Text("error.type", strconv.Itoa(status))
		span.Fail(strconv.Itoa(status) + " " + http.StatusText(status))
	}
	span.Event("answer begins")
	return &tracedBody{ReadCloser: body, span: span}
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
