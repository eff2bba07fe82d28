package s3sim

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/testkit/s3test"
)

func TestAnswers(t *testing.T) {
	object := Object("a/1", 100_000)
	etag := s3test.ETag(object)
	for _, c := range []struct {
		method, path, field, value string
		status                     int
		body                       string // or a part of it
		counts                     Counts // without the bytes
	}{
		{"GET", "/bench/a/1", "", "", 200, string(object.Bytes(0, 100_000)), Counts{Gets: 1}},
		{"GET", "/bench/a/1", "Range", "bytes=99000-200000", 206, string(object.Bytes(99_000, 100_000)), Counts{Gets: 1}},
		{"GET", "/bench/a/1", "Range", "bytes=-10", 206, string(object.Bytes(99_990, 100_000)), Counts{Gets: 1}},
		{"GET", "/bench/a/1", "Range", "bytes=100000-", 416, "<Code>InvalidRange</Code>", Counts{Gets: 1}},
		{"GET", "/bench/empty", "Range", "bytes=0-", 416, "<Code>InvalidRange</Code>", Counts{Gets: 1}},
		{"GET", "/bench/a/1", "If-Match", `"other"`, 412, "<Code>PreconditionFailed</Code>", Counts{Gets: 1}},
		{"GET", "/bench/a/1", "If-None-Match", etag, 304, "", Counts{Gets: 1}},
		{"HEAD", "/bench/a/1", "If-Match", etag, 200, "", Counts{Heads: 1}},
		{"HEAD", "/bench/b", "", "", 404, "", Counts{Heads: 1}},
		{"GET", "/bench/b", "", "", 404, "<Code>NoSuchKey</Code>", Counts{MissingGets: 1}},
		{"GET", "/bench?list-type=2&prefix=a%2F", "", "", 200, "<Key>a/1</Key>", Counts{Others: 1}},
		{"GET", "/bench?list-type=2&delimiter=%2F", "", "", 200, "<CommonPrefixes><Prefix>a/</Prefix>", Counts{Others: 1}},
		{"GET", "/bench?list-type=2&max-keys=1", "", "", 200, "<NextContinuationToken>empty<", Counts{Others: 1}},
		{"GET", "/bench?list-type=2&max-keys=1&continuation-token=empty", "", "", 200, "<Key>empty<", Counts{Others: 1}},
		{"GET", "/bench/text", "", "", 200, "its bytes", Counts{Gets: 1}},
		{"PUT", "/bench/a/1", "", "", 405, "<Code>MethodNotAllowed</Code>", Counts{Others: 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := New(Options{Link: Link{30 * time.Millisecond, 1e6}})
			s.Put("a/1", 100_000)
			s.Put("empty", 0)
			s.PutContent("text", []byte("its bytes"))
			request, w := httptest.NewRequest(c.method, c.path, nil), httptest.NewRecorder()
			request.Header.Set(c.field, c.value)
			began := time.Now()
			s.ServeHTTP(w, request)
			took, name := time.Since(began), c.method+" "+c.path+" "+c.value
			if w.Code == 304 && w.Header().Get("Last-Modified") == "" {
				t.Errorf("%s: no Last-Modified", name)
			}
			if w.Code != c.status || !strings.Contains(w.Body.String(), c.body) || c.body == "" && w.Body.Len() > 0 {
				t.Errorf("%s: %d %.200q", name, w.Code, w.Body)
			}
			if want := 30*time.Millisecond + time.Duration(w.Body.Len())*time.Microsecond; (took - want).Abs() > time.Microsecond {
				t.Errorf("%s took %v, want %v", name, took, want)
			}
			c.counts.Bytes = int64(w.Body.Len())
			if got, err := s.Settle(t.Context(), time.Second); err != nil || got != c.counts {
				t.Errorf("%s: counted %+v, %v, want %+v", name, got, err, c.counts)
			}
		})
	}
}

func TestOptionsSupplyObjectsListsAndUploads(t *testing.T) {
	s := New(Options{
		Open: func(_ *http.Request, key string) io.ReadSeeker {
			if key != "known" {
				return nil
			}
			return strings.NewReader("its bytes")
		},
		Header:  http.Header{"Content-Type": {"image/jpeg"}},
		Receive: func(_ *http.Request, key string) error { return map[string]error{"cut": io.ErrUnexpectedEOF}[key] },
		List:    func(query url.Values) []byte { return []byte("below " + query.Get("prefix")) },
	})
	for request, c := range map[string]struct {
		status            int
		contentType, body string // or parts of them
		counts            Counts // without the bytes
	}{
		"GET /bench/known":  {200, "image/jpeg", "its bytes", Counts{Gets: 1}},
		"GET /bench/other":  {404, "xml", "NoSuchKey", Counts{MissingGets: 1}},
		"GET /any?prefix=a": {200, "xml", "below a", Counts{Others: 1}},
		"PUT /bench/whole":  {200, "", "", Counts{Others: 1}},
		"PUT /bench/cut":    {400, "text", "unexpected EOF", Counts{Others: 1}},
	} {
		method, path, _ := strings.Cut(request, " ")
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(method, path, nil))
		contentType := w.Header().Get("Content-Type")
		if w.Code != c.status || !strings.Contains(contentType, c.contentType) || !strings.Contains(w.Body.String(), c.body) {
			t.Errorf("%s: got %d %q %q, want %d %q %q", request, w.Code, contentType, w.Body, c.status, c.contentType, c.body)
		}
		c.counts.Bytes = int64(w.Body.Len())
		if got := s.Reset(); got != c.counts {
			t.Errorf("%s: counted %+v, want %+v", request, got, c.counts)
		}
	}
}

func TestSettleCountsBackgroundFetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Link: Link{5 * time.Second, 1e6}})
		s.Put("a", 1000)
		time.AfterFunc(time.Second/2, func() { s.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/bench/a", nil)) })
		if got, err := s.Settle(t.Context(), time.Second); err != nil || got != (Counts{Gets: 1, Bytes: 1000}) {
			t.Errorf("counted %+v, %v", got, err)
		}
	})
}
