package s3test

import (
	"net/http"
	"time"
)

// Stub changes the answer to one request. The zero Stub is the normal answer. Fields for the body
// have no effect on answers without one.
type Stub struct {
	// Method is "GET", "HEAD" or "" for both. A request with the other method gets the normal answer,
	// and the stub waits for the next request.
	Method string

	// Status, if not 0, replaces the answer with an error document, which has Code in its XML.
	Status int
	Code   string
	// Message is the message of the error document; "" means "scripted: " and the code.
	Message string
	// Header replaces fields of the answer's header, such as Content-Range by a wrong one. An empty
	// list of values removes the field.
	Header http.Header
	// Text replaces the document in the answer to a list, or to a request for tags or attributes.
	Text string
	// Drop cuts the connection without an answer. On a reused connection, net/http then repeats a GET
	// by itself, and the repeated request takes the next stub.
	Drop bool
	// Silent sends nothing until the client disconnects or the server closes.
	Silent bool
	// Late delays the answer to a read after the server has looked at the object, which may change meanwhile.
	Late time.Duration

	IgnoreRange   bool // answer a Range with 200 and the whole object
	IgnoreIfMatch bool // answer with the current version even if If-Match fails
	// IgnoreIfNoneMatch sends the object even if If-None-Match has its ETag.
	IgnoreIfNoneMatch bool
	NoLength          bool // chunked encoding without Content-Length
	// Extra is the number of bytes by which Content-Length and the body are too long, or too short if
	// it is negative.
	Extra int64
	// Shift moves the range in the answer by this number of bytes. The 206 is consistent, but for
	// another range than the request's.
	Shift int64
	// Multipart answers a Range with multipart/byteranges (RFC 9110 §14.6) that has one part.
	Multipart bool

	// Rate, if not 0, is the body's bandwidth in bytes per second. It replaces that of Server.Limit.
	Rate int64
	// End, if not nil, ends the body early.
	End *End
}

// End is how and where a body ends early.
type End struct {
	After int64 // bytes of the body that are sent before the end
	How   How
}

// How a body ends early.
type How int

// The ways to end a body early.
const (
	// Cut closes the connection normally: the client receives all After bytes.
	Cut How = iota
	// Reset sends an RST: the client receives at most After bytes.
	Reset
	// Stall sends nothing more until the client disconnects or the server closes.
	Stall
)

// Redirect returns a redirect to location. S3 answers so for a bucket in another region (301, 307),
// and proxies do (302).
func Redirect(status int, location string) Stub {
	code := "TemporaryRedirect"
	if status == http.StatusMovedPermanently {
		code = "PermanentRedirect"
	}
	return Stub{Status: status, Code: code, Header: http.Header{"Location": {location}}}
}

// Script sets the stubs for the next requests for an object, one for each request. They come after
// the stubs of earlier calls. Requests after the last stub get the normal answer.
func (s *Server) Script(bucket, key string, stubs ...Stub) {
	n := name{bucket, key}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scripts[n] = append(s.scripts[n], stubs...)
}

// Everything applies stub to every request without a stub of Script, until Everything(nil). For
// example, &Stub{Drop: true} is an outage of S3.
func (s *Server) Everything(stub *Stub) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fallback = stub
}

// Choose makes choose return the stub of every later request, in place of Script and Everything. It is called
// concurrently, and the answer waits for it.
func (s *Server) Choose(choose func(Request) Stub) { s.choose.Store(&choose) }

// next removes and returns the stub for a request.
func (s *Server) next(q *Request) Stub {
	if choose := s.choose.Load(); choose != nil {
		return (*choose)(*q)
	}
	n, method := name{q.Bucket, q.Key}, q.Method
	s.mu.Lock()
	defer s.mu.Unlock()
	stubs := s.scripts[n]
	if len(stubs) > 0 && (stubs[0].Method == "" || stubs[0].Method == method) {
		s.scripts[n] = stubs[1:]
		return stubs[0]
	}
	if s.fallback != nil && (s.fallback.Method == "" || s.fallback.Method == method) {
		return *s.fallback
	}
	return Stub{}
}
