package graphql

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"rookery/internal/s3api"
	"rookery/internal/serve/events"
)

// operation is a query or a subscription on a WebSocket.
type operation struct {
	session *session
	id      string
	cancel  context.CancelFunc
}

var errTooManyOperations = &s3api.Error{
	Status: http.StatusTooManyRequests, Code: "SlowDown", Message: "A socket has at most 32 operations at a time.",
}

// start answers the message subscribe.
func (s *session) start(ctx context.Context, id string, payload json.RawMessage) error {
	s.mu.Lock()
	_, exists := s.operations[id]
	isFull := len(s.operations) >= maxOperations
	s.mu.Unlock()
	o := &operation{session: s, id: id}
	switch {
	case s.header == nil:
		return closing{closeUnauthorized, "Unauthorized"}
	case exists:
		return closing{closeDuplicateID, "Subscriber already exists"}
	case isFull:
		return s.send(o.failed(errorsOf(errTooManyOperations)))
	}
	ctx, o.cancel = context.WithCancel(ctx)
	s.mu.Lock()
	s.operations[id] = o
	s.mu.Unlock()
	s.running.Go(func() {
		defer o.cancel()
		o.end(ctx, o.run(ctx, payload))
	})
	return nil
}

// cancel answers the message complete. The client may use the id again at once.
func (s *session) cancel(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o := s.operations[id]; o != nil {
		o.cancel()
		delete(s.operations, id)
	}
}

// run sends the operation's results.
func (o *operation) run(ctx context.Context, payload json.RawMessage) error {
	s := o.session
	next := func(result []byte) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return s.send(message{Type: "next", ID: o.id, Payload: result})
	}
	relayed, err := s.post(ctx, s.header, payload, func(a *answer) error {
		if !a.hasData {
			return a.errors
		}
		return next(a.json)
	})
	if err != nil || relayed.answer != nil {
		return err
	}
	sub, err := s.endpoint.subscribe(ctx, s.exchange, s.header, relayed.request)
	if err != nil {
		return err
	}
	defer sub.close()
	return sub.run(ctx, next, func() error { return nil })
}

// end sends the operation's last message, unless the client has ended it. If reconnecting may help, it closes the
// socket instead.
func (o *operation) end(ctx context.Context, err error) {
	s := o.session
	s.mu.Lock()
	if s.operations[o.id] == o {
		delete(s.operations, o.id)
	}
	s.mu.Unlock()
	errs, isOfQuery := errors.AsType[queryErrors](err)
	switch { // a message that cannot be sent closes the socket
	case ctx.Err() != nil:
	case err == nil:
		_ = s.send(message{Type: "complete", ID: o.id})
	case errors.Is(err, events.ErrUnavailable):
		s.socket.Close(closeTryAgain, "Try again")
	case errors.Is(err, events.ErrExpired):
		s.socket.Close(closeForbidden, "ExpiredToken")
	case isOfQuery:
		_ = s.send(o.failed(errs))
	default:
		_ = s.send(o.failed(errorsOf(s3api.ErrorOf(ctx, err))))
	}
}

func (o *operation) failed(errs queryErrors) message {
	payload, _ := json.Marshal(errs) // errors are plain values
	return message{Type: "error", ID: o.id, Payload: payload}
}
