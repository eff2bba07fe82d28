package sim

import (
	"context"
	"fmt"
	"hash/crc32"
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

// labelField names the pattern of an upload's bytes.
const labelField = "X-Amz-Meta-Label"

// sizes are those of the objects: in the hot set, of one chunk, of several, and of two and three extents.
var sizes = []int64{1, 70 * kib, 256 * kib, 900 * kib, 3*mib + 17, 9 * mib, 66*mib + 5, 130 * mib}

// file is a name at S3, and all that has happened to it.
type file struct {
	key   object.Key
	size  int64   // of the first version. Later ones are a few bytes longer
	spots []int64 // the offsets near which clients read

	mu       sync.Mutex
	versions []version
	requests uint64    // how many S3 has got
	hung     time.Time // when S3 last decided to hang or crawl
	gets     []*get
	uses     []*use

	deliveries []delivery
	purges     []period // those of clients that were complete
	confirmed  []period // see noteConfirmation
}

type version struct {
	pattern.Object
	number  int
	etag    string
	created time.Time
	stored  history.Moment
}

func newFile(r *rand.Rand, number int, size int64) *file {
	f := &file{key: object.Key{Bucket: pick(r, plain, versioned), Name: fmt.Sprint("object-", number)}, size: size}
	f.spots = []int64{0, size, r.Int64N(size)}
	for border := int64(object.ExtentBytes); border < size; border += object.ExtentBytes {
		f.spots = append(f.spots, border, border)
	}
	return f
}

func (f *file) path() string { return "/" + f.key.Bucket + "/" + f.key.Name }

// content returns the bytes of a possible version.
func (f *file) content(label string, size int64) pattern.Object {
	return pattern.Object{Bucket: f.key.Bucket, Key: f.key.Name, Version: label, Size: size}
}

// find returns the version with an ETag, and when it was replaced. That time is zero for the current version.
func (f *file) find(etag string) (v version, replaced time.Time, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.versions, func(v version) bool { return v.etag == etag })
	if i < 0 {
		return v, replaced, false
	}
	if i+1 < len(f.versions) {
		replaced = f.versions[i+1].created
	}
	return f.versions[i], replaced, true
}

// put stores a new version at S3, and returns its ETag.
func (w *world) put(f *file, o pattern.Object) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	v := version{Object: o, number: len(f.versions) + 1, etag: s3test.ETag(o), created: time.Now()}
	meta, invoked := s3test.Meta{LastModified: v.created}, w.record.Now()
	if f.key.Bucket == versioned {
		meta.VersionID = fmt.Sprint("id", v.number)
	}
	w.s3.Put(o, meta)
	v.stored = w.record.Now()
	w.record.Overwrite(history.Overwrite{Key: f.key, Version: v.number, Invoked: invoked, Completed: v.stored})
	f.versions = append(f.versions, v)
	w.log.add(f.key.Name, "S3 has version %d of %s, with %d bytes and ETag %.7s", v.number, f.path(), o.Size, v.etag)
	return v.etag
}

// remove deletes an object at S3. The deletion counts as a version without an ETag.
func (w *world) remove(f *file) {
	f.mu.Lock()
	defer f.mu.Unlock()
	v, invoked := version{number: len(f.versions) + 1, etag: "deleted", created: time.Now()}, w.record.Now()
	w.s3.Delete(f.key.Bucket, f.key.Name)
	v.stored = w.record.Now()
	w.record.Overwrite(history.Overwrite{Key: f.key, Version: v.number, Deleted: true, Invoked: invoked, Completed: v.stored})
	f.versions = append(f.versions, v)
	w.log.add(f.key.Name, "S3 has deleted %s, as version %d", f.path(), v.number)
}

func (w *world) fileOf(name string) *file {
	if i := slices.IndexFunc(w.files, func(f *file) bool { return f.key.Name == name }); i >= 0 {
		return w.files[i]
	}
	return nil
}

// accept stores an upload.
func (w *world) accept(q *s3test.Request, body []byte) (etag string) {
	f := w.fileOf(q.Key)
	o := f.content(q.Header.Get(labelField), int64(len(body)))
	if _, _, isRepeated := f.find(s3test.ETag(o)); isRepeated {
		w.fail(f, "S3 got the upload %s twice, want once", o.Version)
	}
	if err := o.Check(body, 0); err != nil {
		w.fail(f, "S3 got an upload with other bytes than the client sent: %v", err)
	}
	return w.put(f, o)
}

// respond decides how S3 treats a request. The seed fixes that for the nth request about each object.
func (w *world) respond(q s3test.Request) s3test.Stub {
	f := w.fileOf(q.Key)
	w.delayResponse(q.Remote, f == nil)
	var refusal s3test.Stub
	if slices.ContainsFunc(w.hosts, func(h *host) bool { return h.hasWrongSecret.Load() && strings.HasPrefix(q.Remote, h.Name) }) {
		refusal = s3test.Stub{Status: http.StatusForbidden, Code: "SignatureDoesNotMatch"}
	}
	outage := w.outage.Load()
	if outage != nil {
		refusal = *outage
	}
	if f == nil {
		_ = pause.For(context.Background(), w.plan.s3Takes)
		return refusal
	}
	f.mu.Lock()
	f.requests++
	r := w.plan.random(uint64(crc32.ChecksumIEEE([]byte(q.Key)))<<32 | f.requests)
	name, stub, delay := w.chooseFault(r)
	if outage != nil {
		name, stub = "is down", *outage
		w.log.count("S3: down for " + strings.Split(q.Remote, ":")[0])
	} else if refusal.Status != 0 {
		name, stub = "refuses the signature", refusal
	}
	if stub.Silent || stub.Rate > 0 || stub.End != nil && stub.End.How == s3test.Stall {
		f.hung = time.Now()
	}
	f.mu.Unlock()
	w.log.count("S3: " + name)
	w.log.add(q.Key, "S3 gets %s %s %s%.7s from %s, and %s",
		q.Method, q.Target, q.Header.Get("Range"), q.Header.Get("If-Match"), q.Remote, name)
	delay += upTo(r, w.plan.s3Takes)
	if w.plan.isConfirmed() && delay > 0 {
		stub.Late = upTo(r, delay) // so that a response can be outdated when it arrives
	}
	_ = pause.For(context.Background(), delay-stub.Late)
	return stub
}

// delayResponse waits for the delays that a test has set for a request from an address.
func (w *world) delayResponse(from string, isProbe bool) {
	var delay int64
	if i := slices.IndexFunc(w.hosts, func(h *host) bool { return strings.HasPrefix(from, h.Name) }); i >= 0 {
		delay = w.hosts[i].s3Delay.Load()
	}
	if isProbe {
		w.log.count("S3: a probe")
	} else {
		delay += w.objectDelay.Load()
	}
	time.Sleep(time.Duration(delay))
}

// chooseFault returns what S3 does with a request, and after which further delay.
func (w *world) chooseFault(r *rand.Rand) (name string, stub s3test.Stub, delay time.Duration) {
	after, dice := r.Int64N(pick[int64](r, 64*kib, 2*mib)), r.IntN(60)
	switch {
	case w.isRefusing.Load() > 0 || w.areFaultsOn.Load() && dice < 2:
		status := pick(r, http.StatusServiceUnavailable, http.StatusInternalServerError)
		return "refuses", s3test.Stub{Status: status, Code: "SlowDown"}, 0
	case !w.areFaultsOn.Load() || dice > 8:
		return "responds", stub, 0
	case dice == 2:
		return "drops the connection", s3test.Stub{Drop: true}, 0
	case dice == 3:
		return "hangs before the headers", s3test.Stub{Silent: true}, 0
	case dice == 4:
		return "hangs in the body", s3test.Stub{End: &s3test.End{After: after, How: s3test.Stall}}, 0
	case dice == 5:
		return "crawls for a minute", s3test.Stub{Rate: 4 * kib, End: &s3test.End{After: 240 * kib, How: s3test.Cut}}, 0
	case dice == 6:
		return "is late", stub, upTo(r, 5*time.Second)
	}
	return "cuts the body", s3test.Stub{End: &s3test.End{After: after, How: s3test.Cut}}, 0
}
