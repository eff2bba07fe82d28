package gateway

import (
	"context"
	"io"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// Answer is what an engine of another package writes to the client: the status, the header and, through Send, the body.
type Answer struct {
	Status int
	// Header is the header block without the connection's own fields (Connection, and Date where it is absent). It
	// includes Content-Length wherever there is a body or, for a HEAD, would be one. Names may repeat.
	Header []object.Field

	exchange serve.Exchange
}

// Serve answers one request. The engine must call Answer.Send on the result exactly once. ctx must end when the client
// has left.
func (c *Core) Serve(ctx context.Context, r *Request) *Answer {
	a := new(Answer)
	x := &a.exchange
	x.Request = *r
	c.inner.Serve(ctx, x)
	a.Status, a.Header = x.Status, x.HeaderFields()
	return a
}

// Send writes the body to w, closes it, and writes the access log's line and the metrics. It writes exactly as many
// bytes as Content-Length promised, or returns an error. After an error the engine must abort the connection; otherwise
// a truncated answer could look complete.
func (a *Answer) Send(ctx context.Context, w io.Writer) error {
	a.exchange.Status = a.Status
	return a.exchange.Send(ctx, w)
}
