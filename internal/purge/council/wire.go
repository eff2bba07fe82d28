package council

import (
	"encoding/json"
	"errors"
	"net"
	"time"
)

// The requests that a member can send.
const (
	opLease    = "lease"    // to the leader: grant a lease
	opRelease  = "release"  // to the leader: this process holds no lease any more
	opPurge    = "purge"    // to the leader: commit orders
	opStanding = "standing" // to the leader: return the members, their confirmations and their lease times
	opApplied  = "applied"  // to any member: respond once the member has applied a log index
	opCollect  = "collect"  // to the leader: like opStanding, but first wait for confirmations of a log index
	opComplete = "complete" // to the leader: respond once the purges up to a log index are complete
	opForget   = "forget"   // to the leader: remove a member that is gone for good
	opRegister = "register" // to the leader: mark buckets for revalidation, and edit the records of exclusive buckets
	opInvite   = "invite"   // to a node without a council, or in an earlier council: join this council
	opPropose  = "propose"  // to a node without a council: vote for the founder of the first council
	opRecover  = "recover"  // to a node whose council is lost: vote for the founder of the next council
)

// request is a message to another node, sent as JSON. JSON strings must be valid UTF-8. Node names and purge ids always
// are, but bucket and object names may not be, so those names are encoded as bytes in Entries.
type request struct {
	Op      string
	Entries [][]byte      `json:",omitempty"` // for opPurge: the encoded log entries to commit
	Details [][]byte      `json:",omitempty"` // for opPurge: the purge.Details of each entry
	Number  uint64        `json:",omitempty"` // for opApplied, opCollect and opComplete: the log index to wait for
	Wait    time.Duration `json:",omitempty"`
	Repeat  bool          `json:",omitempty"` // for opApplied: keep responding whenever the index rises, or after Wait
	Name    string        `json:",omitempty"` // for opForget: the name of the node to remove
	Before  []byte        `json:",omitempty"` // for opInvite: the ids of the council and its predecessors

	Process string `json:",omitempty"` // for opLease and opRelease: the random id of the sender's process
	// Lags is sent with opLease. It is true if the sender's disk is slow, or if an earlier leader has refused the
	// sender a lease.
	Lags       bool   `json:",omitempty"`
	Leadership string `json:",omitempty"` // for opRelease: the id of the leadership that the request is meant for
	// Horizon is sent with opLease. It is the log index that the sender had applied when its oldest uncommitted purge
	// began, or lower (see horizon.go). A zero must be sent too, because a leader of 0.10.0 replaces a missing horizon
	// with its own applied index.
	Horizon uint64
	Urgent  bool `json:",omitempty"` // for opLease: the sender's lease is about to end

	Merges []string `json:",omitempty"` // for opRegister: the configured buckets to mark for revalidation
	Edits  []byte   `json:",omitempty"` // for opRegister: the encoded changes to the records of exclusive buckets

	Proposal *proposal `json:",omitempty"` // for opPropose and opRecover: the ballot to vote on
}

// response is the reply to a request.
type response struct {
	Fault    fault         `json:",omitempty"`
	Text     string        `json:",omitempty"` // error text if Fault is set
	Vote     *vote         `json:",omitempty"` // for opPropose and opRecover: the responder's vote for a founder
	Number   uint64        `json:",omitempty"`
	Lease    time.Duration `json:",omitempty"`
	Next     time.Duration `json:",omitempty"` // for opLease: the time until the next request
	Repeats  bool          `json:",omitempty"` // for opApplied: true if further responses follow
	Outcomes []outcome     `json:",omitempty"`
	Standing *standing     `json:",omitempty"`
}

// fault identifies the kind of error in a response, so that the requesting node can handle the error.
type fault string

const (
	faultOther     fault = "other"
	faultNotLeader fault = "not_leader"
	faultNotMember fault = "not_member"
	faultNoMember  fault = "no_such_member"
	faultAlive     fault = "alive"
	faultMalformed fault = "malformed"
	faultLagging   fault = "lagging"
)

var faultErrors = map[fault]error{
	faultNotLeader: errNotLeader,
	faultNotMember: errNotMember,
	faultNoMember:  ErrNoMember,
	faultAlive:     ErrAlive,
	faultMalformed: errEntry,
	faultLagging:   errLagging,
}

// failed returns the response for an error.
func failed(err error) *response {
	for f, e := range faultErrors {
		if errors.Is(err, e) {
			return &response{Fault: f, Text: err.Error()}
		}
	}
	return &response{Fault: faultOther, Text: err.Error()}
}

// err returns the error in a response, or nil.
func (a *response) err() error {
	if a.Fault == "" {
		return nil
	}
	if e, ok := faultErrors[a.Fault]; ok {
		return e
	}
	return errors.New(a.Text)
}

// writeMessage sends a request or a response.
func writeMessage(conn net.Conn, message any) error {
	b, err := json.Marshal(message)
	if err != nil {
		return err
	}
	return writeFrame(conn, b)
}

func readResponse(conn net.Conn) (*response, error) {
	a := new(response)
	b, err := readFrame(conn, maxResponseBytes)
	if err == nil {
		err = json.Unmarshal(b, a)
	}
	return a, err
}

// Size limits for messages from other members.
const (
	maxRequestBytes  = 16 << 20
	maxResponseBytes = 4 << 20
)
