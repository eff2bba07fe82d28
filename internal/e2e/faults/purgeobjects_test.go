package faults

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/s3test"
)

const (
	purgedBucket = "purged" // fresh for a day
	// confirmedBucket shows the same objects without a TTL.
	confirmedBucket = "confirmed"

	versionHeader = "X-Amz-Meta-Version"
	tagsHeader    = "X-Amz-Meta-Cache-Tag"
)

var purgeTags = []string{"red", "green", "blue"}

// purgeShelf is an object and all its versions.
type purgeShelf struct {
	key   object.Key
	sizes int64 // the largest size of a version
	// render, if not nil, makes a file from a version's pattern. The file is the object's content.
	render func(pattern.Object) (file []byte, contentType string)

	mu       sync.Mutex
	versions []pattern.Object // a deletion has no name
}

// newPurgeShelves returns objects in three directories. Versions have at least 1 KiB, and up to largest bytes more.
func newPurgeShelves(largest int64) (all []*purgeShelf) {
	for _, dir := range []string{"a/", "a/b/", "c/"} {
		for i := range 16 {
			sizes := []int64{4 << 10, 64 << 10, 300 << 10, largest}[max(0, i-12)]
			all = append(all, &purgeShelf{key: object.Key{Bucket: purgedBucket, Name: fmt.Sprintf("%s%d", dir, i)}, sizes: sizes})
		}
	}
	return all
}

// overwrite makes another version current at S3, or deletes the object there.
func (s *purgeShelf) overwrite(s3 *s3test.Server, record *history.Recorder, r *rand.Rand) {
	s.mu.Lock()
	defer s.mu.Unlock()
	number := len(s.versions) + 1
	o := history.Overwrite{Key: s.key, Version: number, Deleted: number > 1 && r.IntN(20) == 0, Invoked: record.Now()}
	var v pattern.Object
	if o.Deleted {
		s3.Delete(s.key.Bucket, s.key.Name)
	} else {
		o.Tags = someTags(r)
		v = s.another(strconv.Itoa(number), r)
		s.put(s3, v, number, o.Tags)
	}
	s.versions = append(s.versions, v)
	o.Completed = record.Now()
	record.Overwrite(o)
}

func someTags(r *rand.Rand) (tags []string) {
	for _, tag := range purgeTags {
		if r.IntN(3) == 0 {
			tags = append(tags, tag)
		}
	}
	return tags
}

// another returns other bytes for the object.
func (s *purgeShelf) another(version string, r *rand.Rand) pattern.Object {
	o := pattern.Object{Bucket: s.key.Bucket, Key: s.key.Name, Version: version, Size: 1024 + r.Int64N(s.sizes)}
	if s.render != nil {
		file, _ := s.render(o)
		o.Size = int64(len(file))
	}
	return o
}

// replicateFirst gives a replica the first version.
func (s *purgeShelf) replicateFirst(replica *s3test.Server) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.put(replica, s.versions[0], 1, nil)
}

// put makes v the current version in S3. The caller holds mu.
func (s *purgeShelf) put(s3 *s3test.Server, v pattern.Object, number int, tags []string) {
	meta := s3test.Meta{LastModified: s3test.LastModified.Add(time.Duration(number) * time.Second), Header: http.Header{
		versionHeader: {strconv.Itoa(number)}, tagsHeader: {strings.Join(tags, ",")},
	}}
	if s.render != nil {
		file, contentType := s.render(v)
		meta.Text = string(file)
		meta.Header.Set("Content-Type", contentType)
	}
	s3.Put(v, meta)
}

// tagged returns the number and the size of the version with an ETag; 0 if there is none.
func (s *purgeShelf) tagged(etag string) (number int, size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, v := range slices.Backward(s.versions) {
		if s3test.ETag(v) == etag {
			return i + 1, v.Size
		}
	}
	return 0, 0
}

// numbered returns the current or past version with a number.
func (s *purgeShelf) numbered(number int) (pattern.Object, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if number < 1 || number > len(s.versions) || s.versions[number-1].Key == "" {
		return pattern.Object{}, false
	}
	return s.versions[number-1], true
}
