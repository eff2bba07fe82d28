package gateway

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Answer is what an engine writes to the client: the status, the header block and, through
// Send, the body. The other fields are for the access log and the metrics.
type Answer struct {
	Status int
	// Header is the header block without the connection's own fields (Connection, and Date where
	// it is absent). It includes Content-Length wherever there is a body or, for a HEAD, would be
	// one. Names may repeat. The Front builds an object's header with appendHeader instead.
	Header []object.Field

	core      *Core
	accessLog AccessLog // nil for none
	filter    *AccessFilter
	bucket    *bucketMeter
	name      string // of the bucket; "" for none. Many may share a bucketMeter
	started   time.Time
	// answered is when the node returned its answer, first bytes included; zero if the node was
	// not called.
	answered time.Time

	body   io.ReadCloser // nil for HEAD, 304 and errors
	text   string        // the body of errors and probes
	length int64         // bytes that Send will write
	// sentEarly is how many bytes of the body were sent before Send; see earlyAnswer.
	sentEarly int64

	method, requestID, resource, rangeHeader, remote, agent string
	key                                                     object.Key

	charges     charges
	audited     *audited
	slowAfter   time.Duration // 0: slow requests are not logged
	shed        bool          // the limit on requests under way is exceeded
	kept        bool          // the body of the request was read to its end, so the connection may be used again
	probe       bool          // a load balancer's request for /health or /ready
	overrides   []object.Field
	cors        []object.Field // CORS fields for pages of other origins
	corsOfS3    bool           // S3's rules allow the page to send this write
	checksums   bool           // the client asked for them
	signed      bool           // the request has an AWS signature, checked or not
	private     bool           // the answer is for this client only, which shared caches cannot tell from the request
	found       *object.Answer // the node's answer; nil if there is none
	page        *object.Answer // the error document that replaces the XML of an error; nil for none
	verdict     verdict        // for answers with an object; else zero
	document    bool           // the answer is a document from S3, such as a list
	readFailed  bool           // the node or S3 refused the read of an object
	cached      bool           // the node has set the fields below
	source      object.Source
	ownerSource object.Source
	owner       string // the node that gave the bytes, if it is another one
	outcome     object.Outcome
	failure     string        // the S3 code of an error answer, or the reason why a body broke off
	timing      *timing       // nil if nobody needs it
	context     answerContext // ends after the body was sent
	question    question      // for reads
	asked       auth.Request  // the last request that a guard authorised or refused
}

// drop closes a body that will not be sent.
func (a *Answer) drop() {
	if a.body != nil {
		_ = a.body.Close() // its error no longer matters
		a.body = nil
	}
	a.length, a.page = 0, nil
}

// refuse turns an error into an answer, and logs failures of the node and of the origin.
func (a *Answer) refuse(ctx context.Context, err error) {
	p := s3api.ErrorOf(ctx, err)
	a.failure = p.Code
	if errors.Is(err, object.ErrBusy) { // the memory limit or a queue is full
		a.core.slow.endSlowest(atS3Of(nil))
	}
	if p.Status >= 500 && p.Status != http.StatusNotImplemented {
		message := "read failed"
		if isWrite(a.method) {
			message = "write failed"
		}
		a.core.log.LogAttrs(ctx, levelOf(p), message, attrsOf(a, err)...)
	}
	a.Status = p.Status
	if p.Status == s3api.StatusClientGone {
		a.drop()
		return
	}
	a.text = p.Document(a.resource, a.requestID)
	a.Header = a.errorFields(p, err)
	a.trimForHead()
	a.usePage(p.Code)
}

// plain answers a probe with one word, or with an object that has it as its status. It gives no reasons.
func (a *Answer) plain(ok, asJSON bool) {
	a.Status, a.text = http.StatusOK, "ok"
	if !ok {
		a.Status, a.text = http.StatusServiceUnavailable, "unavailable"
	}
	contentType := "text/plain; charset=utf-8"
	if asJSON {
		contentType, a.text = "application/json", `{"status":"`+a.text+`"}`
	}
	a.Header = a.plainFields(contentType)
	a.trimForHead()
}

func (a *Answer) trimForHead() {
	if a.method == http.MethodHead {
		a.text = ""
	}
	a.length = int64(len(a.text))
}

// reusable reports whether no other goroutine can still use the answer or its context. The node
// may keep pointers to them unless the object came from memory, or the node has used the memory lent to it.
func (a *Answer) reusable() bool {
	plainHit := a.found != nil && a.outcome == object.Hit && (a.source == object.SourceHot || a.found == &a.question.given)
	return !a.context.waitedFor() && a.page == nil && (a.answered.IsZero() || plainHit)
}

// ended returns the time at which the answer was complete. Without a body, that is when the node had answered.
func (a *Answer) ended() time.Time {
	if a.body == nil && a.text == "" && !a.answered.IsZero() {
		return a.answered
	}
	return a.core.now()
}

// since is the time at which the answer was made.
func (a *Answer) since() time.Time {
	if a.answered.IsZero() {
		return a.started
	}
	return a.answered
}
