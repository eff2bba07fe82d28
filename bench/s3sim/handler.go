package s3sim

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
)

// ServeHTTP counts a request, and responds after the link's delay.
func (s *Server) ServeHTTP(to http.ResponseWriter, r *http.Request) {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	body, etag := s.open(r, key)
	s.begin(r.Method, key, body != nil)
	defer s.end()
	link := s.options.Link
	w := &throttledWriter{
		ResponseWriter: to, ctx: r.Context(), server: s, link: link, head: r.Method == http.MethodHead,
		due: time.Now().Add(link.FirstByte),
	}
	if nodes.Pause(r.Context(), link.FirstByte) != nil {
		return
	}
	switch {
	case r.Method == http.MethodPut && s.options.Receive != nil:
		s.receive(w, r, key)
	case r.Method == http.MethodPost && r.URL.Query().Has("delete") && s.options.Delete != nil:
		w.document(http.StatusOK, s.options.Delete(r.Body))
	case !isRead(r):
		w.refuse(http.StatusMethodNotAllowed, "MethodNotAllowed")
	case key == "" && s.options.List != nil:
		w.document(http.StatusOK, s.options.List(r.URL.Query()))
	case bucket != Bucket:
		w.refuse(http.StatusNotFound, "NoSuchBucket")
	case key == "":
		w.document(http.StatusOK, s.List(r.URL.Query()))
	case body == nil:
		w.refuse(http.StatusNotFound, "NoSuchKey")
	default:
		s.sendObject(w, r, body, etag)
	}
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// open returns the object that a request reads. body is nil if there is none.
func (s *Server) open(r *http.Request, key string) (body io.ReadSeeker, etag string) {
	if !isRead(r) || key == "" {
		return nil, ""
	}
	s.mu.Lock()
	object, exists := s.objects[key]
	content := s.content[key]
	s.mu.Unlock()
	switch {
	case content != nil:
		return bytes.NewReader(content), s3test.ETag(object)
	case exists:
		return object.Reader(), s3test.ETag(object)
	case s.options.Open != nil:
		return s.options.Open(r, key), `"` + key + `"`
	}
	return nil, ""
}

func (s *Server) sendObject(w http.ResponseWriter, r *http.Request, body io.ReadSeeker, etag string) {
	size, _ := body.Seek(0, io.SeekEnd) // ServeContent seeks again, and reports an error
	if size == 0 && r.Header.Get("Range") != "" {
		w.WriteHeader(http.StatusRequestedRangeNotSatisfiable) // net/http would ignore the range
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("ETag", etag)
	maps.Copy(w.Header(), s.options.Header)
	http.ServeContent(w, r, "", s3test.LastModified, body)
}

func (s *Server) receive(w http.ResponseWriter, r *http.Request, key string) {
	if err := s.options.Receive(r, key); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("ETag", `"0123456789abcdef0123456789abcdef"`)
}
