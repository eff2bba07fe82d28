package s3client

import (
	"bufio"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

// TestSlowResults has S3 send a piece of its answer every 15 s, with a timeout of 20 s. It uses a pipe, because a
// simulated clock stands still while a goroutine waits for a socket.
func TestSlowResults(t *testing.T) {
	const (
		declaration = `<?xml version="1.0" encoding="UTF-8"?>`
		result      = "<CopyObjectResult><ETag>e</ETag></CopyObjectResult>"
		silence     = "" // a piece that is not sent
	)
	blanks := slices.Repeat([]string{" "}, 40)
	for _, c := range []struct {
		name     string
		pieces   []string
		working  int
		document string
		status   int   // of the OriginError; 0 for none
		is       error // another error; nil for none
	}{
		{name: "at once", pieces: []string{xml.Header + result}, document: xml.Header + result},
		{
			name: "ten minutes", pieces: slices.Concat([]string{xml.Header}, blanks,
				[]string{result}), working: 41, document: declaration + result,
		},
		{name: "blanks first", pieces: []string{" ", "\n" + declaration + result}, working: 1, document: declaration + result},
		{
			name: "a split declaration", pieces: []string{"<?xml ", `version="1.0" encoding="UTF-8"?>`, result},
			working: 1, document: declaration + result,
		},
		{name: "blanks within", pieces: []string{"<R>a", " ", "b</R>"}, document: "<R>a b</R>"},
		{name: "silence", pieces: []string{xml.Header, silence, result}, working: 1, status: 504},
		{name: "no document", pieces: []string{xml.Header, " "}, working: 2, is: object.ErrBroken},
		{
			name: "an error", pieces: slices.Concat(slices.Repeat([]string{strings.Repeat(" ", 400)}, 200),
				[]string{"<Error><Code>InvalidPart</Code></Error>"}),
			working: 200, status: 500, is: object.ErrAfter200,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := connect(t, "http://s3.test", func(o *Options) { o.Timeout, o.Dial = 20*time.Second, slowS3(t, c.pieces) })
				client.http.Proxy = nil
				w, working := putOf(nil), 0
				w.Working = func(header []object.Field) {
					if slices.Contains(header, object.Field{Name: "X-Amz-Version-Id", Value: "v"}) {
						working++
					}
				}
				written, err := client.Write(t.Context(), w, Call{})
				status := 0
				if refused := asOriginError(err); refused != nil {
					status = refused.Status
				}
				switch {
				case working != c.working, status != c.status, c.is != nil && !errors.Is(err, c.is), changedNothing(err):
					t.Errorf("%d signs of work, want %d; %v", working, c.working, err)
				case c.document != "" && (err != nil || string(written.Document) != c.document):
					t.Errorf("%+v, %v", written, err)
				}
			})
		})
	}
}

// slowS3 answers one request with a 200, and sends a piece of the body every 15 s.
func slowS3(t *testing.T, pieces []string) dial {
	return func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			if _, err := http.ReadRequest(bufio.NewReader(far)); err != nil {
				t.Error(err)
			}
			_, _ = io.WriteString(far, "HTTP/1.1 200 OK\r\nX-Amz-Version-Id: v\r\nConnection: close\r\n\r\n")
			for _, piece := range pieces {
				select {
				case <-time.After(15 * time.Second):
				case <-t.Context().Done():
					return
				}
				if piece != "" {
					_, _ = io.WriteString(far, piece)
				}
			}
		}()
		return near, nil
	}
}

// TestContentIsPassedOnAsItIs has bodies that an uploader has chosen.
func TestContentIsPassedOnAsItIs(t *testing.T) {
	const failure = "<Error><Code>InternalError</Code></Error>"
	for _, c := range []struct{ method, query, body string }{
		{"GET", "annotation=&annotationName=a", " \r\n text "},
		{"GET", "annotation=&annotationName=a", failure},
		{"POST", "select=&select-type=2", "\x00\x00\x00\x7f" + failure},
	} {
		s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, c.body) }))
		t.Cleanup(s3.Close)
		written, err := connect(t, s3.URL, func(*Options) {}).Write(within(t), writeOf(t, c.method, "k", c.query, ""), Call{})
		if err != nil || string(written.Document) != c.body {
			t.Errorf("%q: %+v, %v", c, written, err)
		}
	}
}
