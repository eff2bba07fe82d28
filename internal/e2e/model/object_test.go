package model

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/s3test"
)

// object is a key at S3, with the history of its versions and faults. It is safe for concurrent use.
type object struct {
	bucket bucket
	key    string
	size   int64 // of the first version. Later ones are larger, so a range of the first is valid for all
	s3     *origin
	record *history.Recorder

	mu       sync.Mutex
	backlog  []func() // the writes that the replica still lacks
	versions []version
	requests uint64      // that S3 has received
	gets     []time.Time // when it received GETs
	faults   []fault
}

// version is the content of one write.
type version struct {
	pattern.Object
	number   int       // in the history; the first is 1
	replaced time.Time // when S3 had the next version; zero for the current one
	purged   time.Time // when a later purge or upload through a node was complete; zero if none was
}

func (v version) replacedBefore(t time.Time) bool {
	return !v.replaced.IsZero() && v.replaced.Before(t)
}

func (v version) purgedBefore(t time.Time) bool { return !v.purged.IsZero() && v.purged.Before(t) }

func (o *object) path() string { return "/" + o.bucket.name + "/" + o.key }

// write gives S3 a new version. No node is told.
func (o *object) write() { o.addVersion() }

func (o *object) addVersion() pattern.Object {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := len(o.versions)
	content := pattern.Object{Bucket: o.bucket.name, Key: o.key, Version: "v" + strconv.Itoa(n), Size: o.size + int64(n/2)}
	meta := s3test.Meta{LastModified: s3test.LastModified.Add(time.Duration(n) * time.Second)}
	if o.bucket.versioned {
		meta.VersionID = content.Version
	}
	invoked := o.record.Now()
	o.s3.Put(content, meta)
	o.replicate(content, meta)
	o.record.Overwrite(history.Overwrite{Key: o.historyKey(), Version: n + 1, Invoked: invoked, Completed: o.record.Now()})
	if n > 0 {
		o.versions[n-1].replaced = time.Now()
	}
	o.versions = append(o.versions, version{Object: content, number: n + 1})
	return content
}

// replicate keeps the replica, if there is one, replicaLag versions behind. The caller holds mu.
func (o *object) replicate(content pattern.Object, meta s3test.Meta) {
	if o.s3.replica == nil {
		return
	}
	o.backlog = append(o.backlog, func() { o.s3.replica.Put(content, meta) })
	if len(o.backlog) > replicaLag {
		o.backlog[0]()
		o.backlog = o.backlog[1:]
	}
}

func (o *object) versionCount() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.versions)
}

// markPurged records that no read that begins from now on may get one of the first count versions.
func (o *object) markPurged(count int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range count {
		o.versions[i].purged = cmp.Or(o.versions[i].purged, time.Now())
	}
}

// version returns the version that has an ETag.
func (o *object) version(etag string) (version, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, v := range o.versions {
		if s3test.ETag(v.Object) == etag {
			return v, true
		}
	}
	return version{}, false
}

// hasSent reports whether S3 has sent the byte at offset to a GET that named the version with this ETag.
func (o *object) hasSent(etag string, offset int64) bool {
	return slices.ContainsFunc(o.s3.Requests(), func(r s3test.Request) bool {
		return r.Header.Get("If-Match") == etag && r.From <= offset && offset < r.From+r.Sent
	})
}

// hasGetBetween reports whether S3 received a GET in a period.
func (o *object) hasGetBetween(from, to time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.gets, func(at time.Time) bool { return at.After(from) && at.Before(to) })
}

// faultsBetween returns the faults of the requests that S3 received in a period.
func (o *object) faultsBetween(from, to time.Time) (found []fault) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range o.faults {
		if f.at.After(from) && f.at.Before(to) {
			found = append(found, f)
		}
	}
	return found
}

// span returns the bytes [from, to) that a valid Range header selects. "" selects all.
func span(byteRange string, size int64) (from, to int64) {
	first, last, _ := strings.Cut(strings.TrimPrefix(byteRange, "bytes="), "-")
	a, _ := strconv.ParseInt(first, 10, 64)
	b, _ := strconv.ParseInt(last, 10, 64)
	switch {
	case last == "":
		return a, size
	case first == "":
		return max(0, size-b), size
	}
	return a, min(b+1, size)
}
