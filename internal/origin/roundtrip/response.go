package roundtrip

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"syscall"

	"rookery/internal/lib/sockets"
	"rookery/internal/object"
)

// Response is an HTTP response. The caller closes Body. The other fields stay valid after that.
type Response struct {
	StatusCode int
	// ContentLength is the length of the body, or -1 if it is unknown. After a HEAD, it is the length that a GET would
	// get.
	ContentLength int64
	IsChunked     bool
	IsBuffered    bool // the whole body has arrived with the header
	Header        Header
	Body          io.ReadCloser
	Socket        syscall.RawConn // the socket that the body arrives on; nil if it is unknown
}

// ResponseOf converts a response of net/http.
func ResponseOf(res *http.Response) *Response {
	return &Response{
		StatusCode: res.StatusCode, ContentLength: res.ContentLength, Header: HeaderOf(res.Header), Body: res.Body,
		IsChunked: slices.Contains(res.TransferEncoding, "chunked"),
	}
}

// ViaNetHTTP calls send, which must make its request with net/http and with the given context. It converts the
// response, and sets its Socket.
func ViaNetHTTP(ctx context.Context, send func(context.Context) (*http.Response, error)) (*Response, error) {
	var used net.Conn
	observer := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) { used = got.Conn }}
	received, err := send(httptrace.WithClientTrace(ctx, observer)) //nolint:bodyclose // the caller closes it
	if err != nil {
		return nil, err
	}
	res := ResponseOf(received)
	res.Socket = sockets.Of(sockets.Find[socketConn](used))
	return res, nil
}

// socketConn is a connection that exposes its socket.
type socketConn interface {
	net.Conn
	syscall.Conn
}

// Header holds the header fields of a response. Their names are in canonical form ("Etag", not "ETag"), and the names
// that are passed to its methods must be too.
type Header []object.Field

// HeaderOf converts a header of net/http. The result is never nil.
func HeaderOf(from http.Header) Header {
	h := make(Header, 0, len(from))
	for name, values := range from {
		for _, value := range values {
			h = append(h, object.Field{Name: name, Value: value})
		}
	}
	return h
}

// Get returns the value of the first field with the name, or "" if there is none.
func (h Header) Get(name string) string {
	for i := range h {
		if h[i].Name == name {
			return h[i].Value
		}
	}
	return ""
}

// Joined returns the values of all fields with the name, separated by commas (RFC 9110 §5.3).
func (h Header) Joined(name string) (values string) {
	separator := ""
	for i := range h {
		if h[i].Name == name {
			values, separator = values+separator+h[i].Value, ", "
		}
	}
	return values
}

// Set replaces all fields with the name by one field.
func (h *Header) Set(name, value string) {
	h.Del(name)
	*h = append(*h, object.Field{Name: name, Value: value})
}

// Del removes all fields with the name.
func (h *Header) Del(name string) {
	*h = slices.DeleteFunc(*h, func(f object.Field) bool { return f.Name == name })
}
