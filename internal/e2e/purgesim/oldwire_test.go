package purgesim

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"rookery/internal/testkit/simkit"
)

// These are the JSON fields and values of the council's messages in release 0.4.0.
var (
	oldRequest    = strings.Fields("Op Entries Details Number Wait Name Before Process Leadership Proposal")
	oldResponse   = strings.Fields("Fault Text Vote Number Lease Outcomes Standing")
	oldStanding   = strings.Fields("Members Waits Leaseless Largest Applied Leader Leadership")
	oldOperations = strings.Fields(`"lease" "release" "purge" "standing" "applied" "complete" "forget" "invite" "propose"`)
	oldFaults     = strings.Fields(`"other" "not_leader" "not_member" "no_such_member" "alive" "malformed"`)
)

const (
	// lengthBytes is the size of the length with which a frame begins.
	lengthBytes = 4
	// raftHello begins the hello of a connection for Raft's own messages.
	raftHello = "RKCL\x01r"
)

// oldNodes makes some nodes look like release 0.4.0 on the wire. It removes everything newer from the requests and
// responses that they send and receive. Raft's messages, and so the log's entries, pass unchanged.
type oldNodes struct {
	names map[string]bool

	mu      sync.Mutex
	removed map[string]int // by field or value
}

// wrap implements simkit.Council.Wrap.
func (o *oldNodes) wrap(conn net.Conn, from, to *simkit.Machine) net.Conn {
	if !o.names[from.Name] && !o.names[to.Name] {
		return conn
	}
	return &oldConn{Conn: conn, nodes: o}
}

// downgrade returns a JSON object with only the given fields, and without newer operations and faults.
func (o *oldNodes) downgrade(message []byte, fields []string) ([]byte, error) {
	var all map[string]json.RawMessage
	if err := json.Unmarshal(message, &all); err != nil {
		return nil, err
	}
	for field, value := range all {
		var err error
		switch {
		case !slices.Contains(fields, field):
			o.count(field)
			delete(all, field)
		case field == "Op" && !slices.Contains(oldOperations, string(value)):
			o.count(string(value))
			all[field] = []byte(`"unknown"`)
		case field == "Fault" && !slices.Contains(oldFaults, string(value)):
			o.count(string(value))
			all[field] = []byte(`"other"`)
		case field == "Standing":
			all[field], err = o.downgrade(value, oldStanding)
		}
		if err != nil {
			return nil, err
		}
	}
	return json.Marshal(all)
}

func (o *oldNodes) count(what string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.removed == nil {
		o.removed = make(map[string]int)
	}
	o.removed[what]++
}

// check fails if the old nodes did not differ from the others.
func (o *oldNodes) check(t *testing.T) {
	o.mu.Lock()
	defer o.mu.Unlock()
	t.Logf("removed from the messages of old nodes: %v", o.removed)
	if len(o.removed) == 0 {
		t.Error("nothing was removed from the messages of old nodes, want the fields that are newer than 0.4.0")
	}
}

// oldConn is the caller's end of a connection from or to an old node. The council writes each frame with one call.
type oldConn struct {
	net.Conn
	nodes *oldNodes

	hello      []byte
	hasRequest bool         // a request was sent, so the hello has its response and only frames follow
	unread     bytes.Buffer // the rest of the current response
}

func (c *oldConn) Write(p []byte) (int, error) {
	if c.hello == nil {
		c.hello = bytes.Clone(p[lengthBytes:])
		return c.Conn.Write(p)
	}
	if bytes.HasPrefix(c.hello, []byte(raftHello)) {
		return c.Conn.Write(p)
	}
	c.hasRequest = true
	request, err := c.nodes.downgrade(p[lengthBytes:], oldRequest)
	if err != nil {
		return 0, err
	}
	if _, err := c.Conn.Write(frame(request)); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (c *oldConn) Read(p []byte) (int, error) {
	if !c.hasRequest {
		return c.Conn.Read(p)
	}
	if c.unread.Len() == 0 {
		if err := c.receive(); err != nil {
			return 0, err
		}
	}
	return c.unread.Read(p)
}

// receive reads the next response into unread.
func (c *oldConn) receive() error {
	var length [lengthBytes]byte
	if _, err := io.ReadFull(c.Conn, length[:]); err != nil {
		return err
	}
	response := make([]byte, binary.LittleEndian.Uint32(length[:]))
	if _, err := io.ReadFull(c.Conn, response); err != nil {
		return err
	}
	response, err := c.nodes.downgrade(response, oldResponse)
	if err != nil {
		return err
	}
	c.unread.Write(frame(response))
	return nil
}

func frame(message []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(message))), message...)
}
