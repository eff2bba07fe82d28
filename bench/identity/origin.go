package identity

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/pattern"
)

// absentPrefix is the prefix of the last segment in the names of objects that do not exist.
const absentPrefix = "absent-"

// origin computes the bytes of its objects. It receives only the first read of each.
type origin struct {
	Bytes int64 // size of each
}

// Object returns the object of a key.
func (s *origin) Object(key object.Key) pattern.Object {
	return pattern.Object{Bucket: key.Bucket, Key: key.Name, Version: "1", Size: s.Bytes}
}

// Head returns an error, because the objects never become stale.
func (*origin) Head(_ context.Context, key object.Key, _ string) (*object.Info, error) {
	return nil, fmt.Errorf("unexpected HEAD of %s: %w", key, object.ErrBroken)
}

// Query returns an error, because the benchmark reads no lists.
func (*origin) Query(context.Context, object.Query) (*object.Document, error) {
	return nil, fmt.Errorf("unexpected query: %w", object.ErrBroken)
}

// Get returns the whole object, or a 404 for an absent one.
func (s *origin) Get(_ context.Context, f object.Fetch) (*object.Fetched, error) {
	const etag = `"0123456789abcdef0123456789abcdef"`
	if strings.HasPrefix(f.Key.Name[strings.LastIndexByte(f.Key.Name, '/')+1:], absentPrefix) {
		return nil, &object.OriginError{Status: http.StatusNotFound, Code: "NoSuchKey"}
	}
	o := s.Object(f.Key)
	info := &object.Info{
		Version: object.VersionOf(etag, o.Size), Size: o.Size, ETag: etag,
		LastModified: time.Unix(1_700_000_000, 0).UTC(), Validated: time.Now(),
		Header: []object.Field{{Name: "Content-Type", Value: "image/png"}},
	}
	return &object.Fetched{Info: info, ETag: etag, Length: o.Size, Size: o.Size, Body: io.NopCloser(o.Reader())}, nil
}
