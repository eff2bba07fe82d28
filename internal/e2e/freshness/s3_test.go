package freshness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/s3test"
)

// sizes are those of the objects. Of the largest, clients read only ranges, so it stays partly cached.
var sizes = []int64{100, 2 << 10, 8 << 10, largest}

const largest = 5 << 20

// file is a name at S3, and its history.
type file struct {
	key  object.Key
	size int64

	mu       sync.Mutex
	versions []version // the index is the number in the history; the first is the absence before any write
	requests uint64    // how many the primary has got
}

// version is the state of a name after one change.
type version struct {
	content  pattern.Object
	meta     s3test.Meta // has no ETag if the object is absent
	replaced time.Time   // zero for the current version
}

func newFile(name string, size int64) *file {
	return &file{key: object.Key{Bucket: bucket, Name: name}, size: size, versions: []version{{}}}
}

// find returns the latest version with an ETag, or the latest absence for "".
func (f *file) find(etag string) (v version, number int, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for number, v := range slices.Backward(f.versions) {
		if v.meta.ETag == etag {
			return v, number, true
		}
	}
	return version{}, 0, false
}

// keepChanging overwrites and deletes an object at S3. The replica gets each change together with the next one.
func (w *world) keepChanging(ctx context.Context, r *rand.Rand, f *file) {
	for pause.For(ctx, upTo(r, 2*period)) == nil {
		f.mu.Lock()
		number, next := len(f.versions), version{}
		if r.IntN(4) > 0 {
			next.content = pattern.Object{Bucket: bucket, Key: f.key.Name, Version: fmt.Sprint(number), Size: f.size}
			next.meta = s3test.Meta{ETag: s3test.ETag(next.content), LastModified: time.Now(), Header: drawHeader(r)}
		}
		change := history.Overwrite{Key: f.key, Version: number, Deleted: next.meta.ETag == "", Invoked: w.record.Now()}
		f.store(w.s3, next)
		change.Completed = w.record.Now()
		w.record.Overwrite(change)
		f.store(w.replica, f.versions[number-1])
		f.versions[number-1].replaced = time.Now()
		f.versions = append(f.versions, next)
		f.mu.Unlock()
	}
}

func (f *file) store(at *s3test.Server, v version) {
	if v.meta.ETag == "" {
		at.Delete(bucket, f.key.Name)
	} else {
		at.Put(v.content, v.meta)
	}
}

// drawHeader returns the fields that tell caches how to use a version. Each may be missing.
func drawHeader(r *rand.Rand) http.Header {
	header := http.Header{}
	for _, name := range []string{"Cache-Control", "CDN-Cache-Control"} {
		if directives := drawDirectives(r); directives != "" && r.IntN(2) == 0 {
			header.Set(name, directives)
		}
	}
	if r.IntN(3) == 0 {
		date := time.Now().Add(pick(r, -time.Hour, 3*time.Second, 24*time.Hour))
		header.Set("Expires", date.UTC().Format(http.TimeFormat))
	}
	return header
}

func drawDirectives(r *rand.Rand) string {
	var all []string
	for _, name := range []string{"max-age", "s-maxage", "stale-while-revalidate", "stale-if-error"} {
		if r.IntN(2) == 0 {
			all = append(all, fmt.Sprintf("%s=%d", name, pick(r, 0, 2, 60, 86400, 31536000)))
		}
	}
	if flag := pick(r, "", "", "immutable", "immutable", "public", "must-revalidate", "no-cache"); flag != "" {
		all = append(all, flag)
	}
	return strings.Join(all, ", ")
}

// failures are the ways in which the primary fails.
var failures = []s3test.Stub{
	{Status: http.StatusInternalServerError, Code: "InternalError"},
	{Status: http.StatusServiceUnavailable, Code: "SlowDown"},
	{Drop: true},
	{Silent: true},
}

// causeOutages makes the primary fail all requests from time to time, often for longer than the TTL.
func (w *world) causeOutages(ctx context.Context, r *rand.Rand) {
	for pause.For(ctx, upTo(r, 6*period)) == nil {
		w.outage.Store(new(pick(r, failures...)))
		time.Sleep(upTo(r, 2*period))
		w.outage.Store(nil)
	}
}

// respond decides how the primary treats a request. Outside of outages, the seed fixes that for the nth request about
// each object. A late response may be outdated when it arrives.
func (w *world) respond(q s3test.Request) s3test.Stub {
	if outage := w.outage.Load(); outage != nil {
		return *outage
	}
	i := slices.IndexFunc(w.files, func(f *file) bool { return f.key.Name == q.Key })
	if i < 0 {
		return s3test.Stub{}
	}
	f := w.files[i]
	f.mu.Lock()
	f.requests++
	r := w.random(uint64(i+1)<<32 | f.requests)
	f.mu.Unlock()
	switch r.IntN(30) {
	case 0:
		return pick(r, failures...)
	case 1, 2, 3:
		return s3test.Stub{Late: upTo(r, 1500*time.Millisecond)}
	}
	return s3test.Stub{Late: upTo(r, 20*time.Millisecond)}
}
