package council

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"

	"rookery/internal/object"
)

// ServeConn serves a connection that another node has opened with Options.Dial, and then closes the connection. peer is
// the node name in the other side's certificate.
func (c *Council) ServeConn(conn net.Conn, peer string) {
	stop := context.AfterFunc(c.closing, func() { conn.Close() })
	defer stop()
	h, err := c.receive(conn, peer)
	if err != nil {
		c.o.Log.Debug("refused a council connection", "from", peer, "error", err)
		conn.Close()
		return
	}
	if h.purpose == forRaft {
		if s, err := c.present(); err == nil && s.own.council == h.council {
			s.stream.deliver(conn)
			return
		}
		conn.Close()
		return
	}
	defer conn.Close()
	for {
		b, err := readFrame(conn, maxRequestBytes)
		if err != nil || c.respond(conn, h, b) != nil {
			return
		}
	}
}

// respond handles the encoded request b and sends the response. If the request asks for repeated responses
// (request.Repeat), respond keeps sending responses until the connection fails.
func (c *Council) respond(conn net.Conn, h hello, b []byte) error {
	q := new(request)
	if err := json.Unmarshal(b, q); err != nil {
		return writeMessage(conn, failed(fmt.Errorf("%w: %w", errEntry, err)))
	}
	for {
		a, err := c.handle(h, q)
		if err != nil {
			a = failed(err)
		}
		if err := writeMessage(conn, a); err != nil || !a.Repeats {
			return err
		}
		q.Number = a.Number + 1
	}
}

// receive reads the hello of a new connection and answers it.
func (c *Council) receive(conn net.Conn, peer string) (hello, error) {
	if err := conn.SetDeadline(time.Now().Add(helloTimeout)); err != nil {
		return hello{}, err
	}
	b, err := readFrame(conn, maxHelloBytes)
	if err != nil {
		return hello{}, err
	}
	h, err := decodeHello(b)
	if err != nil {
		return hello{}, err
	}
	reply, err := c.checkHello(&h, peer)
	if _, werr := conn.Write([]byte{reply}); werr != nil {
		return hello{}, werr
	}
	if err != nil {
		return hello{}, err
	}
	return h, conn.SetDeadline(time.Time{})
}

// checkHello returns the response to a hello.
func (c *Council) checkHello(h *hello, peer string) (byte, error) {
	c.mu.Lock()
	own := c.own.council
	c.mu.Unlock()
	switch {
	case h.recipient != c.id || nameOf(h.from) != peer:
		return helloOtherNode, errOtherNode
	case h.purpose != forInvite && (h.council != own || own == [16]byte{}):
		return helloOtherCouncil, errOtherCouncil
	}
	return helloYes, nil
}

// handle answers one request.
func (c *Council) handle(h hello, q *request) (*response, error) {
	if h.purpose == forInvite {
		switch q.Op {
		case opInvite:
			return &response{}, c.invited(q.Before)
		case opPropose:
			return c.vote(q.Proposal)
		case opRecover:
			return c.voteForRecovery(q.Proposal)
		}
		return nil, errEntry
	}
	s, err := c.present()
	if err != nil {
		return nil, err
	}
	if s.own.council != h.council {
		return nil, errOtherCouncil
	}
	ctx, cancel := context.WithTimeout(s.ctx, longestWait)
	defer cancel()
	return s.handle(ctx, h.from, q)
}

// longestWait bounds how long a request may wait for its response.
const longestWait = time.Minute

// handle answers a request of a member, which may be this node.
func (s *replica) handle(ctx context.Context, from string, q *request) (*response, error) {
	switch q.Op {
	case opLease:
		return s.handleLease(ctx, from, q)
	case opPurge:
		return s.propose(ctx, q)
	case opStanding:
		f, err := s.leads()
		if err != nil {
			return nil, err
		}
		st, err := s.standing(f)
		return &response{Standing: st}, err
	case opRelease:
		return &response{}, s.recordRelease(ctx, holder{from, q.Process}, q.Leadership)
	case opApplied:
		return s.applied(ctx, q)
	case opCollect:
		return s.collect(ctx, q)
	case opComplete:
		return &response{}, s.awaitComplete(ctx, q.Number)
	case opRegister:
		number, err := proposeEdits(ctx, s.apply, q.Merges, q.Edits)
		return &response{Number: number}, err
	case opForget:
		return &response{}, s.forget(ctx, q.Name)
	}
	return nil, fmt.Errorf("%w: unknown operation %q", errEntry, q.Op)
}

// applied responds with the log index that this node has applied. It first waits until that index has reached q.Number,
// but for at most q.Wait.
func (s *replica) applied(ctx context.Context, q *request) (*response, error) {
	waiting, cancel := context.WithTimeout(ctx, q.Wait)
	defer cancel()
	err := s.o.State.Await(waiting, object.PurgeIndex{Council: s.own.council, Applied: q.Number})
	index := s.o.State.PurgeIndex()
	if err != nil && waiting.Err() == nil || index.Council != s.own.council {
		return &response{}, errors.Join(err, errOtherCouncil)
	}
	return &response{Number: index.Applied, Repeats: q.Repeat && ctx.Err() == nil}, nil
}
