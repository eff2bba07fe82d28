package try

import (
	"context"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

const (
	etag = `"try"`
	// commit is that of every branch in a mirror of Hugging Face.
	commit = "0000000000000000000000000000000000000000"
)

// store stands for the node and S3. It has every object, apart from the one that Request.Status is about.
type store struct {
	*Request
	first atomic.Pointer[object.Key] // the first object that the client was authorised to read
}

// Open returns an object of zeros.
func (s *store) Open(_ context.Context, r *object.ReadRequest) (*object.Result, error) {
	// A missing name is no folder either.
	first := s.first.Load()
	isFirst := first != nil && r.Key.Bucket == first.Bucket && strings.HasPrefix(r.Key.Name+"/", first.Name+"/")
	if isFirst && s.Status != http.StatusOK {
		return nil, s.refusal()
	}
	found := &object.Result{Info: object.Info{Size: s.Size, ETag: etag, Validated: time.Now()}, Outcome: object.Hit}
	for _, name := range slices.Sorted(maps.Keys(s.Object)) {
		for _, value := range s.Object[name] {
			found.Info.Header = append(found.Info.Header, object.Field{Name: name, Value: value})
		}
	}
	if name, ok := hubname.Parse(r.Key.Name); ok && name.Subject == hubname.Ref {
		found.Info.Header = append(found.Info.Header, object.Field{Name: hubname.CommitField, Value: commit})
	}
	if from, to, err := r.Range.Resolve(s.Size); err == nil && !r.HeadOnly && to > from {
		found.Offset, found.Length = from, to-from
		found.Body = io.NopCloser(io.LimitReader(zeros{}, found.Length))
	}
	return found, nil
}

// Query returns an empty document.
func (s *store) Query(context.Context, object.Query, *object.CacheControl) (*object.Result, error) {
	if s.Status != http.StatusOK {
		return nil, s.refusal()
	}
	return &object.Result{Info: object.Info{Validated: time.Now()}, Outcome: object.Hit}, nil
}

// Write accepts a request, and reads nothing of its body.
func (s *store) Write(_ context.Context, w *object.Write) (*object.Written, error) {
	switch {
	case s.Status != http.StatusOK:
		return nil, s.refusal()
	case w.Method == http.MethodDelete:
		return &object.Written{Status: http.StatusNoContent}, nil
	}
	return &object.Written{Status: http.StatusOK}, nil
}

// permit allows every request of a bucket with auth.s3.
func (s *store) permit(context.Context, *object.Write) (*object.Permission, error) {
	return &object.Permission{Status: http.StatusOK, ETag: etag}, nil
}

func (s *store) refusal() error {
	codes := map[int]string{http.StatusNotFound: "NoSuchKey", http.StatusForbidden: "AccessDenied"}
	return &object.OriginError{Status: s.Status, Code: codes[s.Status]}
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}
