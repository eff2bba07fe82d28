package web

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// Response is a response as the client received it, with its body read to the end.
//
// Each check returns the response, so that checks form a chain. A check whose name begins with Require ends the test
// if it fails. The others report the failure and let the test go on.
type Response struct {
	Status        int
	Header        http.Header
	Body          []byte
	Err           error // of sending the request or reading the body
	ContentLength int64 // -1 if the response names none
	ProtoMajor    int
	TLS           *tls.ConnectionState // nil without TLS
	Request       *http.Request        // nil if it is not known
	T             testing.TB           // the test that the checks report to
}

// Read reads a response's body, and leaves it open. If that fails, the result has Err and the bytes so far.
func Read(res *http.Response) Response {
	body, err := io.ReadAll(res.Body)
	return Response{
		Status: res.StatusCode, Header: res.Header, Body: body, Err: err,
		ContentLength: res.ContentLength, ProtoMajor: res.ProtoMajor, TLS: res.TLS, Request: res.Request,
	}
}

// In returns the response with checks that report to t.
func (r Response) In(t testing.TB) Response {
	r.T = t
	return r
}

// Text returns the body.
func (r Response) Text() string { return string(r.Body) }

// Field returns the lines of a header field, joined by ", ".
func (r Response) Field(name string) string { return strings.Join(r.Header.Values(name), ", ") }

func (r Response) String() string { return fmt.Sprintf("%d %v %.300q", r.Status, r.Header, r.Body) }

// Asked describes the request, for the message of a failure.
func (r Response) Asked() string {
	if r.Request == nil {
		return "the request"
	}
	text := fmt.Sprintf("%s %.300s %.40q", r.Request.Method, r.Request.URL, r.Request.Header)
	if r.Request.ContentLength <= 0 || r.Request.GetBody == nil {
		return text
	}
	body, err := r.Request.GetBody()
	if err != nil {
		return text
	}
	start, _ := io.ReadAll(io.LimitReader(body, 160)) // the body is in memory
	return fmt.Sprintf("%s %q", text, start)
}

// StatusIs checks the status.
func (r Response) StatusIs(want int) Response {
	r.T.Helper()
	if r.Status != want {
		r.T.Errorf("%s: got %d with %.600q, want %d", r.Asked(), r.Status, r.Body, want)
	}
	return r
}

// RequireStatus is StatusIs, but ends the test.
func (r Response) RequireStatus(want int) Response {
	r.T.Helper()
	if r.StatusIs(want); r.Status != want {
		r.T.FailNow()
	}
	return r
}

// BodyIs checks that the body equals a text.
func (r Response) BodyIs(want string) Response {
	r.T.Helper()
	if r.Text() != want {
		r.T.Errorf("%s: got %d with %.300q, want the body %.300q", r.Asked(), r.Status, r.Body, want)
	}
	return r
}

// BodyContains checks that the body contains each of the texts.
func (r Response) BodyContains(texts ...string) Response {
	r.T.Helper()
	if !testkit.ContainsAll(r.Text(), texts) {
		r.T.Errorf("%s: got %d with %.900q, want a body that contains %q", r.Asked(), r.Status, r.Body, texts)
	}
	return r
}

// RequireInBody is BodyContains, but ends the test.
func (r Response) RequireInBody(texts ...string) Response {
	r.T.Helper()
	if r.BodyContains(texts...); !testkit.ContainsAll(r.Text(), texts) {
		r.T.FailNow()
	}
	return r
}

// RequireJSON decodes the body into v, and ends the test if that fails.
func (r Response) RequireJSON(v any) Response {
	r.T.Helper()
	if err := json.Unmarshal(r.Body, v); err != nil {
		r.T.Fatalf("%s: got %d with %.300q, want JSON: %v", r.Asked(), r.Status, r.Body, err)
	}
	return r
}

// HeaderIs checks header fields, given as name, value, name, value. The lines of a field are joined by ", ", and ""
// stands for a missing field.
func (r Response) HeaderIs(fields ...string) Response {
	r.T.Helper()
	return r.compareFields(r.Field, fields)
}

// FirstHeaderIs is HeaderIs for the first line of each field, which is all that many clients read.
func (r Response) FirstHeaderIs(fields ...string) Response {
	r.T.Helper()
	return r.compareFields(r.Header.Get, fields)
}

// HasFields is HeaderIs with the lines joined by "|", so that it tells two lines from a list. It reports to t.
func (r Response) HasFields(t *testing.T, fields ...string) {
	t.Helper()
	r.In(t).compareFields(func(name string) string { return strings.Join(r.Header.Values(name), "|") }, fields)
}

func (r Response) compareFields(valueOf func(name string) string, fields []string) Response {
	r.T.Helper()
	for i := 0; i < len(fields); i += 2 {
		if got := valueOf(fields[i]); got != fields[i+1] {
			r.T.Errorf("%s: got %d with %s: %q, want %q", r.Asked(), r.Status, fields[i], got, fields[i+1])
		}
	}
	return r
}
