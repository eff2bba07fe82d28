package serve

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Sender sends the messages of a stream.
type Sender interface {
	// Send sends a piece of the body, or a text message of a WebSocket, at once. It returns ErrTooSlow if the client
	// has stalled. Calls must not overlap, except on a Socket. It does not keep message.
	Send(message []byte) error
}

// Socket is a WebSocket (RFC 6455) without compression. Its handler must call either Receive, in a loop, or
// RefuseMessages; otherwise pings get no answer.
type Socket interface {
	Sender
	// Protocol returns the subprotocol; "" if the client has offered none of Stream.Protocols.
	Protocol() string
	// Receive returns the next message. It fails for a longer one than maxBytes, and when the socket is closed.
	Receive(maxBytes int64) ([]byte, error)
	// RefuseMessages closes the socket if the client sends a message.
	RefuseMessages()
	// Close sends a status code and closes the socket. It waits for the client for at most a second.
	Close(code int, reason string)
}

// Stream is a response without a length or a time limit. It does not count as a request under way, so its handler must
// limit how many there are. It has one of Body and Socket. Their context ends when the client has left or the node
// stops. They may use the Exchange until they return.
type Stream struct {
	Body   func(ctx context.Context, to Sender) error
	Socket func(ctx context.Context, s Socket) error
	// Protocols are the subprotocols that Socket speaks, the preferred one first.
	Protocols []string
	// Close is called exactly once, even if the stream never begins. It may be nil.
	Close func()
}

// errCannotStream is for a request that a reload has turned into one for a stream, after its server was chosen.
var errCannotStream = &s3api.Error{
	Status: 503, Code: "ServiceUnavailable", RetryAfter: s3api.RetrySeconds,
	Message: "This connection cannot carry a stream. Please try again.",
}

// RespondStream replaces the response by a stream. The request must have one of Route.StreamParameters, and its body
// must have been read. A Socket is refused unless the page's origin may read the bucket, so x.CORS.AddFields must have
// been called.
func (x *Exchange) RespondStream(s *Stream, header ...object.Field) error {
	x.Respond(http.StatusOK, "", slices.Concat(header, unbuffered)...)
	x.stream = s // so that drop closes it
	switch {
	case !x.Request.CanStream:
		return errCannotStream
	case s.Socket != nil:
		x.Status = http.StatusSwitchingProtocols
		return x.access.checkOrigin()
	}
	return nil
}

// unbuffered keeps caches and nginx from holding a stream back.
var unbuffered = []object.Field{{Name: "Cache-Control", Value: "no-store"}, {Name: "X-Accel-Buffering", Value: "no"}}

// BeginStream ends the request's context, and frees its slots among the requests under way.
func (x *Exchange) BeginStream() {
	x.context.close(false)
	x.Request.Body, x.Early = nil, nil // they would keep the server's buffers
	x.SetAnswered()
	x.facts.core.inFlight.Add(-1)
	x.limits.freeSlot()
	x.limits.body = nil
	x.access.recordNow()
}

// EndStream closes the stream and tells the observers. err is the result of its function.
func (x *Exchange) EndStream(sent int64, err error) {
	x.closeStream()
	if errors.Is(err, ErrTooSlow) {
		x.Event.Failure = AbortSlow
	} else {
		err = nil // every stream ends by an error
	}
	x.Event.Streamed = x.facts.core.Now().Sub(x.Event.Answered)
	x.facts.core.inFlight.Add(1) // finish subtracts it
	x.finish(context.Background(), sent, err)
}

// MayStream reports whether a raw target has one of the StreamParameters of any route.
func (c *Core) MayStream(target string) bool {
	names := c.policy.Load().streamParameters
	if len(names) == 0 {
		return false
	}
	_, query, _ := strings.Cut(target, "?")
	for p := range s3api.Parameters(query) {
		if slices.Contains(names, p.Name) {
			return true
		}
	}
	return false
}

func streamParametersOf(routes []Route) (names []string) {
	for i := range routes {
		names = append(names, routes[i].StreamParameters...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// IsUpgrade reports whether the client asks for a WebSocket.
func (r *Request) IsUpgrade() bool {
	return r.Method == http.MethodGet && strings.EqualFold(r.First("Upgrade"), "websocket")
}
