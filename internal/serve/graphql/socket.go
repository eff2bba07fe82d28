package graphql

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"rookery/internal/auth"
	"rookery/internal/lib/pause"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// socketProtocol is the subprotocol of graphql-ws.
const socketProtocol = "graphql-transport-ws"

// The status codes with which a socket is closed. Those from 4000 are the protocol's.
const (
	closeTryAgain     = 1013
	closeBadRequest   = 4400
	closeUnauthorized = 4401
	closeForbidden    = 4403
	closeProtocol     = 4406
	closeInitTimeout  = 4408
	closeDuplicateID  = 4409
	closeSecondInit   = 4429
)

const (
	initWithin    = 10 * time.Second
	pingEvery     = 20 * time.Second
	maxOperations = 32 // under way on one socket
	maxIDBytes    = 128
)

// message is a message of the protocol, in either direction.
type message struct {
	Type    string          `json:"type"`
	ID      string          `json:"id,omitempty"`
	Payload json.RawMessage `json:"payload,omitempty"`
}

// session is one WebSocket. It authorises nothing: each operation is a request of its own, with header.
type session struct {
	endpoint *endpoint
	exchange *serve.Exchange
	socket   serve.Socket
	header   serve.Header // nil until the client is accepted
	deadline *time.Timer  // closes the socket: first without connection_init, then when the token expires

	running    sync.WaitGroup
	mu         sync.Mutex
	operations map[string]*operation // by id
}

// closing is the reason for closing a socket.
type closing struct {
	code   int
	reason string
}

func (c closing) Error() string { return c.reason }

// upgrade accepts a WebSocket. Its client may still be unknown, since browsers cannot add a token to the handshake.
func (e *endpoint) upgrade(x *serve.Exchange) error {
	release, err := e.Streams.Reserve()
	if err != nil {
		return err
	}
	run := func(ctx context.Context, socket serve.Socket) error {
		s := &session{endpoint: e, exchange: x, socket: socket, operations: map[string]*operation{}}
		return s.run(ctx)
	}
	return x.RespondStream(&serve.Stream{Socket: run, Protocols: []string{socketProtocol}, Close: release})
}

func (s *session) run(ctx context.Context) (err error) {
	if s.socket.Protocol() != socketProtocol {
		s.socket.Close(closeProtocol, "Subprotocol not acceptable")
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer s.running.Wait()
	defer cancel()
	s.closeAfter(initWithin, closing{closeInitTimeout, "Connection initialisation timeout"})
	defer func() { s.deadline.Stop() }()
	s.running.Go(func() { s.ping(ctx) })
	for err == nil {
		var text []byte
		if text, err = s.socket.Receive(maxBodyBytes); err == nil {
			err = s.handle(ctx, text)
		}
	}
	if c, ok := errors.AsType[closing](err); ok {
		s.socket.Close(c.code, c.reason)
	}
	return err
}

func (s *session) closeAfter(d time.Duration, c closing) {
	s.deadline = time.AfterFunc(d, func() { s.socket.Close(c.code, c.reason) })
}

// ping keeps proxies from closing a quiet socket, and finds clients that are gone.
func (s *session) ping(ctx context.Context) {
	for pause.For(ctx, pingEvery) == nil {
		_ = s.send(message{Type: "ping"}) // a failure closes the socket
	}
}

func (s *session) send(m message) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return s.socket.Send(text)
}

func (s *session) handle(ctx context.Context, text []byte) error {
	var m message
	if json.Unmarshal(text, &m) != nil || len(m.ID) > maxIDBytes {
		return closing{closeBadRequest, "Invalid message"}
	}
	switch {
	case m.Type == "connection_init":
		return s.accept(ctx, m.Payload)
	case m.Type == "ping":
		return s.send(message{Type: "pong"})
	case m.Type == "pong":
		return nil
	case m.Type == "subscribe" && m.ID != "":
		return s.start(ctx, m.ID, m.Payload)
	case m.Type == "complete":
		s.cancel(m.ID)
		return nil
	}
	return closing{closeBadRequest, "Invalid message"}
}

// accept answers connection_init, if the client may send a query.
func (s *session) accept(ctx context.Context, payload json.RawMessage) error {
	if s.header != nil {
		return closing{closeSecondInit, "Too many initialisation requests"}
	}
	header := headerWith(s.exchange, payload)
	r, err := s.post(ctx, header, []byte(`{"query":"{__typename}"}`), func(*answer) error { return nil })
	if err != nil {
		if status := s3api.ErrorOf(ctx, err).Status; status >= 500 || status == http.StatusTooManyRequests {
			return closing{closeTryAgain, "Try again"}
		}
		return closing{closeForbidden, "Forbidden"}
	}
	s.header = header
	s.deadline.Stop()
	if !r.who.Expires.IsZero() {
		s.closeAfter(time.Until(r.who.Expires), closing{closeForbidden, "ExpiredToken"})
	}
	return s.send(message{Type: "connection_ack"})
}

// relay carries the result of a socket's operation from the endpoint's handler.
type relay struct {
	who     *auth.Identity
	request *request // as plan has prepared it
	answer  *answer  // nil for a valid subscription
}

type relayKey struct{}

// post sends an operation through the bucket's present rules and limits. If it has an answer, send gets that.
func (s *session) post(
	ctx context.Context, header serve.Header, body []byte, send func(*answer) error,
) (*relay, error) {
	r := new(relay)
	stalled, end := context.WithCancel(context.Background())
	defer end()
	defer context.AfterFunc(stalled, func() { s.socket.Close(closeTryAgain, "Try again") })()
	m := serve.Message{Header: header, Body: body, End: end}
	m.Reply = func() error {
		switch {
		case r.who == nil: // a reload has removed the endpoint
			return s3api.ErrNotImplemented
		case r.answer != nil:
			return send(r.answer)
		}
		return nil
	}
	return r, m.Post(context.WithValue(ctx, relayKey{}, r), s.exchange)
}

// socketHeader is the header of a socket's operations.
type socketHeader struct {
	handshake serve.Header
	own       http.Header
}

func (h socketHeader) Values(name string) []string {
	if values, ok := h.own[name]; ok {
		return values
	}
	return h.handshake.Values(name)
}

// headerWith returns the header of the handshake with the token in the payload of connection_init. The payload can set
// no other field, because rules may trust those that a proxy or the browser has written.
func headerWith(x *serve.Exchange, payload json.RawMessage) serve.Header {
	own := http.Header{"Content-Type": {jsonType}, "Upgrade": nil}
	var fields map[string]any
	_ = json.Unmarshal(payload, &fields) // any other payload has no token
	for name, value := range fields {
		name = http.CanonicalHeaderKey(name)
		text, ok := value.(string)
		if ok && (name == "Authorization" || slices.Contains(x.Bucket.Guard.TokenSources().Headers, name)) {
			own[name] = []string{text}
		}
	}
	return socketHeader{x.Request.Header, own}
}
