package serve

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
	"rookery/internal/s3api"
)

// Header returns all values of a request header field, in the order in which they arrived. The name
// must be in canonical form ("If-None-Match"). http.Header is a Header.
type Header interface {
	Values(name string) []string
}

// Request is a request as an HTTP server has read it.
type Request struct {
	Method string
	Target string // the raw request target, neither cleaned nor decoded
	Host   string // the Host header or :authority, with its port if it has one
	Header Header
	Remote string // remote address and port of the connection
	Secure bool   // the request came over TLS
	// Handshake is shared by the requests of a connection; nil if that has no TLS.
	Handshake *auth.Handshake
	// HeaderBytes is the size of the request line and the header fields as HTTP/1.1 writes them, also
	// for HTTP/2.
	HeaderBytes int64
	// BodyBytes is the announced length of the body, which has not been read; 0 for no body, -1 for an
	// unknown length.
	BodyBytes int64
	Body      io.Reader // for writes; may be nil if BodyBytes is 0
	// Watch is nil if the request's context ends when the client has left.
	Watch ClientWatch
	// HasLeft reports whether the client of a write has closed its connection. The request's context does not show that
	// while a part of the body is unread. It may be nil.
	HasLeft func() bool

	// CanStream says that the server can send a Stream.
	CanStream bool
	// LacksChunks says that the client speaks HTTP/1.0, in which a body without a length may end early unnoticed.
	LacksChunks bool
	// SendsSpans says that the server lets the kernel send bodies from files and pipes.
	SendsSpans bool

	// RemoteAddr is the address in Remote as AddressOf returns it; the zero Addr if the server has not parsed it.
	RemoteAddr netip.Addr

	// The Core sets the following.
	client      netip.Addr // the client's address according to the policy; the zero Addr if unknown
	fromProxy   bool       // the connection is that of a trusted proxy
	isForeign   bool       // the policy serves Host only to clients with credentials
	plusIsSpace bool       // the bucket's setting
	routed      authn.Routed
	received    time.Time // set if the request is checked again
}

// IsPreflight reports whether this is a browser's CORS preflight.
func (r *Request) IsPreflight() bool { return r.Method == "OPTIONS" && r.First("Origin") != "" }

// body returns Body, which may be nil for an empty one.
func (r *Request) body() io.Reader {
	if r.BodyBytes == 0 {
		return http.NoBody
	}
	return r.Body
}

// First returns the first line of a field; "" if there is none.
func (r *Request) First(name string) string {
	if v := r.Header.Values(name); len(v) > 0 {
		return v[0]
	}
	return ""
}

// List joins the lines of a field (RFC 9110 §5.3). For a field that may occur only once, several lines
// become an invalid value.
func (r *Request) List(name string) string {
	switch v := r.Header.Values(name); len(v) {
	case 0:
		return ""
	case 1:
		return v[0]
	default:
		return strings.Join(v, ", ")
	}
}

// IsFromProxy reports whether the connection is that of a trusted proxy.
func (r *Request) IsFromProxy() bool { return r.fromProxy }

// isSignedForAWS reports whether the request has an AWS signature, checked or not.
func (r *Request) isSignedForAWS() bool { return sigv4.SignedForAWS(r.Target, r.Header) }

// ForGuard returns the request in the form that guards check.
func (r *Request) ForGuard(b *Bucket, right s3api.Right) auth.Request {
	return auth.Request{
		Method: r.Method, Target: r.Target, Host: r.Host, Header: r.Header, Remote: r.client, Secure: r.Secure,
		Bucket: b.Bucket, Action: right.Action, Name: right.Name, PlusIsSpace: r.plusIsSpace, Received: r.received,
		Handshake: r.Handshake, FromProxy: r.fromProxy, LiteralNames: b.LiteralNames, Routed: r.routed,
		HasForeignHost: r.isForeign,
	}
}
