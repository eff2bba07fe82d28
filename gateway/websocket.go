package gateway

import (
	"bufio"
	"bytes"
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"
)

// The sizes of a WebSocket's buffers. Longer messages bypass them.
const (
	socketReadBytes  = 128 // holds a usual ping
	socketWriteBytes = 512 // holds a usual event
)

// upgrade answers the handshake of a WebSocket, and runs the stream in a new goroutine.
func (s *stream) upgrade(w http.ResponseWriter, r *http.Request) {
	h := &handshake{ResponseWriter: w}
	ws, err := websocket.Accept(h, r, &websocket.AcceptOptions{
		Subprotocols:       s.x.Stream().Protocols,
		InsecureSkipVerify: true, // RespondStream has checked the origin
	})
	if err != nil { // Accept has answered
		s.x.Status = h.status
		s.run(func() error { return err })
		return
	}
	to := &socket{stream: s, ws: ws, conn: h.conn}
	go s.run(to.serve)
}

// handshake records the status of the response, and replaces net/http's buffers by small ones.
type handshake struct {
	http.ResponseWriter
	status int
	conn   net.Conn
}

func (h *handshake) WriteHeader(status int) {
	h.status = status
	h.ResponseWriter.WriteHeader(status)
}

func (h *handshake) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, large, err := http.NewResponseController(h.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	early, _ := large.Peek(large.Reader.Buffered()) // buffered bytes cannot fail
	small := bufio.NewReaderSize(bytes.NewReader(early), max(len(early), socketReadBytes))
	_, _ = small.Peek(len(early)) // Accept keeps the buffered bytes, and then reads from conn
	h.conn = conn
	return promptConn{conn}, bufio.NewReadWriter(small, bufio.NewWriterSize(conn, socketWriteBytes)), nil
}

// promptConn is a connection that closes within closeWait.
type promptConn struct{ net.Conn }

func (c promptConn) Close() error {
	closeSoon(c.Conn)
	return nil
}

// socket implements serve.Socket. Its reads have no context, because the library closes a connection without a status
// when that ends.
type socket struct {
	*stream
	ws      *websocket.Conn
	reading sync.WaitGroup
	conn    net.Conn
}

func (s *socket) serve() error {
	goAway := func() { s.Close(int(websocket.StatusGoingAway), "") }
	defer s.reading.Wait()
	defer goAway()
	defer s.onCancel(goAway)()
	return s.x.Stream().Socket(s.ctx, s)
}

func (s *socket) Protocol() string { return s.ws.Subprotocol() }

func (s *socket) Send(message []byte) error {
	until := time.Now().Add(s.gateway.timeouts.Stall)
	ctx, cancel := context.WithDeadline(context.Background(), until)
	defer cancel()
	err := s.ws.Write(ctx, websocket.MessageText, message)
	if err == nil {
		s.count(len(message))
	}
	return stalled(err, until)
}

func (s *socket) Receive(maxBytes int64) ([]byte, error) {
	s.ws.SetReadLimit(maxBytes)
	_, message, err := s.ws.Read(context.Background())
	if err != nil {
		s.cancel()
	}
	return message, err
}

// RefuseMessages does not use the library's CloseRead, which waits 15 s for its own goroutine after a message.
func (s *socket) RefuseMessages() {
	s.reading.Go(func() {
		defer s.cancel()
		if _, _, err := s.ws.Reader(context.Background()); err == nil {
			s.Close(int(websocket.StatusPolicyViolation), "no messages are expected")
		}
	})
}

func (s *socket) Close(code int, reason string) {
	_ = s.conn.SetDeadline(time.Now().Add(closeWait)) // fails only on a dead connection
	_ = s.ws.Close(websocket.StatusCode(code), reason)
}
