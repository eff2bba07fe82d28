package s3client

import (
	"context"
	"errors"
	"time"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/object"
	"rookery/internal/origin/roundtrip"
)

// ErrSilent is the cause with which a request ends when the origin sends nothing for too long.
var ErrSilent = roundtrip.ErrSilent

// exchange tracks one request and its response, until the end of the body.
type exchange struct {
	call   Call
	caller context.Context
	// limited ends with the caller's context, or when the timer or the breaker gives up on S3. A read on an open
	// connection of the pool does not use it.
	limited lazyctx.Context
	silence silence
	opening context.Context // ends when the replica's breaker opens; nil without Call.Failover
	// ignoreBreaker keeps the breaker from canceling limited. It is set by StartTimer, and may be nil.
	ignoreBreaker func() bool
	client        *Client
	kind          kind
	name          string // the object's name as clients see it; "" if there is no object
	start         time.Time
	// reply describes a read or a query for Options.Explain; nil for other requests.
	reply       *object.Reply
	cause       object.Cause // why the request was sent; set by answered, or earlier by a check
	unexplained int64        // body bytes received before cause was set; reported by answered
	isAnswered  bool
	clientName  string // the value for Usage.Client; set by answered
	isOfClient  bool
	// bringsObject says that a client has signed this request, and that the response delivers the object. The node then
	// needs no request of its own for the object.
	bringsObject bool
}

// begin starts an exchange. name is the S3 key that the request concerns, or "". The request must be sent with the
// returned context.
func (c *Client) begin(ctx context.Context, k kind, name string, call Call) (context.Context, *exchange) {
	x := new(exchange)
	x.init(ctx, c, k, name, call)
	return x.StartTimer(), x
}

func (x *exchange) init(ctx context.Context, c *Client, k kind, name string, call Call) {
	x.name, _ = c.view.ShownAs(name)
	x.client, x.kind, x.start, x.caller, x.call = c, k, c.now(), ctx, call
	x.limited.Init(ctx)
	x.silence.init(&call, c.timeout, c.longTimeout)
	if call.Failover != nil {
		x.opening = call.Failover.Opening()
	}
}

// StartTimer returns a context that ends when S3 has been silent for too long, or when the breaker opens. It is needed
// for each wait that a connection's deadline cannot limit. Only the first call starts the timer.
func (x *exchange) StartTimer() context.Context {
	if x.silence.timer != nil {
		return &x.limited
	}
	giveUp := func() { x.cancel(ErrSilent) }
	x.silence.startTimer(giveUp)
	if x.opening != nil {
		x.ignoreBreaker = context.AfterFunc(x.opening, giveUp)
	}
	return &x.limited
}

// Deadline implements roundtrip.Request.
func (x *exchange) Deadline(since, now time.Time) time.Time { return x.silence.deadline(since, now) }

// Opening implements roundtrip.Request.
func (x *exchange) Opening() context.Context { return x.opening }

// cancel ends the request. cause is nil unless the request has failed.
func (x *exchange) cancel(cause error) { x.limited.Cancel(cause) }

// silenced reports whether the request has failed with err because the origin sent nothing for too long.
func (x *exchange) silenced(err error) bool {
	return errors.Is(err, ErrSilent) || errors.Is(context.Cause(&x.limited), ErrSilent)
}

// unanswered ends an exchange that got no response, and returns the error for the caller.
func (x *exchange) unanswered(err error) error {
	switch {
	case x.caller.Err() != nil:
		err = x.caller.Err()
	case errors.Is(err, ErrCredentials): // no credentials were found
		err = x.client.standing.refuse(x.client.standing.advisor.noCredentials(err), "")
	case !has[*object.OriginError](err): // the OriginError of a Dialect stays as it is
		err = sendError(err, x.silenced(err))
	}
	x.answered(err)
	x.cancel(nil)
	return err
}

// answered records the request in the metrics and reports it to Options.Used. Call it once the response header has been
// checked. The response body may still be unread.
func (x *exchange) answered(err error) {
	x.silence.beginBody()
	if x.ignoreBreaker != nil {
		x.ignoreBreaker()
	}
	if refused, ok := errors.AsType[*object.OriginError](err); ok && refused.Unsent {
		return
	}
	now := x.client.now()
	x.client.count.request(x.kind, err, now.Sub(x.start))
	x.client.standing.contact.note(err, now)
	x.countAccess(err)
	x.client.standing.noteOutage(err)
	name := x.name
	// The name comes from a client whose request has failed, so the name is untrusted. Do not record it.
	if x.kind == permissionKind && err != nil {
		name = ""
	}
	u := usageOf(x.kind, err)
	x.explain(&u, err)
	x.client.used(x.client.view.Name, name, u)
	if x.isAnswered = true; x.unexplained > 0 {
		x.client.used(x.client.view.Name, name, x.bytesUsage(x.unexplained))
	}
}

// receive counts n received bytes of the response body in the metrics and in the usage.
func (x *exchange) receive(n int) {
	x.client.count.bytes.Add(n)
	if !x.isAnswered { // an XML document is read before answered runs, so leave its bytes for answered to report
		x.unexplained += int64(n)
		return
	}
	x.client.used(x.client.view.Name, x.name, x.bytesUsage(int64(n)))
}

// reserveRoom waits for memory for a document that S3 has begun to send. It suspends the timeout for S3, so that the
// wait for memory cannot make the request time out.
func (x *exchange) reserveRoom() error {
	x.silence.disarm()
	if x.call.ReserveRoom == nil {
		return nil
	}
	return x.call.ReserveRoom()
}
