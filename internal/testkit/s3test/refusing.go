package s3test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// Refusing answers with an error document. header are names and values.
func Refusing(status int, code, message string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for field := range slices.Chunk(header, 2) {
			w.Header().Set(field[0], field[1])
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
	}
}

// Picky is an S3 that accepts one access key and refuses others with a chosen error.
type Picky struct {
	*httptest.Server
	accepted atomic.Pointer[string]
	status   int
	code     string
	Requests atomic.Int32
	// Session is the session token of the last request.
	Session atomic.Pointer[string]
}

// StartPicky starts an S3 that accepts no key yet. It ends with the test.
func StartPicky(t *testing.T, status int, code string) *Picky {
	s := &Picky{status: status, code: code}
	s.Accept("")
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		s.Requests.Add(1)
		session := q.Header.Get("X-Amz-Security-Token")
		s.Session.Store(&session)
		if strings.Contains(q.Header.Get("Authorization"), "Credential="+*s.accepted.Load()+"/") {
			w.Header().Set("ETag", `"e"`)
			fmt.Fprint(w, "object")
			return
		}
		w.WriteHeader(s.status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", s.code, http.StatusText(s.status))
	}))
	t.Cleanup(s.Close)
	return s
}

// Accept sets the access key that the S3 accepts.
func (s *Picky) Accept(accessKey string) { s.accepted.Store(&accessKey) }
