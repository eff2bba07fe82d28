package purgesim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/testkit/history"
)

const (
	versionHeader = "X-Amz-Meta-Version"
	tagHeader     = "X-Amz-Meta-Cache-Tag"
	// originTakes is the longest time that S3 normally takes for a header, and again for a body.
	originTakes = 40 * time.Millisecond
	// One in slowOneIn of S3's delays is as long as a lease.
	slowOneIn = 200
)

// version is the state of a key in S3 between two overwrites.
type version struct {
	number  int
	object  pattern.Object // its Version identifies the bytes, which a copy onto itself keeps
	etag    string         // "" if there is none
	tags    []string
	deleted bool
	control string // Cache-Control
	replica bool   // a replica other than the first one answers
	// before is the last version with other bytes, which a writer may restore; nil if there is none.
	before *version
	ended  time.Time // when the next version replaced it; guarded by memoryS3.mu
}

// memoryS3 is an S3 in memory. It keeps every version, so that answers can be checked.
type memoryS3 struct {
	record *history.Recorder
	keys   []object.Key
	away   atomic.Bool // every request fails
	prompt atomic.Bool // no request is slow

	mu       sync.Mutex
	versions map[object.Key][]*version
	pages    []*history.Page // by their numbers
	// unsent are the pages that no node has announced yet, by their first entries.
	unsent map[*object.ListEntry]*history.Page
}

// overwrite makes another version of a key current.
func (s *memoryS3) overwrite(key object.Key, next func(last *version) *version) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.versions[key]
	var last *version
	if len(all) > 0 {
		last = all[len(all)-1]
	}
	v := next(last)
	v.number = len(all) + 1
	o := history.Overwrite{Key: key, Version: v.number, Tags: v.tags, Deleted: v.deleted, Invoked: s.record.Now()}
	if last != nil {
		last.ended = time.Now()
		o.ReplacesETag = !last.deleted && object.StrongETag(last.etag) && !v.replica && (v.deleted || v.etag != last.etag)
	}
	s.versions[key] = append(all, v)
	o.Completed = s.record.Now()
	s.record.Overwrite(o)
}

// current returns the key's newest version, which may be a deletion.
func (s *memoryS3) current(key object.Key) *version {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.versions[key]
	return all[len(all)-1]
}

// outdatedFor returns how long before a time S3 had replaced a version.
func (s *memoryS3) outdatedFor(v *version, at time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v.ended.IsZero() {
		return 0
	}
	return at.Sub(v.ended)
}

// withoutOriginID returns a key as S3 and the history name it. All origin IDs have the same objects.
func withoutOriginID(key object.Key) object.Key {
	return object.Key{Bucket: key.Bucket, Name: key.Name}
}

// numberOf returns the number of an answer's version, and 0 for no answer.
func numberOf(a *object.Result) int {
	if a == nil {
		return 0
	}
	n, _ := strconv.Atoi(a.Info.Get(versionHeader)) // a client that gets such an answer reports it
	return n
}

func isNotFound(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Status == http.StatusNotFound
}

func (v *version) modified() time.Time { return time.Unix(1_700_000_000+int64(v.number), 0).UTC() }

// numbered returns the current or past version with a number, or nil.
func (s *memoryS3) numbered(key object.Key, text string) *version {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := strconv.Atoi(text)
	if all := s.versions[key]; err == nil && 0 < n && n <= len(all) {
		return all[n-1]
	}
	return nil
}

func (v *version) info(sent time.Time) *object.Info {
	i := &object.Info{
		Version: object.VersionOf(v.etag, v.object.Size), Size: v.object.Size, ETag: v.etag,
		LastModified: v.modified(), Validated: sent, Replica: v.replica,
		Header: []object.Field{{Name: versionHeader, Value: strconv.Itoa(v.number)}},
	}
	if len(v.tags) > 0 {
		i.Header = append(i.Header, object.Field{Name: tagHeader, Value: strings.Join(v.tags, ",")})
	}
	if v.control != "" {
		i.Header = append(i.Header, object.Field{Name: "Cache-Control", Value: v.control})
	}
	return i
}

// origin is one node's client for S3.
type origin struct {
	memoryS3 *memoryS3
	host     *host
}

// takes waits for one of S3's delays, and for the node's gate.
func (o *origin) takes(ctx context.Context) error {
	long := originTakes / 2
	if rand.IntN(slowOneIn) == 0 && !o.memoryS3.prompt.Load() {
		long = 2 * lease
	}
	if err := pause.For(ctx, rand.N(long)); err != nil {
		return err
	}
	return o.host.Gate.Pass(ctx)
}

// find answers a request about a key, and records the answer. isPinned says that the request is for the
// bytes of one version.
func (o *origin) find(ctx context.Context, key object.Key, isPinned bool) (*version, error) {
	if key.Variant != "" {
		o.host.world.fail(fmt.Errorf("%s asks S3 for %s", o.host.Name, key))
	}
	i, sent := o.host.running(), object.PurgeIndex{}
	if i != nil {
		sent = i.state.PurgeIndex()
	}
	if i != nil && !isPinned {
		i.found.asks(key)
	}
	v, err := o.lookUp(ctx, key)
	switch {
	case i == nil || i != o.host.running() || isPinned:
	case err != nil:
		i.found.answered(key, "after an error of S3", true)
	case key.Part != 0: // reads of the object do not wait for a purge that a part has caused
		i.found.answered(key, fmt.Sprintf("after a part of version %d from S3", v.number), !v.hasPart(key.Part))
	default:
		i.found.compare(key, v, sent)
	}
	if err == nil && v.deleted {
		return nil, &object.OriginError{Status: http.StatusNotFound, Code: "NoSuchKey", Replica: v.replica}
	}
	return v, err
}

// lookUp returns S3's version of a key, after the delays of the request and the response.
func (o *origin) lookUp(ctx context.Context, key object.Key) (*version, error) {
	if err := o.takes(ctx); err != nil {
		return nil, err
	}
	v, away := o.memoryS3.current(withoutOriginID(key)), o.memoryS3.away.Load()
	if key.Bucket == lakeBucket && rand.IntN(8) == 0 { // a write and a list can overtake the answer
		_ = pause.For(ctx, rand.N(3*originTakes))
	}
	if err := o.takes(ctx); err != nil {
		return nil, err
	}
	if away {
		return nil, &object.OriginError{Status: http.StatusServiceUnavailable, Code: "SlowDown"}
	}
	return v, nil
}

func (o *origin) Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error) {
	sent := o.host.Now()
	v, err := o.find(ctx, key, false)
	if err != nil {
		return nil, err
	}
	info := v.info(sent)
	if key.Part != 0 {
		if err := v.describePart(info, key.Part); err != nil {
			return nil, err
		}
	}
	return info, nil
}

func (o *origin) Get(ctx context.Context, fetch object.Fetch, a object.Attempt) (*object.Fetched, error) {
	sent := o.host.Now()
	v, err := o.find(ctx, fetch.Key, fetch.IfMatch != "")
	if err != nil {
		return nil, err
	}
	info, to := v.info(sent), fetch.To
	switch {
	case fetch.IfMatch != "" && fetch.IfMatch != v.etag:
		return nil, object.ErrGone
	case fetch.IfNoneMatch != "" && fetch.IfNoneMatch == v.etag:
		return nil, &object.NotModified{ETag: v.etag, LastModified: info.LastModified, Replica: v.replica}
	case fetch.Range.Kind != object.Whole:
		if fetch.From, to, err = fetch.Range.Resolve(v.object.Size); err != nil {
			return nil, &object.OriginError{Status: http.StatusRequestedRangeNotSatisfiable, Code: "InvalidRange"}
		}
		info.Partial = true
	case to == 0:
		to = v.object.Size
	case to > v.object.Size:
		return nil, &object.OriginError{Status: http.StatusRequestedRangeNotSatisfiable, Code: "InvalidRange"}
	}
	f := &object.Fetched{ETag: v.etag, Offset: fetch.From, Length: to - fetch.From, Size: v.object.Size}
	if fetch.To == 0 {
		f.Info = info
	}
	// The node skips to a block before it looks at the ETag, and findings need both at the same time.
	isSkipped := fetch.Range.Kind != object.Whole && fetch.From != object.BlockStart(fetch.From)
	f.Body = &originBody{ctx: ctx, origin: o, object: v.object, at: fetch.From, end: to, isPrompt: isSkipped}
	return f, nil
}

// originBody delivers a body in two pieces, because many races need a body that is in transit during a change.
type originBody struct {
	ctx      context.Context
	origin   *origin
	object   pattern.Object
	at, end  int64
	halfway  bool
	isPrompt bool // it comes in one piece
}

func (b *originBody) Read(p []byte) (int, error) {
	if b.at == b.end {
		return 0, io.EOF
	}
	left := b.end - b.at
	switch {
	case b.isPrompt:
	case !b.halfway:
		left = (left + 1) / 2
		b.halfway = int64(len(p)) >= left
	default:
		if err := b.origin.takes(b.ctx); err != nil {
			return 0, fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err)
		}
	}
	n := min(int64(len(p)), left)
	b.object.At(p[:n], b.at)
	b.at += n
	return int(n), nil
}

func (*originBody) Close() error { return nil }
