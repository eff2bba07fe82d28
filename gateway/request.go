package gateway

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
)

// Header returns all values of a request header field, in the order in which they arrived. The name
// must be in canonical form ("If-None-Match"). http.Header is a Header.
type Header interface {
	Values(name string) []string
}

// Request is a request as an engine read it.
type Request struct {
	Method string
	Target string // the raw request target, neither cleaned nor decoded
	Host   string // the Host header or :authority, with its port if it has one
	Header Header
	Remote string // remote address and port of the connection
	Secure bool   // the request came over TLS
	// HeaderBytes is the size of the request line and the header fields as HTTP/1.1 writes them, also
	// for HTTP/2.
	HeaderBytes int64
	// BodyBytes is the announced length of the body, which has not been read; 0 for no body, -1 for an
	// unknown length.
	BodyBytes int64
	Body      io.Reader // for writes; may be nil if BodyBytes is 0
	// Watch calls gone when the client has left, until stop is called; nil if the request's context ends
	// then.
	Watch func(gone func()) (stop func())

	from   netip.Addr // the address in Remote, if the engine has parsed it
	client netip.Addr // the client's address according to the policy; the zero Addr if unknown

	// Routing sets the following.
	name        string // the object's; "" for the bucket
	plusIsSpace bool   // the bucket's setting

	early *earlyAnswer // for writes; nil if the engine cannot begin an answer before Serve returns
}

// isPreflight reports whether this is a browser's CORS preflight.
func (r *Request) isPreflight() bool { return r.Method == "OPTIONS" && r.first("Origin") != "" }

// body returns Body, which may be nil for an empty one.
func (r *Request) body() io.Reader {
	if r.BodyBytes == 0 {
		return http.NoBody
	}
	return r.Body
}

func (r *Request) first(name string) string {
	if v := r.Header.Values(name); len(v) > 0 {
		return v[0]
	}
	return ""
}

// list joins the lines of a field (RFC 9110 §5.3). For a field that may occur only once, several lines
// become an invalid value.
func (r *Request) list(name string) string {
	switch v := r.Header.Values(name); len(v) {
	case 0:
		return ""
	case 1:
		return v[0]
	default:
		return strings.Join(v, ", ")
	}
}
