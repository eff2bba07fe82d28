package serve

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// readRequest is a parsed read of an object: its key, range and conditions.
type readRequest struct {
	key          object.Key
	transient    bool
	headOnly     bool
	sendsSpans   bool // as in Request
	rng          object.Range
	rangeHeader  string // as received, for the log
	conditions   s3api.Conditions
	dates        dateRule
	control      *object.CacheControl // nil if the bucket ignores Cache-Control of requests
	overrides    []object.Field       // header fields of the response
	checksums    bool                 // the client asked for checksums
	requestID    string
	reader       Reader
	checksRanges bool // a range that names no version has the purpose object.ToOpen
	isStrong     bool // the read is strongly consistent
	isDirect     bool // no reader that may keep the context stands before the node

	first      object.ReadRequest // the first request to the node
	given      object.Result      // memory that the node may use for its answer
	opens      int                // the number of requests to the node
	isReleased bool               // the node keeps no pointer to first or to the context
}

// parse fills q from a request for an object.
func (q *readRequest) parse(r *Request, bucket *Bucket, who *auth.Identity, o *s3api.Operation) error {
	if o.Overrides != nil && who.Anonymous() {
		return s3api.ErrAnonymousOverride
	}
	q.key = object.Key{Bucket: bucket.Bucket, Name: o.Name, Version: o.Version, Part: o.Part}
	q.headOnly, q.overrides, q.sendsSpans = r.Method == "HEAD", o.Overrides, r.SendsSpans
	q.checksums = strings.EqualFold(r.First("X-Amz-Checksum-Mode"), "ENABLED")
	if bucket.ClientCacheControl {
		q.control = cacheControlOf(r)
	}
	q.rangeHeader = r.List("Range")
	q.rng = object.ParseRange(q.rangeHeader)
	if q.key.Part != 0 && q.rangeHeader != "" {
		return s3api.ErrRangeOfPart
	}
	q.conditions = s3api.Conditions{
		IfMatch: r.List("If-Match"), IfNoneMatch: r.List("If-None-Match"),
		IfModifiedSince: r.List("If-Modified-Since"), IfUnmodifiedSince: r.List("If-Unmodified-Since"),
	}
	if q.rng.Kind != object.Whole {
		q.conditions.IfRange, q.checksRanges = r.List("If-Range"), bucket.freshness(o.Name).ChecksRanges()
	}
	return nil
}

func (q *readRequest) forNode(headOnly bool, rng object.Range) *object.ReadRequest {
	read := &q.first
	if q.opens++; q.opens > 1 { // the node may still use the first
		read = new(object.ReadRequest)
	} else {
		read.Lent = &q.given
	}
	read.Key, read.HeadOnly, read.Range = q.key, headOnly, rng
	read.CacheControl, read.RequestID = q.control, q.requestID
	read.AcceptsPartial, read.Purpose = !q.sendsChecksums(headOnly, rng), q.purpose(rng)
	read.Transient, read.Relayed = q.transient, q.sendsSpans && q.key.Variant == ""
	return read
}

// contextFor returns the context that the reader gets for the client's own read.
func (q *readRequest) contextFor(ctx context.Context) context.Context {
	if own, ok := ctx.(*requestContext); ok && q.isDirect {
		return nodeContext{own}
	}
	return ctx
}

// isReleasedBy reports whether the outcome of the read shows that the node keeps no pointer to the request or to its
// context. Reader has the rule.
func (q *readRequest) isReleasedBy(found *object.Result, err error) bool {
	isPlainError := err != nil && q.isDirect && q.key.Variant == ""
	return q.opens == 1 && (found == &q.given || isPlainError)
}

// purpose returns the purpose of a request to the node for a range.
func (q *readRequest) purpose(rng object.Range) object.Purpose {
	switch {
	case q.key.Part != 0: // readPart compares the versions itself
		return object.ToRead
	case q.headOnly:
		return object.ToOpen
	case q.namesVersion():
		return object.ToReadPinned
	case q.checksRanges && rng.Kind != object.Whole && q.key.Variant == "":
		return object.ToOpen
	}
	return object.ToRead
}

// namesVersion reports whether the client says with If-Match or If-Range which version it expects.
func (q *readRequest) namesVersion() bool {
	hasETag := q.conditions.IfMatch != "" && q.conditions.IfMatch != "*"
	return hasETag || q.conditions.IfRange != ""
}

// isPinnedRange reports whether the client reads a range of a version that it names.
func (q *readRequest) isPinnedRange() bool {
	return !q.headOnly && q.rng.Kind != object.Whole && q.namesVersion()
}

// sendsChecksums reports whether the client gets the checksums from the info of a request to the node. Only a 200 has
// them.
func (q *readRequest) sendsChecksums(headOnly bool, rng object.Range) bool {
	if headOnly {
		return q.checksums && q.headOnly
	}
	return q.checksums && rng.Kind == object.Whole
}

// maxOpens limits how often a read starts over because the object changed between its info and its
// bytes.
const maxOpens = 4

// read gets an object or a range of it. Without conditions that takes one Open, and also with conditions that only pin
// the version, so that a cold read costs a single request to S3. With others it first gets the info alone, so that a
// 304 transfers no body. The selection always belongs to the info that is returned with it, and if the selection has no
// body, neither has the result.
func (q *readRequest) read(ctx context.Context) (*object.Result, selection, error) {
	look, mayRecheck := q.headOnly || !q.conditions.OnlyPins(), true
	for opens := 1; ; opens, look = opens+1, true {
		rng := q.rng
		if look {
			head, v, err := q.look(ctx, mayRecheck)
			if err != nil || !q.sendsBody(v) {
				return head, v, err
			}
			rng, mayRecheck = v.rng, false
		}
		last := opens == maxOpens
		if last {
			rng = object.Range{} // the whole body is a valid answer to any range (RFC 9110 §14.2)
		}
		found, err := q.reader.Open(ctx, q.forNode(false, rng))
		switch {
		case errors.Is(err, object.ErrUnsatisfiableRange) && !last:
			continue // to get the size for the 416
		case err != nil:
			return nil, selection{}, err
		}
		v, fits := q.fit(found)
		if fits && (last || !q.choosesOtherRange(found, v, rng)) {
			return found, v, nil
		}
		drop(found)
		if last {
			return nil, selection{}, fmt.Errorf("body at %d does not fit %q of %d bytes: %w",
				found.Offset, q.rangeHeader, found.Info.Size, object.ErrBroken)
		}
		mayRecheck = mayRecheck && isFromCache(found)
	}
}

func (q *readRequest) sendsBody(v selection) bool { return !q.headOnly && v.hasBody() }

// choosesOtherRange reports whether If-Range chooses otherwise for a result than it did for rng, before that was known.
func (q *readRequest) choosesOtherRange(found *object.Result, v selection, rng object.Range) bool {
	return q.conditions.IfRange != "" && v.hasBody() && q.evaluate(found).rng != rng
}

// look gets the object's info alone, and evaluates the readRequest for it. With mayRecheck, S3 confirms a cached info
// that fails the If-Range.
func (q *readRequest) look(ctx context.Context, mayRecheck bool) (*object.Result, selection, error) {
	head, err := q.openInfo(ctx, q.forNode(true, object.Range{}))
	if err != nil {
		return nil, selection{}, err
	}
	v := q.evaluate(head)
	if mayRecheck && q.changedForIfRange(ctx, head, v) {
		return q.look(ctx, false)
	}
	return head, v, nil
}

// openInfo sends the node a request for an info alone.
func (q *readRequest) openInfo(ctx context.Context, read *object.ReadRequest) (*object.Result, error) {
	found, err := q.reader.Open(ctx, read)
	if err == nil {
		drop(found)
	}
	return found, err
}

// drop closes the body of a result that is sent without one.
func drop(found *object.Result) {
	if found.Body != nil {
		_ = found.Body.Close() // its error no longer matters
		found.Body, found.Length = nil, 0
	}
}

// revalidate makes the node ask S3 before it uses a stored answer.
func (q *readRequest) revalidate() { q.control = q.control.WithNoCache() }
