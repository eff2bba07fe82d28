package yatagarasu

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/url"

	"rookery/admin"
)

// fields are an answer's JSON object.
type fields map[string]any

// write answers with a JSON object.
func write(w http.ResponseWriter, status int, v fields) {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // texts, numbers and objects of them can always be written
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(text) // fails only if the client has disconnected
}

// succeed answers with a success, as most of Yatagarasu's calls did.
func (f *Facade) succeed(w http.ResponseWriter, v fields) {
	v["status"], v["timestamp"] = "success", f.Now().Unix()
	write(w, http.StatusOK, v)
}

// reply is the answer of one of Rookery's handlers. It implements http.ResponseWriter.
type reply struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func newReply() *reply { return &reply{header: http.Header{}, status: http.StatusOK} }

// Header implements http.ResponseWriter.
func (a *reply) Header() http.Header { return a.header }

// WriteHeader implements http.ResponseWriter.
func (a *reply) WriteHeader(status int) { a.status = status }

// Write implements http.ResponseWriter.
func (a *reply) Write(p []byte) (int, error) { return a.body.Write(p) }

// callAdmin sends a request to Rookery's admin API, with the token and the address of r. body may be nil.
func (f *Facade) callAdmin(r *http.Request, method, path string, query url.Values, body io.Reader) *reply {
	inner := r.Clone(r.Context())
	inner.Method, inner.URL = method, &url.URL{Path: path, RawQuery: query.Encode()}
	inner.RequestURI, inner.TransferEncoding = inner.URL.RequestURI(), nil
	inner.Body, inner.ContentLength = http.NoBody, 0
	if body != nil {
		inner.Body, inner.ContentLength = io.NopCloser(body), -1
	}
	a := newReply()
	f.Admin.ServeHTTP(a, inner)
	return a
}

// read decodes a successful answer into v. It reports other answers to the client and returns false.
func (a *reply) read(w http.ResponseWriter, v any) bool {
	if a.status < 300 && json.Unmarshal(a.body.Bytes(), v) == nil {
		return true
	}
	a.fail(w, a.status, fields{"message": a.message()})
	return false
}

// fail answers with an error. It passes the challenge for a token on.
func (a *reply) fail(w http.ResponseWriter, status int, v fields) {
	if challenge := a.header.Values("WWW-Authenticate"); len(challenge) > 0 {
		w.Header()["Www-Authenticate"] = challenge
	}
	if status < 400 {
		status = http.StatusBadGateway
	}
	v["status"] = "error"
	write(w, status, v)
}

// message returns the message of an error.
func (a *reply) message() string {
	var failure admin.Failure
	_ = json.Unmarshal(a.body.Bytes(), &failure) // without a message the status must do
	return failure.Error.Message
}
