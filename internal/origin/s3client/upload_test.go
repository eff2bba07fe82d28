package s3client

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"rookery/internal/object"
)

const (
	crc32Trailer = "x-amz-checksum-crc32"
	someCRC32    = "AAAAAA=="
)

// writeLog is an S3 that records the requests whose body has arrived completely.
type writeLog struct {
	*httptest.Server
	requests atomic.Int32 // all, complete or not

	mu       sync.Mutex
	complete []loggedWrite
}

type loggedWrite struct {
	*http.Request
	body []byte
}

// newWriteLog starts the server. before may answer a request, and then returns true. It may be nil.
func newWriteLog(t *testing.T, before func(http.ResponseWriter, *http.Request) bool) *writeLog {
	l := &writeLog{}
	l.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.requests.Add(1)
		if before != nil && before(w, r) {
			return
		}
		if body, err := io.ReadAll(r.Body); err == nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.complete = append(l.complete, loggedWrite{r, body})
		}
	}))
	t.Cleanup(l.Close)
	return l
}

// stored closes the server, which waits for its handlers, and returns the complete requests.
func (l *writeLog) stored() []loggedWrite {
	l.Close()
	return l.complete
}

// numbered returns a body in which every line differs.
func numbered(size int) []byte {
	var body []byte
	for len(body) < size {
		body = append(strconv.AppendInt(body, int64(len(body)), 10), '\n')
	}
	return body[:size]
}

func putOf(body []byte) *object.Write {
	return &object.Write{
		Method: http.MethodPut, Key: object.Key{Name: "k"}, Body: bytes.NewReader(body), Length: int64(len(body)), Hash: "UNSIGNED-PAYLOAD",
	}
}

func withCRC32(w *object.Write) *object.Write {
	w.Trailer, w.TrailerValue = crc32Trailer, func() string { return someCRC32 }
	return w
}

// withRoom gives a client memory for bodies, and fails the test unless all of it is freed.
func withRoom(t *testing.T) func(*Options) {
	var reserved atomic.Int64
	t.Cleanup(func() {
		if n := reserved.Load(); n != 0 {
			t.Errorf("%d bytes are still reserved", n)
		}
	})
	return func(o *Options) {
		o.Reserve = func(_ string, size int64) (func(), bool) {
			if size >= 1<<20 {
				t.Errorf("a body of %d bytes is kept", size)
			}
			reserved.Add(size)
			return func() { reserved.Add(-size) }, true
		}
	}
}

func TestFaultyBodiesNeverArriveCompletely(t *testing.T) {
	const size = 10_000
	text, failure := string(numbered(size)), errors.New("a wrong signature")
	failsAfter := func(n int) io.Reader { return io.MultiReader(strings.NewReader(text[:n]), iotest.ErrReader(failure)) }
	faults := map[string]func() io.Reader{
		"short":                        func() io.Reader { return strings.NewReader(text[1:]) },
		"long":                         func() io.Reader { return strings.NewReader(text + "x") },
		"missing":                      func() io.Reader { return nil },
		"an error in the middle":       func() io.Reader { return failsAfter(size / 2) },
		"an error after the last byte": func() io.Reader { return failsAfter(size) },
		"an error with the last byte":  func() io.Reader { return iotest.DataErrReader(failsAfter(size)) },
	}
	s3 := newWriteLog(t, nil)
	for _, c := range []*Client{connect(t, s3.URL, nil), connect(t, s3.URL, withRoom(t))} {
		for fault, body := range faults {
			for _, w := range []*object.Write{putOf(nil), withCRC32(putOf(nil)), signedWrite(http.MethodPut)} {
				w.Body, w.Length, w.Query = body(), size, "fault="+strings.ReplaceAll(fault, " ", "-")
				if _, err := c.Write(within(t), w, Call{}); !errors.Is(err, object.ErrUpload) {
					t.Errorf("%s, trailer %q: %v", fault, w.Trailer, err)
				}
			}
		}
		unknownLength, shortChecksum := signedWrite(http.MethodPut), withCRC32(putOf([]byte(text)))
		unknownLength.Body, unknownLength.Length = failsAfter(size), -1
		shortChecksum.TrailerValue = func() string { return "AA" }
		for _, w := range []*object.Write{unknownLength, shortChecksum} {
			if _, err := c.Write(within(t), w, Call{}); !errors.Is(err, object.ErrUpload) {
				t.Errorf("length %d, trailer %q: %v", w.Length, w.Trailer, err)
			}
		}
	}
	for _, w := range s3.stored() {
		t.Errorf("S3 got all %d bytes of %s", len(w.body), w.RequestURI)
	}
}

// S3 may carry out these writes without reading a body. So object.ErrUpload is only true if S3 gets nothing.
func TestBodiesThatS3IgnoresAreCheckedFirst(t *testing.T) {
	s3 := newWriteLog(t, nil)
	c := connect(t, s3.URL, nil)
	for name, change := range map[string]func(*object.Write){
		"an empty object": func(w *object.Write) { w.Length = 0 },
		"a deletion":      func(w *object.Write) { w.Method = http.MethodDelete },
		"a copy":          func(w *object.Write) { w.Source = &object.Key{Bucket: "b", Name: "from"} },
		"a client's copy": func(w *object.Write) { w.Header = []object.Field{{Name: "X-Amz-Copy-Source", Value: "b/from"}} },
		"a copy by URL":   func(w *object.Write) { w.Query = "x-amz-copy-source=b%2Ffrom" },
		"a new upload":    func(w *object.Write) { w.Method, w.Query = http.MethodPost, "uploads=" },
	} {
		w := putOf([]byte("short"))
		w.Length++
		change(w)
		if _, err := c.Write(within(t), w, Call{}); !errors.Is(err, object.ErrUpload) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for size, want := range map[int]error{maxIgnoredBody: nil, maxIgnoredBody + 1: errIgnoredBody} {
		w := putOf(numbered(size))
		w.Method = http.MethodDelete
		if _, err := c.Write(within(t), w, Call{}); !errors.Is(err, want) {
			t.Errorf("a deletion with %d bytes: %v", size, err)
		}
	}
	if stored := s3.stored(); s3.requests.Load() != 1 || !bytes.Equal(stored[0].body, numbered(maxIgnoredBody)) {
		t.Errorf("S3 got %d requests, want the one with a valid body", s3.requests.Load())
	}
}

func TestUploadsWithATrailer(t *testing.T) {
	for size, chunks := range map[int][]int{
		0: nil, 1: {1}, uploadChunk: {uploadChunk}, 2*uploadChunk + 17: {uploadChunk, uploadChunk, 17},
	} {
		s3 := newWriteLog(t, nil)
		content := numbered(size)
		w := withCRC32(putOf(content))
		w.Header = []object.Field{{Name: "Content-Encoding", Value: "gzip"}}
		if _, err := connect(t, s3.URL, nil).Write(within(t), w, Call{}); err != nil {
			t.Fatal(size, err)
		}
		got := s3.stored()[0]
		var want []byte
		for _, n := range chunks {
			want, content = fmt.Appendf(want, "%x\r\n%s\r\n", n, content[:n]), content[n:]
		}
		if want = append(want, "0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n"...); !bytes.Equal(got.body, want) {
			t.Errorf("%d bytes are encoded as %d, want %d in chunks of %v", size, len(got.body), len(want), chunks)
		}
		if !slices.Equal(got.Header["Content-Encoding"], []string{"gzip,aws-chunked"}) ||
			got.Header.Get("X-Amz-Decoded-Content-Length") != strconv.Itoa(size) {
			t.Errorf("%d bytes: %v", size, got.Header)
		}
	}
}

// content returns the body of a request without the encoding aws-chunked.
func (w loggedWrite) content() []byte {
	if w.Header.Get("X-Amz-Trailer") == "" {
		return w.body
	}
	content, _ := io.ReadAll(httputil.NewChunkedReader(bufio.NewReader(bytes.NewReader(w.body)))) // the caller compares it
	return content
}
