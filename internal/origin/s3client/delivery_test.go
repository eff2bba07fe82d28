package s3client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/object"
)

// changedNothing reports whether an error of Write says that S3 has not done the write.
func changedNothing(err error) bool {
	refused := asOriginError(err)
	return errors.Is(err, object.ErrUpload) || refused != nil && (refused.Status < 500 || refused.Unsent)
}

// answerHeader answers a request without reading its body, and keeps the connection open, unlike net/http's server.
func answerHeader(t *testing.T, w http.ResponseWriter, statusAndFields string) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, "HTTP/1.1 "+statusAndFields+"\r\nContent-Length: 0\r\n\r\n")
	_, _ = io.Copy(io.Discard, conn)
}

func TestRedirectedWrites(t *testing.T) {
	const done, again, refused, unclear = "done", "the client repeats it", "refused", "S3 may have done it"
	for _, c := range []struct {
		name, location string
		status         int
		w              *object.Write
		room           bool
		want           string
	}{
		{"no body", "/there/k", 307, putOf(nil), false, done},
		{"a kept body", "/there/k", 307, putOf(numbered(expectFrom - 1)), true, done},
		{"a kept body with a trailer", "/there/k", 308, withCRC32(putOf(numbered(uploadChunk + 1))), true, done},
		{"an unread body", "/there/k", 301, putOf(numbered(expectFrom)), false, done},
		{"an unread body with a trailer", "/there/k", 307, withCRC32(putOf(numbered(expectFrom))), false, done},
		{"no room", "/there/k", 307, putOf(numbered(100)), false, again},
		{"another object", "/there/other", 307, putOf(nil), true, refused},
		{"another host", "http://localhost:1/there/k", 307, putOf(nil), true, refused},
		{"in circles", "/b/again/k", 307, putOf(nil), true, refused},
		{"a client's signature", "/there/k", 307, signedWrite(http.MethodDelete), true, refused},
		{"found", "/there/k", 302, putOf(nil), true, unclear},
		{"see other", "/there/k", 303, putOf(nil), true, unclear},
	} {
		t.Run(c.name, func(t *testing.T) {
			s3 := newWriteLog(t, func(w http.ResponseWriter, r *http.Request) bool {
				if strings.HasPrefix(r.URL.Path, "/there/") {
					return false
				}
				if r.Header.Get("Expect") == "" {
					_, _ = io.Copy(io.Discard, r.Body)
				}
				w.Header().Set("Location", c.location+"?other=query")
				w.WriteHeader(c.status)
				return true
			})
			var room func(*Options)
			if c.room {
				room = withRoom(t)
			}
			c.w.Query = "partNumber=1&uploadId=u"
			_, err := connect(t, s3.URL, room).Write(within(t), c.w, Call{})
			got := unclear
			switch {
			case err == nil:
				got = done
			case changedNothing(err) && asOriginError(err).Temporary():
				got = again
			case changedNothing(err):
				got = refused
			}
			stored := s3.stored()
			if got != c.want || (len(stored) == 1) != (got == done) || s3.requests.Load() > 2 {
				t.Fatalf("%s (%v), want %s; %d requests, %d stored", got, err, c.want, s3.requests.Load(), len(stored))
			}
			if got == done &&
				(stored[0].RequestURI != "/there/k?"+c.w.Query || !bytes.Equal(stored[0].content(), numbered(int(c.w.Length)))) {
				t.Errorf("S3 stored %d bytes at %s", len(stored[0].content()), stored[0].RequestURI)
			}
		})
	}
}

func TestARefusedExpect(t *testing.T) {
	for _, answer := range []string{"417 Expectation Failed", "417 Expectation Failed\r\nConnection: close"} {
		s3 := newWriteLog(t, func(w http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("Expect") == "" {
				return false
			}
			answerHeader(t, w, answer)
			return true
		})
		c, body := connect(t, s3.URL, nil), numbered(expectFrom)
		own := signedWrite(http.MethodPut, "Expect", "100-continue")
		own.Body, own.Length = bytes.NewReader(body), expectFrom
		if _, err := c.Write(within(t), own, Call{}); asOriginError(err) == nil || asOriginError(err).Status != http.StatusExpectationFailed {
			t.Errorf("an Expect that the client has signed: %v", err)
		}
		for range 2 {
			if _, err := c.Write(within(t), putOf(body), Call{}); err != nil {
				t.Fatal(err)
			}
		}
		stored := s3.stored()
		if n := s3.requests.Load(); n != 4 || len(stored) != 2 || !bytes.Equal(stored[0].body, body) {
			t.Errorf("%d requests, want 4: only the first upload of the node is sent twice; %d stored", n, len(stored))
		}
	}
}

// closeSignal is a connection that reports when the node has closed it.
type closeSignal struct {
	net.Conn
	closed context.CancelFunc
}

func (c closeSignal) Close() error {
	defer c.closed()
	return c.Conn.Close()
}

// pause is an empty reader that waits for a context.
type pause struct{ until <-chan struct{} }

func (p pause) Read([]byte) (int, error) {
	<-p.until
	return 0, io.EOF
}

// TestAKeptConnectionEnds has S3 close a connection without an answer, after it has read some of the body.
func TestAKeptConnectionEnds(t *testing.T) {
	for _, c := range []struct {
		name       string
		w          *object.Write
		read       int64 // by S3; the client sends more only when the connection is closed
		room, kept bool
		repeated   bool
	}{
		{"before a large body", putOf(numbered(expectFrom)), 0, false, true, true},
		{"within a kept body", putOf(numbered(100_000)), 50_000, true, true, true},
		{"within a body without room", putOf(numbered(100_000)), 50_000, false, true, false},
		{"after a kept body", putOf(numbered(100_000)), 100_000, true, true, false},
		{"after an empty body with a trailer", withCRC32(putOf(nil)), 0, true, true, false},
		{"a deletion", &object.Write{Method: http.MethodDelete, Key: object.Key{Name: "k"}}, 0, true, true, false},
		{"a deletion with a key for repeats", signedWrite(http.MethodDelete, "Idempotency-Key", "1"), 0, true, true, false},
		{"a new connection", putOf(numbered(expectFrom)), 0, true, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			closed, onClose := context.WithCancel(within(t))
			defer onClose()
			var s3 *writeLog
			ending := int32(1)
			if c.kept {
				ending++
			}
			s3 = newWriteLog(t, func(w http.ResponseWriter, r *http.Request) bool {
				if s3.requests.Load() != ending {
					return false
				}
				_, _ = io.CopyN(io.Discard, r.Body, c.read)
				if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
					conn.Close()
				}
				return true
			})
			client := connect(t, s3.URL, func(o *Options) {
				if c.room {
					withRoom(t)(o)
				}
				o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := new(net.Dialer).DialContext(ctx, network, address)
					return closeSignal{conn, onClose}, err
				}
			})
			if c.kept {
				if _, err := client.Permit(within(t), signedWrite(http.MethodGet), Call{}); err != nil {
					t.Fatal(err)
				}
			}
			if sent := c.read + 10_000; c.read > 0 && sent < c.w.Length { // net/http buffers up to 4 KiB
				c.w.Body = io.MultiReader(io.LimitReader(c.w.Body, sent), pause{closed.Done()}, c.w.Body)
			}
			_, err := client.Write(within(t), c.w, Call{})
			stored := s3.stored()
			switch repeats := s3.requests.Load() - ending; {
			case !c.repeated && (repeats > 0 || err == nil || changedNothing(err)):
				t.Errorf("%d repeats, %v; want a lost answer", repeats, err)
			case c.repeated && (repeats != 1 || err != nil || !bytes.Equal(stored[len(stored)-1].body, numbered(int(c.w.Length)))):
				t.Errorf("%d repeats, %v; want the whole body once more", repeats, err)
			}
		})
	}
}
