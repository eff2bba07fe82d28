package serve

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Caller is a client for which a handler makes inner requests. Each passes the rest of the bucket's chain and its
// observers, as if the client had sent it. It is safe for concurrent use until the handler returns.
type Caller struct {
	Who *auth.Identity

	outer           *facts  // of the client's own request
	limits          *Limits // of that request too
	header          Header
	next            Handler
	reads, onlyAsks *Bucket // the bucket with the caller's guard; the second one opens no object
}

// Caller verifies the client's credentials, and counts the request against the limits of its identity. It authorises
// nothing. next is the rest of the chain.
func (x *Exchange) Caller(ctx context.Context, next Handler) (*Caller, error) {
	x.Op = s3api.Operation{Kind: s3api.HeadBucket, Right: s3api.Right{Action: auth.Buckets}}
	who, err := x.access.Identify(ctx)
	if err == nil {
		err = x.limits.countIdentity(who)
	}
	if err != nil {
		return nil, err
	}
	x.unchecked.sharesContext = true
	header := innerHeader{x.Request.Header}
	credentials := x.Request.ForGuard(x.Bucket, x.Op.Right)
	reads := *x.Bucket
	reads.Guard = reads.Guard.OnBehalfOf(&credentials)
	onlyAsks, state := reads, *reads.routeState
	onlyAsks.routeState, state.reader = &state, HandlerFunc(func(_ context.Context, x *Exchange) error {
		x.Respond(http.StatusNoContent, "")
		return nil
	})
	return &Caller{
		Who: who, outer: &x.facts, limits: &x.limits, header: header, next: next, reads: &reads, onlyAsks: &onlyAsks,
	}, nil
}

// Count counts further requests against all rate limits of the caller. Inner requests are not counted otherwise.
func (c *Caller) Count(requests int) error { return c.limits.countFurther(requests) }

// Path returns the escaped path at which the caller reaches an object.
func (c *Caller) Path(name string) string {
	path := strings.TrimSuffix(c.outer.target.Path, "/") + "/" + name
	return strings.ReplaceAll(s3api.Escape(path), "%2F", "/")
}

// Inner is a read in the caller's bucket.
type Inner struct {
	Method string // GET or HEAD
	Name   string // "" for the bucket
	Query  string // raw
	// OnlyAsk ends the read of an object with a 204 as soon as it is authorised. Nothing is looked up.
	OnlyAsk bool
	// Body gets the body of the response.
	Body io.Writer
}

// Reply is the response to an inner request.
type Reply struct {
	Status int
	Header []object.Field // as the client would get it
	// Name is the object's name after the handlers, which may have changed it.
	Name string
	// IsVariant says that the response describes a variant. IsWithheld says that the caller gets no other response.
	IsVariant, IsWithheld bool
}

// Do makes an inner request. The error is the *s3api.Error that the client would get.
func (c *Caller) Do(ctx context.Context, in Inner) (*Reply, error) {
	x := c.exchange(ctx, &in)
	err := c.serve(x, in.Name)
	if err == nil {
		err = x.hookResponse()
	}
	if err != nil {
		x.drop()
		x.refuse(ctx, err)
		_ = x.Send(ctx, io.Discard) // for the observers
		return nil, s3api.ErrorOf(ctx, err)
	}
	if !x.formatter.ofObject() {
		x.Header = x.formatter.completeHeader(x.Header)
	}
	reply := &Reply{
		Status: x.Status, Header: x.HeaderFields(), Name: x.Op.Name,
		IsVariant: x.Variant.Description != "", IsWithheld: in.OnlyAsk && x.access.IsWithheld(),
	}
	if in.Body == nil {
		in.Body = io.Discard
	}
	if err := x.Send(ctx, in.Body); err != nil {
		return nil, s3api.ErrorOf(ctx, err)
	}
	return reply, nil
}

// exchange returns the exchange for an inner request. It is under way until Send.
func (c *Caller) exchange(ctx context.Context, in *Inner) *Exchange {
	o := c.outer
	x := &Exchange{Request: *o.request, Bucket: c.reads, CORS: noCORSHooks{}, IsInner: true}
	x.connectWithin(o)
	x.limits.isInner = true
	if in.OnlyAsk {
		x.Bucket = c.onlyAsks
	}
	r := &x.Request
	r.Method, r.Target, r.Header, r.Body, r.BodyBytes, r.Watch = in.Method, c.Path(in.Name), c.header, nil, 0, nil
	r.HeaderBytes, r.CanStream, r.SendsSpans = 0, false, false
	if in.Query != "" {
		r.Target += "?" + in.Query
	}
	x.Event = Event{
		Started: o.core.Now(), Method: in.Method, Bucket: o.event.Bucket,
		RequestID: o.event.RequestID, Remote: o.event.Remote, UserAgent: o.event.UserAgent,
	}
	x.context.client, x.context.now, x.context.event = ctx, o.core.options.Now, &x.Event
	o.core.inFlight.Add(1)
	return x
}

func (c *Caller) serve(x *Exchange, name string) (err error) {
	if x.Target, err = x.facts.policy.parse(&x.Request, &x.Event); err != nil {
		return err
	}
	x.facts.parseOperation(name)
	return c.next.Serve(&x.context, x)
}

// innerHeader hides the fields that concern only the outer request's body and response.
type innerHeader struct{ outer Header }

func (h innerHeader) Values(name string) []string {
	switch name {
	case "Accept", "Accept-Encoding", "Content-Length", "Content-Type", "Range",
		"If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since", "If-Range":
		return nil
	}
	return h.outer.Values(name)
}

// Message is a message of a WebSocket.
type Message struct {
	Header Header
	Body   []byte
	// Reply sends the result to the client, if the POST has succeeded. Until it returns, the POST is under way and
	// holds the bytes of Limits.Keep.
	Reply func() error
	// End aborts a Reply whose client has stalled. It must not block.
	End func()
}

// Post serves the message as a POST to the target of x, which is the socket's handshake. The POST gets the present
// policy and all its limits. Its response's body is discarded, so the handler must pass its result on through ctx. The
// error is an *s3api.Error, or that of Reply.
func (m *Message) Post(ctx context.Context, x *Exchange) error {
	r, core := &x.Request, x.facts.core
	post := &Exchange{Request: Request{
		Method: http.MethodPost, Target: r.Target, Host: r.Host, Header: m.Header, Remote: r.Remote, Secure: r.Secure,
		Body: bytes.NewReader(m.Body), BodyBytes: int64(len(m.Body)), Handshake: r.Handshake,
	}}
	core.Serve(ctx, post)
	defer func() { _ = post.Send(ctx, io.Discard) }() // for the observers
	if status := post.Status; status >= http.StatusMultipleChoices {
		return &s3api.Error{Status: status, Code: post.Event.Failure, Message: http.StatusText(status)}
	}
	if post.Bucket != nil {
		if err := post.access.checkOrigin(); err != nil { // a reload may have changed the rules since the handshake
			return err
		}
	}
	client := &SlowReader{limits: &post.limits, end: m.End}
	core.slow.Enter(client)
	defer core.slow.Leave(client)
	return m.Reply()
}

// Post is Message.Post for a message without a reply. It is safe for concurrent use.
func (x *Exchange) Post(ctx context.Context, header Header, body []byte) error {
	m := Message{Header: header, Body: body, Reply: func() error { return nil }, End: func() {}}
	return m.Post(ctx, x)
}
