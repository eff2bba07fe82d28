package s3client

import (
	"context"
	"errors"
	"time"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/object"
)

// ErrSilent is the cause with which a request is cancelled when the origin sends nothing for too long.
var ErrSilent = errors.New("origin was silent for too long")

// exchange tracks one request and its response, until the end of the body.
type exchange struct {
	call    Call
	caller  context.Context
	request lazyctx.Context // is canceled with the caller's context, or when S3 is silent for too long
	silence silence
	// ignore detaches the request from the replica's circuit breaker. After the call, the request is no longer canceled
	// when the breaker opens.
	ignore func() bool
	client *Client
	kind   kind
	name   string // the object's name as clients see it; "" if there is no object
	start  time.Time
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
	name, _ = c.view.ShownAs(name)
	x := &exchange{client: c, kind: k, name: name, start: c.now(), caller: ctx, call: call}
	x.request.Init(ctx)
	giveUp := func() { x.cancel(ErrSilent) }
	x.silence.limit, x.ignore = call.silenceLimit(c.timeout, giveUp)
	x.silence.start(&call, c.longTimeout, giveUp)
	return &x.request, x
}

// cancel ends the request. cause is nil unless the request has failed.
func (x *exchange) cancel(cause error) { x.request.Cancel(cause) }

// silenced reports whether the request was canceled because the origin sent nothing for too long.
func (x *exchange) silenced() bool { return errors.Is(context.Cause(&x.request), ErrSilent) }

// unanswered ends an exchange that got no response, and returns the error for the caller.
func (x *exchange) unanswered(err error) error {
	switch {
	case x.caller.Err() != nil:
		err = x.caller.Err()
	case errors.Is(err, ErrCredentials): // no credentials were found
		err = x.client.standing.refuse(x.client.standing.advisor.noCredentials(err), "")
	case !has[*object.OriginError](err): // the OriginError of a Dialect stays as it is
		err = sendError(err, x.silenced())
	}
	x.answered(err)
	x.cancel(nil)
	return err
}

// answered records the request in the metrics and reports it to Options.Used. Call it once the response header has been
// checked. The response body may still be unread.
func (x *exchange) answered(err error) {
	x.silence.leaveQueue()
	x.silence.disarm()
	x.ignore()
	if refused, ok := errors.AsType[*object.OriginError](err); ok && refused.Unsent {
		return
	}
	x.client.count.request(x.kind, err, x.client.now().Sub(x.start))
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
