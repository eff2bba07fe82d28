package s3test

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/lib/pattern"
)

// Meta is the metadata of an object. The zero Meta means the default: a strong ETag, which depends
// on the object, and LastModified.
type Meta struct {
	ETag   string // with its quotes, and W/ if it is weak; "" for the default
	NoETag bool
	// LastModified is sent in seconds; the zero time means LastModified below.
	LastModified   time.Time
	NoLastModified bool
	// VersionID is sent as x-amz-version-id. Clients can read the version by it after a later Put.
	// It is "" in an unversioned bucket.
	VersionID string
	Tags      [][2]string // names and values
	// Parts are the sizes of the parts of a multipart upload; nil for an object that was uploaded
	// whole.
	Parts []int64
	// Header is sent with 200 and 206, also to a HEAD. As in S3, X-Amz-Checksum-* are sent only with
	// whole objects and if the request has x-amz-checksum-mode: ENABLED.
	Header http.Header
	// Text is the object's content, in place of the pattern's. The object must have its size.
	Text string
}

// LastModified is the default Last-Modified of objects.
var LastModified = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// version is the object of one Put. It never changes, so a later Put does not affect an answer that
// has begun.
type version struct {
	object pattern.Object
	meta   Meta
}

// ETag returns the strong entity tag that the server gives o by default.
func ETag(o pattern.Object) string {
	h := xxh3.HashString128(fmt.Sprintf("%q %q %q %d", o.Bucket, o.Key, o.Version, o.Size)).Bytes()
	return fmt.Sprintf(`"%x"`, h)
}

// CRC32 returns the value of X-Amz-Checksum-Crc32 for an object's bytes. A node caches no object with another value.
func CRC32(data []byte) string {
	sum := crc32.NewIEEE()
	sum.Write(data)
	return base64.StdEncoding.EncodeToString(sum.Sum(nil))
}

// Put makes o the current version of its bucket and key. For an overwrite, call it with another
// o.Version: then the bytes and the ETag differ.
func (s *Server) Put(o pattern.Object, m Meta) {
	if m.ETag == "" && !m.NoETag {
		m.ETag = ETag(o)
	}
	if m.LastModified.IsZero() && !m.NoLastModified {
		m.LastModified = LastModified
	}
	m.Header = m.Header.Clone()
	n := name{o.Bucket, o.Key}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[n] = append(s.objects[n], &version{object: o, meta: m})
}

// PutText stores a text as the object BUCKET/KEY, with the text as its version. It returns the default ETag.
func (s *Server) PutText(path, text string, m Meta) string {
	bucket, key, _ := strings.Cut(path, "/")
	o := pattern.Object{Bucket: bucket, Key: key, Version: text, Size: int64(len(text))}
	m.Text = text
	s.Put(o, m)
	return ETag(o)
}

// Delete removes every version of an object.
func (s *Server) Delete(bucket, key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, name{bucket, key})
}

// find returns a version by its id, or the newest for "". It returns nil if there is none.
func (s *Server) find(n name, versionID string) *version {
	s.mu.Lock()
	defer s.mu.Unlock()
	versions := s.objects[n]
	if versionID == "" && len(versions) > 0 {
		return versions[len(versions)-1]
	}
	for _, v := range slices.Backward(versions) { // each write without versioning replaces the version "null"
		if cmp.Or(v.meta.VersionID, "null") == versionID {
			return v
		}
	}
	return nil
}

func (s *Server) hasBucket(bucket string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n := range s.objects {
		if n.bucket == bucket {
			return true
		}
	}
	return false
}
