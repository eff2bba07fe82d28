package s3client

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/roundtrip"
)

// All responses are checked in these types, whether they come from a roundtrip.Pool or from net/http.
type (
	response = roundtrip.Response
	header   = roundtrip.Header
)

// converted converts the result of a request that net/http has sent.
func converted(res *http.Response, err error) (*response, error) {
	if err != nil {
		return nil, err
	}
	return roundtrip.ResponseOf(res), nil
}

// responseChecker turns S3's responses into results or errors. It also records in the field standing whether each
// response shows a problem with the node's credentials or with the bucket. It sends nothing, and is safe for concurrent
// use.
type responseChecker struct {
	standing *standing
	now      func() time.Time
}

// head converts the response to a HEAD into an info. The info's Size is -1 if the response does not give the object's
// size.
func (k *responseChecker) head(res *response, sent time.Time) (*object.Info, error) {
	if err := k.refusal(res); err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%w: status %d to a HEAD", object.ErrBroken, res.StatusCode)
	}
	return newInfo(res, sent), nil
}

// get converts the response to a GET into a Fetched, and leaves Body for the caller to set. If the response does not
// give the object's size, Size is -1. For a GET of the whole object, Length is then -1 too. get checks the object's
// version first, so a wrong version gives ErrGone even if the response has other faults.
func (k *responseChecker) get(res *response, f object.Fetch, sent time.Time) (*object.Fetched, error) {
	switch {
	case res.StatusCode == http.StatusNotModified && f.IfNoneMatch != "":
		return nil, notModified(res.Header, sent)
	case f.IfMatch != "" && res.StatusCode == http.StatusPreconditionFailed && showsNoOtherETag(res, f.IfMatch):
		return nil, fmt.Errorf("%w %s", errPrecondition, f.IfMatch)
	case f.IfMatch != "" && (res.StatusCode == http.StatusPreconditionFailed ||
		res.StatusCode == http.StatusRequestedRangeNotSatisfiable):
		return nil, fmt.Errorf("%w: status %d to If-Match %s", object.ErrGone, res.StatusCode, f.IfMatch)
	}
	if err := k.refusal(res); err != nil {
		return nil, err
	}
	if err := checkETag(res.Header.Get("Etag"), f.IfMatch); err != nil {
		return nil, err
	}
	if f.Range.Kind != object.Whole {
		return fetchedRange(res, f.Range, sent)
	}
	return fetched(res, f, sent)
}

// fetched checks the status and the range of the response to a GET, and returns a Fetched that says which bytes the
// body has. The caller has already checked the ETag.
func fetched(res *response, f object.Fetch, sent time.Time) (*object.Fetched, error) {
	etag := res.Header.Get("Etag")
	hasUnknownStart := f.From > 0 && res.ContentLength < 0 && res.Header.Get("Content-Range") != ""
	switch {
	case res.StatusCode == http.StatusOK && hasUnknownStart: // the body may be the range, or the whole object
	case res.StatusCode == http.StatusOK && f.To == 0,
		res.StatusCode == http.StatusOK && f.From == 0 && f.To == res.ContentLength:
		return &object.Fetched{
			Info: newInfo(res, sent), ETag: etag, Length: res.ContentLength, Size: res.ContentLength,
		}, nil
	case res.StatusCode == http.StatusOK && f.From <= maxSkipped &&
		(res.ContentLength < 0 || f.To <= res.ContentLength):
		return &object.Fetched{ETag: etag, Offset: f.From, Length: f.To - f.From, Size: res.ContentLength}, nil
	case res.StatusCode == http.StatusPartialContent && f.To != 0:
		return checkPart(res, f, etag)
	}
	return nil, fmt.Errorf("%w: status %d with %d bytes to %s",
		object.ErrBroken, res.StatusCode, res.ContentLength, describeFetch(f))
}

// checkETag returns an error if etag differs from ifMatch. An empty ifMatch matches every ETag.
func checkETag(etag, ifMatch string) error {
	switch {
	case ifMatch == "" || etag == ifMatch:
		return nil
	case etag == "":
		return fmt.Errorf("%w: no ETag to If-Match %s", object.ErrBroken, ifMatch)
	}
	return fmt.Errorf("%w: ETag %s to If-Match %s", object.ErrGone, etag, ifMatch)
}

// maxSkipped limits how many bytes the node reads and discards to reach the start of a range. Skipping is needed if an
// S3 ignores Range and sends the whole object, which RFC 9110 §14.2 allows.
const maxSkipped = 1 << 30

// checkPart checks that a 206 contains exactly the requested range.
func checkPart(res *response, f object.Fetch, etag string) (*object.Fetched, error) {
	contentRange := res.Header.Joined("Content-Range") // several values make it invalid
	from, to, size, ok := parseContentRange(contentRange)
	if !ok || from != f.From || to != f.To {
		return nil, fmt.Errorf("%w: Content-Range %q to %s", object.ErrBroken, contentRange, describeFetch(f))
	}
	if res.ContentLength >= 0 && res.ContentLength != to-from {
		return nil, fmt.Errorf("%w: Content-Length %d with Content-Range %q",
			object.ErrBroken, res.ContentLength, contentRange)
	}
	return &object.Fetched{ETag: etag, Offset: from, Length: to - from, Size: size}, nil
}

// isPartOfObject reports whether a 200 has a Content-Range for less than the whole object, as rclone answers a range.
// The body's length must be known and fit the range, because other servers copy a range that they ignore.
func isPartOfObject(res *response) bool {
	contentRange := res.Header.Get("Content-Range")
	if res.StatusCode != http.StatusOK || contentRange == "" {
		return false
	}
	from, to, size, ok := parseContentRange(contentRange)
	return ok && to-from != size && res.ContentLength == to-from
}

// parseContentRange parses "bytes first-last/size" (RFC 9110 §14.4) into a half-open interval. A
// size of "*" is -1.
func parseContentRange(s string) (from, to, size int64, ok bool) {
	spec, found := strings.CutPrefix(s, "bytes ")
	span, whole, _ := strings.Cut(spec, "/")
	first, last, _ := strings.Cut(span, "-")
	from, okFirst := parseDigits(first)
	to, okLast := parseDigits(last)
	size, okSize := parseDigits(whole)
	if whole == "*" {
		size = -1
	}
	isSpan := found && okFirst && okLast && from <= to
	endsWithinSize := okSize && to < size
	ok = isSpan && (size == -1 || endsWithinSize)
	return from, to + 1, size, ok
}

// parseDigits parses 1*DIGIT. Unlike strconv.ParseInt it accepts no sign.
func parseDigits(s string) (int64, bool) {
	n, err := strconv.ParseUint(s, 10, 63)
	return int64(n), err == nil
}

func describeFetch(f object.Fetch) string {
	if f.To == 0 {
		return "a whole GET"
	}
	return fmt.Sprintf("bytes %d to %d", f.From, f.To)
}
