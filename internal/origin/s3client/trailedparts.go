package s3client

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// What the responses of a store over plain HTTP have shown about the trailers of parts.
const (
	trailersUntested int32 = iota
	trailersDecoded        // a part's ETag was the MD5 of its content
	trailersEchoed         // the store has returned a part's checksum, so the node need not compute MD5s
	trailersMisread        // the store gets plain parts
)

// probeContent is the content of a probe. None of its checksums is zero.
const probeContent = "probe"

// errPartAgain makes SDKs send a part again. A part changes no object, so it counts as unsent.
var errPartAgain = fmt.Errorf("%w: %w",
	&s3api.Error{
		Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable", RetryAfter: s3api.RetrySeconds,
		Message: "The origin may not support trailing checksums (see s3.upload_trailers). Please send the part again.",
	},
	&object.OriginError{Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable", Unsent: true})

// writePart sends a part with its trailer, unless the store misreads trailers. The node finds that out before it reads
// the client's body, because a client that had to repeat the part might reach another untested node each time.
func (p trailerPolicy) writePart(w object.Write, send sendFunc) (*object.Written, error) {
	if p.support.Load() == trailersUntested && misreadsProbes(w, send) {
		p.support.CompareAndSwap(trailersUntested, trailersMisread)
	}
	part := &trialPart{support: p.support, before: p.support.Load(), w: &w}
	if part.before == trailersMisread {
		return part.conclude(send(withoutTrailer(w)))
	}
	w.Body = part.watch(w.Body)
	return part.conclude(send(&w))
}

// misreadsProbes reports whether the store refuses or keeps the framing of a tiny part that is sent in place of w. It
// must do so twice, so that a stray response does not turn the checksums off.
//
// A probe's checksum is wrong, so a store that verifies trailers keeps nothing. At other stores, w replaces the probe.
func misreadsProbes(w object.Write, send sendFunc) bool {
	sum := object.NewSum(strings.ToLower(w.Trailer))
	sum.Write([]byte(probeContent))
	right := base64.StdEncoding.EncodeToString(sum.Sum(nil)) // a store may return it without verifying the trailer
	zero := base64.StdEncoding.EncodeToString(make([]byte, sum.Size()))
	w.Length, w.TrailerValue = int64(len(probeContent)), func() string { return zero }
	w.Header = slices.DeleteFunc(slices.Clone(w.Header), func(f object.Field) bool {
		return strings.EqualFold(f.Name, "Content-Md5")
	})
	for range 2 {
		probe, part := w, &trialPart{w: &w}
		probe.Body = part.watch(strings.NewReader(probeContent))
		written, err := send(&probe)
		refused, isRefused := errors.AsType[*object.OriginError](err)
		refusesFraming := isRefused && mayConcernFraming(refused)
		keepsFraming := err == nil && part.shownBy(written.Header) == trailersMisread &&
			fieldValue(written.Header, w.Trailer) != right
		if !refusesFraming && !keepsFraming {
			return false
		}
	}
	return true
}

// trialPart is a part with a trailing checksum on its way to a store that may not support trailers.
//
// The node cannot simply remove the trailer, because the upload may have announced checksums, also through another
// node. MinIO and versitygw then refuse a part without one, and Garage crashes. So the store gets the trailer, and the
// client gets the ETag, which it needs to complete the upload, only if the response shows that the store has decoded
// the body.
type trialPart struct {
	support *atomic.Int32 // of the store
	before  int32         // the value of support when the part began
	w       *object.Write

	body     io.Reader
	md5      hash.Hash   // nil unless the ETag may be needed as evidence
	hasEnded atomic.Bool // a store can respond while the body is still being read
}

// watch returns the body to send in place of the given one.
func (p *trialPart) watch(body io.Reader) io.Reader {
	p.body = body
	if p.before != trailersEchoed {
		p.md5 = md5.New()
		p.body = io.TeeReader(body, p.md5)
	}
	return p
}

func (p *trialPart) Read(b []byte) (int, error) {
	n, err := p.body.Read(b)
	if err == io.EOF { // an error that wraps io.EOF is a failure, not the end
		p.hasEnded.Store(true)
	}
	return n, err
}

// conclude records what the store's response shows, and returns the result for the client.
func (p *trialPart) conclude(written *object.Written, err error) (*object.Written, error) {
	if err != nil {
		return nil, p.concludeFailure(err)
	}
	if p.before == trailersMisread {
		return written, nil
	}
	shown := p.shownBy(written.Header)
	p.support.Store(shown)
	if shown == trailersEchoed || shown == trailersDecoded {
		return written, nil
	}
	return nil, errPartAgain
}

// shownBy returns what the header of a successful response shows about the store.
func (p *trialPart) shownBy(header []object.Field) int32 {
	switch {
	case !p.hasEnded.Load():
		return trailersMisread
	case fieldValue(header, p.w.Trailer) == p.w.TrailerValue():
		return trailersEchoed
	case p.md5 == nil:
		return trailersUntested
	case strings.EqualFold(fieldValue(header, "Etag"), hex.EncodeToString(p.md5.Sum(nil))):
		return trailersDecoded
	}
	return trailersMisread
}

// fieldValue returns a field's value without quotes, or "".
func fieldValue(header []object.Field, name string) string {
	for _, f := range header {
		if strings.EqualFold(f.Name, name) {
			return strings.Trim(f.Value, `"`)
		}
	}
	return ""
}

func (p *trialPart) concludeFailure(err error) error {
	refused, ok := errors.AsType[*object.OriginError](err)
	if !ok {
		return err
	}
	switch {
	case p.before == trailersUntested && mayConcernFraming(refused):
		// The probe has not shown this, so one of the two responses was a stray one.
		return fmt.Errorf("%w (%s)", errPartAgain, symptomOf(refused))
	case p.before == trailersMisread && (refused.Status == http.StatusBadRequest || mayConcernFraming(refused)):
		// Plain parts fail too, so the trailer may not have been the cause.
		p.support.CompareAndSwap(trailersMisread, trailersUntested)
	}
	return err
}

// mayConcernFraming reports whether an error is one with which stores refuse the aws-chunked encoding.
func mayConcernFraming(e *object.OriginError) bool {
	return e.Status == http.StatusNotImplemented || e.Code == "XAmzContentSHA256Mismatch" ||
		strings.Contains(strings.ToLower(e.Message), "x-amz-content-sha256")
}
