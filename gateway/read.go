package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// answerObject gets the object of an authorised request from the node, and answers with it.
func (c *Core) answerObject(ctx context.Context, r *Request, b *route, who *auth.Identity, w *wanted, a *Answer) error {
	q := &a.question
	if w.isPage && who.Anonymous() {
		w.Overrides = nil // they belong to the page's query
	}
	if err := q.parse(r, b, who, &w.Operation); err != nil {
		return err
	}
	if w.isChanged {
		q.revalidate()
	}
	a.key, a.rangeHeader, a.signed = q.key, q.rangeHeader, auth.SignedForAWS(r.Target, r.Header)
	q.requestID, q.reader = a.requestID, w.policy.reader
	read := c.read
	if q.key.Part != 0 {
		read = c.readPart
	}
	found, v, err := read(ctx, q)
	if q.failsAgainstCache(found, v, err) && q.hasChanged(ctx, found) {
		found, v, err = read(ctx, q)
	}
	a.setAnswered(found)
	if err == nil && b.S3Access != nil {
		err = w.mayDecrypt(found)
	}
	if err != nil {
		a.readFailed = true
		return err
	}
	a.overrides, a.checksums = q.overrides, q.checksums
	a.found, a.cached = found, true
	a.source, a.ownerSource, a.owner, a.outcome = found.Source, found.OwnerSource, found.Owner, found.Outcome
	switch v.status {
	case http.StatusPreconditionFailed:
		return s3api.ErrPreconditionFailed
	case http.StatusRequestedRangeNotSatisfiable:
		return s3api.Unsatisfiable(a.rangeHeader, found.Info.Size)
	}
	a.Status, a.verdict = v.status, v
	if found.Body != nil {
		a.body, a.length = found.Body, found.Length
	}
	return nil
}

// question is a parsed read of an object: its key, range and conditions.
type question struct {
	key         object.Key
	headOnly    bool
	rng         object.Range
	rangeHeader string // as received, for the log
	conditions  s3api.Conditions
	wish        *object.Wish   // nil if the bucket ignores Cache-Control of requests
	overrides   []object.Field // header fields of the answer
	checksums   bool           // the client asked for checksums
	requestID   string
	reader      Reader

	first object.Ask    // the first request to the node
	given object.Answer // memory that the node may use for its answer
	sent  bool          // first is in use
}

// parse fills q from a request for an object.
func (q *question) parse(r *Request, bucket *route, who *auth.Identity, o *s3api.Operation) error {
	if o.Overrides != nil && who.Anonymous() {
		return s3api.ErrAnonymousOverride
	}
	q.key = object.Key{Bucket: bucket.Bucket, Name: o.Name, Version: o.Version, Part: o.Part}
	q.headOnly, q.overrides, q.checksums = r.Method == "HEAD", o.Overrides, strings.EqualFold(r.first("X-Amz-Checksum-Mode"), "ENABLED")
	if bucket.ClientCacheControl {
		q.wish = wishOf(r)
	}
	q.rangeHeader = r.list("Range")
	q.rng = object.ParseRange(q.rangeHeader)
	if q.key.Part != 0 && q.rangeHeader != "" {
		return s3api.ErrRangeOfPart
	}
	q.conditions = s3api.Conditions{
		IfMatch: r.list("If-Match"), IfNoneMatch: r.list("If-None-Match"),
		IfModifiedSince: r.list("If-Modified-Since"), IfUnmodifiedSince: r.list("If-Unmodified-Since"),
	}
	if q.rng.Kind != object.Whole {
		q.conditions.IfRange = r.list("If-Range")
	}
	return nil
}

func (q *question) ask(headOnly bool, rng object.Range) *object.Ask {
	ask := &q.first
	if q.sent { // the node may still use it
		ask = new(object.Ask)
	} else {
		q.sent, ask.Lent = true, &q.given
	}
	ask.Key, ask.HeadOnly, ask.Range, ask.Wish, ask.RequestID = q.key, headOnly, rng, q.wish, q.requestID
	ask.AcceptsPartial, ask.Purpose = !q.sendsChecksums(headOnly, rng), q.purpose()
	return ask
}

func (q *question) purpose() object.Purpose {
	switch {
	case q.key.Part != 0: // readPart compares the versions itself
		return object.ToRead
	case q.headOnly:
		return object.ToOpen
	case q.conditions.IfRange != "" || q.conditions.IfMatch != "" && q.conditions.IfMatch != "*":
		return object.ToReadPinned
	}
	return object.ToRead
}

// sendsChecksums reports whether the client gets the checksums from the info of an ask. Only a 200 has them.
func (q *question) sendsChecksums(headOnly bool, rng object.Range) bool {
	if headOnly {
		return q.checksums && q.headOnly
	}
	return q.checksums && rng.Kind == object.Whole
}

// verdict is the outcome of a question for one version of an object: a status, and for a 200 or 206 the
// bytes [from, to).
type verdict struct {
	status   int
	rng      object.Range
	from, to int64
}

func (v *verdict) hasBody() bool {
	return v.status == http.StatusOK || v.status == http.StatusPartialContent
}

// evaluate applies the conditions, then If-Range, then the range to an info (RFC 9110 §13.2.2).
func (q *question) evaluate(info *object.Info) verdict {
	if status := q.conditions.Precondition(info); status != http.StatusOK {
		return verdict{status: status}
	}
	v := verdict{status: http.StatusOK}
	if q.rng.Kind != object.Whole && q.conditions.RangeHolds(info) {
		v.status, v.rng = http.StatusPartialContent, q.rng
	}
	from, to, err := v.rng.Resolve(info.Size)
	if err != nil {
		return verdict{status: http.StatusRequestedRangeNotSatisfiable}
	}
	if from == to { // a suffix range of an empty object
		v.status, v.rng = http.StatusOK, object.Range{}
	}
	v.from, v.to = from, to
	return v
}

// maxOpens limits how often a read starts over because the object changed between its info and its
// bytes.
const maxOpens = 3

// read answers a question. Without conditions that takes one Open. With conditions it first gets the
// info alone, so that a 304 or 412 transfers no body. A range that only pins its version is opened at once,
// so that a cold one costs a single request to S3. The verdict always belongs to the info that is
// returned with it, and if the verdict has no body, neither has the answer.
func (c *Core) read(ctx context.Context, q *question) (*object.Answer, verdict, error) {
	look := q.headOnly || q.conditions.Present() && (q.rng.Kind == object.Whole || !q.conditions.OnlyPins())
	for opens := 1; ; opens++ {
		rng := q.rng
		if look {
			head, err := q.reader.Open(ctx, q.ask(true, object.Range{}))
			if err != nil {
				return nil, verdict{}, err
			}
			drop(head)
			v := q.evaluate(&head.Info)
			if q.headOnly || !v.hasBody() {
				return head, v, nil
			}
			rng = v.rng
		}
		last := opens == maxOpens
		if last {
			rng = object.Range{} // the whole body is a valid answer to any range (RFC 9110 §14.2)
		}
		found, err := q.reader.Open(ctx, q.ask(false, rng))
		switch {
		case err == nil:
		case errors.Is(err, object.ErrUnsatisfiableRange) && !last:
			look = true // to get the size for the 416
			continue
		default:
			return nil, verdict{}, err
		}
		v, fits := q.fit(found)
		if fits {
			return found, v, nil
		}
		drop(found)
		if last {
			return nil, verdict{}, fmt.Errorf("body at %d does not fit %q of %d bytes: %w", found.Offset, q.rangeHeader, found.Info.Size, object.ErrBroken)
		}
		look = true
	}
}

// fit evaluates the question for the info that came with a body, which may be of another version than
// the first info. It reports whether the body is what the verdict needs, and closes a body that is not
// needed.
func (q *question) fit(found *object.Answer) (verdict, bool) {
	v := q.evaluate(&found.Info)
	switch {
	case !v.hasBody():
		drop(found)
		return v, true
	case found.Offset == v.from && found.Length == v.to-v.from:
		return v, true
	case found.Offset == 0 && found.Length == found.Info.Size:
		return verdict{status: http.StatusOK, to: found.Info.Size}, true
	}
	return v, false
}

// drop closes the body of an answer that is sent without one.
func drop(found *object.Answer) {
	if found.Body != nil {
		_ = found.Body.Close() // its error no longer matters
		found.Body, found.Length = nil, 0
	}
}
