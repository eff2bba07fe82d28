package council

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"rookery/internal/lib/wire"
)

// purpose says what a connection between two members is used for.
type purpose byte

const (
	forRaft     purpose = 'r' // raft's own messages
	forRequests purpose = 'a' // requests and their responses, one at a time

	// forInvite carries invitations to a council and proposals for a founder. Unlike the other purposes, it is allowed
	// between nodes that are in different councils or in no council.
	forInvite purpose = 'i'
)

// hello is the first frame on a connection. It names both nodes and the council. The receiver rejects the connection if
// the hello is meant for another node, such as the previous user of the address, or if the caller belongs to another
// council.
type hello struct {
	purpose   purpose
	council   [16]byte
	recipient string // raft id of the called node
	from      string // the caller's raft id
}

const (
	helloMagic    = "RKCL\x01"
	maxHelloBytes = 1024
	helloTimeout  = 5 * time.Second
)

// Responses to a hello. The receiver closes the connection after every response except helloYes.
const (
	helloYes          = 'y'
	helloOtherCouncil = 'c'
	helloOtherNode    = 'n'
)

var (
	errOtherCouncil = errors.New("the node belongs to another council")
	errOtherNode    = errors.New("the address belongs to another node, or the node has lost its disk")
	errFrame        = errors.New("malformed frame")
)

func (h *hello) encode() []byte {
	b := append([]byte(helloMagic), byte(h.purpose))
	b = append(b, h.council[:]...)
	return wire.AppendText(wire.AppendText(b, h.recipient), h.from)
}

func decodeHello(b []byte) (h hello, err error) {
	r := wire.NewReader(b)
	magic := r.Next(uint64(len(helloMagic)))
	h.purpose = purpose(r.Byte())
	copy(h.council[:], r.Next(16))
	h.recipient, h.from = r.Text(), r.Text()
	if r.Failed() || string(magic) != helloMagic { // later versions may append fields: ignore them
		return h, fmt.Errorf("%w: not a hello", errFrame)
	}
	return h, nil
}

// greet sends a hello and waits until it is accepted.
func greet(conn net.Conn, h *hello, timeout time.Duration) error {
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if err := writeFrame(conn, h.encode()); err != nil {
		return fmt.Errorf("send hello: %w", err)
	}
	var response [1]byte
	if _, err := io.ReadFull(conn, response[:]); err != nil {
		return fmt.Errorf("send hello: %w", err)
	}
	switch response[0] {
	case helloYes:
		return conn.SetDeadline(time.Time{})
	case helloOtherCouncil:
		return errOtherCouncil
	case helloOtherNode:
		return errOtherNode
	}
	return errFrame
}

func writeFrame(w io.Writer, b []byte) error {
	frame := binary.LittleEndian.AppendUint32(make([]byte, 0, 4+len(b)), uint32(len(b)))
	_, err := w.Write(append(frame, b...))
	return err
}

func readFrame(r io.Reader, longest uint32) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.LittleEndian.Uint32(size[:])
	if n > longest {
		return nil, fmt.Errorf("%w: %d bytes", errFrame, n)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}
