package s3client

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func packed(t *testing.T, text string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestObjectsComeAsTheyWereStored uses an S3 that decompresses objects unless gzip is accepted,
// like Google's, and a proxy that compresses them if it is.
func TestObjectsComeAsTheyWereStored(t *testing.T) {
	const text = "many many many many words"
	zipped := packed(t, text)
	for name, serve := range map[string]func(w http.ResponseWriter, accepts bool) []byte{
		"stored packed, unpacked on its way": func(w http.ResponseWriter, accepts bool) []byte {
			w.Header().Set("ETag", `"e"`)
			if !accepts {
				return []byte(text)
			}
			w.Header().Set("Content-Encoding", "gzip")
			w.Header().Set("Content-Length", strconv.Itoa(len(zipped)))
			return zipped
		},
		"stored packed, unpacked by one who says that it varies": func(w http.ResponseWriter, accepts bool) []byte {
			w.Header().Set("ETag", `"e"`)
			w.Header().Set("Vary", "Accept-Encoding")
			if !accepts {
				_ = http.NewResponseController(w).Flush() // no length
				return []byte(text)
			}
			w.Header().Set("Content-Encoding", "gzip")
			return zipped
		},
		"stored plain, packed by one who keeps the ETag": func(w http.ResponseWriter, accepts bool) []byte {
			w.Header().Set("ETag", `"e"`)
			w.Header().Set("Vary", "Accept-Encoding")
			if accepts {
				w.Header().Set("Content-Encoding", "gzip")
				return zipped
			}
			return []byte(text)
		},
		"stored plain, packed on its way": func(w http.ResponseWriter, accepts bool) []byte {
			if accepts {
				w.Header().Set("ETag", `W/"e"`)
				w.Header().Set("Content-Encoding", "gzip")
				return zipped
			}
			w.Header().Set("ETag", `"e"`)
			w.Header().Set("Content-Length", strconv.Itoa(len(text)))
			return []byte(text)
		},
	} {
		t.Run(name, func(t *testing.T) {
			requests := 0
			s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				requests++
				_, _ = w.Write(serve(w, strings.Contains(q.Header.Get("Accept-Encoding"), "gzip")))
			}))
			defer s3.Close()
			counted := 0
			c := connect(t, s3.URL, func(o *Options) { o.Used = func(_, _ string, u Usage) { counted += u.Gets } })
			want, encoding := zipped, "gzip"
			if strings.HasPrefix(name, "stored plain") {
				want, encoding = []byte(text), ""
			}
			for range 3 {
				got, err := c.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}}, Call{})
				if err != nil {
					t.Fatal(err)
				}
				body, err := io.ReadAll(got.Body)
				got.Body.Close()
				if err != nil || !bytes.Equal(body, want) || got.Info.Get("Content-Encoding") != encoding || !got.Info.Strong() {
					t.Errorf("%q, %v, %+v", body, err, got.Info)
				}
			}
			if requests > 5 || counted != requests {
				t.Errorf("got %d requests for 3 reads, and %d were counted; want at most 5, all counted", requests, counted)
			}
		})
	}
}

// Errors of S3 are understood even if a front end has compressed them.
func TestPackedErrors(t *testing.T) {
	document := packed(t, "<Error><Code>NoSuchBucket</Code><Message>none</Message></Error>")
	for name, text := range map[string][]byte{"NoSuchBucket": document, "": []byte("not packed")} {
		s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			w.WriteHeader(http.StatusNotFound)
			_, _ = w.Write(text)
		}))
		_, err := connect(t, s3.URL, nil).Get(within(t), object.Fetch{Key: object.Key{Name: "k"}}, Call{})
		if refused := asOriginError(err); refused == nil || refused.Status != http.StatusNotFound || refused.Code != name {
			t.Errorf("%q: %v", name, err)
		}
		s3.Close()
	}
}

// R2 compresses text and unpacks stored gzip. In each order of objects, t is text and g is gzip.
func TestAFrontThatPacksAndUnpacks(t *testing.T) {
	plain := []byte("many many many many words")
	forms := map[bool][]byte{false: plain, true: packed(t, string(plain))}
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		accepts := r.Header.Get(acceptEncoding) == "gzip"
		w.Header().Set("Vary", acceptEncoding)
		w.Header().Set("ETag", `"e"`)
		if accepts {
			w.Header().Set("Content-Encoding", "gzip")
		}
		if accepts != strings.HasSuffix(r.URL.Path, "g") {
			w.Header().Set("ETag", `W/"e"`)
			_ = http.NewResponseController(w).Flush() // no length
		}
		_, _ = w.Write(forms[accepts])
	}))
	defer server.Close()
	for order, repeats := range map[string]int{"tttt": 1, "ttggg": 2, "gggg": 2, "ggttgg": 4, "tgtgtg": 6} {
		c, err := New(t.Context(), Options{Bucket: "b", Endpoint: server.URL, PathStyle: true, Anonymous: true})
		testkit.Must(t, err)
		for i, kind := range order {
			got, err := c.Get(t.Context(), object.Fetch{Key: object.Key{Name: string(kind)}}, Call{})
			testkit.Must(t, err)
			if body, err := io.ReadAll(got.Body); err != nil || !bytes.Equal(body, forms[kind == 'g']) || got.ETag != `"e"` {
				t.Errorf("%s, object %d: got %q with %s (%v), want it as it is stored", order, i, body, got.ETag, err)
			}
			got.Body.Close()
		}
		c.Close()
		if got := int(requests.Swap(0)) - len(order); got != repeats {
			t.Errorf("%s: %d requests were repeated, want %d", order, got, repeats)
		}
	}
}
