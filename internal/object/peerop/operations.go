// Package peerop defines the operations that one node can request of another: a read, an offer, a fetch ahead, a
// confirmation, a release and a question.
//
// A node also uses these types when it executes an operation for itself. Package peer encodes them for the wire.
package peerop

import "rookery/internal/object"

// Operation is a Read, an Offer, a FetchAhead, a MakeAhead, a Confirmation, a Release or a Question.
type Operation interface {
	// Subject returns the facts that every operation has.
	Subject() Subject
	// WithPassedOver returns a copy of the operation whose Subject has PassedOver.
	WithPassedOver() Operation
}

// Subject says what an operation is about.
type Subject struct {
	Key    object.Key
	Offset int64 // of the first byte
	// Mark is the purge mark that the receiving node must have applied before it responds; zero for none.
	Mark object.PurgeIndex
	// PassedOver tells the receiving node that it was recently skipped, so other nodes may have stored its objects.
	PassedOver bool
}

// Read requests the info or the bytes of an object. It is the only operation whose result can have a body.
type Read struct{ *object.ReadRequest }

// Offer asks a node to copy an info or bytes that the sender has stored. The sender is leaving the ring, or has stored
// an object that it does not own.
type Offer struct {
	From  string // the name of the offering node
	Key   object.Key
	Pin   object.Pin
	Bytes object.Range // object.Whole offers the info
	// IsSpare reports that no client has read the bytes since they were stored, so nothing should be evicted for them.
	IsSpare    bool
	PassedOver bool // see Subject
}

// Part identifies a range of one version of an object.
type Part struct {
	Key   object.Key
	Pin   object.Pin
	Bytes object.Range
	// Mark is the purge mark that the receiving node must have applied before it responds; zero for none.
	Mark       object.PurgeIndex
	RequestID  string // only for logs; may be empty
	PassedOver bool   // see Subject
}

// ReadRequest returns the request that reads the part's bytes.
func (p Part) ReadRequest() *object.ReadRequest {
	return &object.ReadRequest{
		Key: p.Key, Pin: new(p.Pin), Range: p.Bytes, PurgeMark: p.Mark, RequestID: p.RequestID,
		PassedOver: p.PassedOver,
	}
}

// FetchAhead asks a node to fetch a part from S3 with parallel requests, because a reader will need it soon. The node
// responds without waiting for the bytes.
type FetchAhead struct{ Part }

// MakeAhead asks a variant's owner to make and store the variant before a reader needs it, if there is room. The owner
// responds without waiting for the job.
type MakeAhead struct {
	Key        object.Key
	PassedOver bool // see Subject
}

// Confirmation asks a node to check that S3 still has a version. Among the part's bytes that the node owns, it finds
// the first bytes that it has not stored, and sends S3 the GET for them. The error is object.ErrGone if S3 refuses the
// version. The outcome is object.Hit if the node has sent no request.
type Confirmation struct {
	Part
	// MayLeaveEarly says that the client may never read far into the object. If the first missing bytes are far from
	// the object's start, the node holds their GET open without reading it.
	MayLeaveEarly bool
	// Priority is as in object.ReadRequest, so it is not sent to other nodes.
	Priority *object.Priority
}

// Release tells a node that the read with the part's request ID has ended. The node stops holding a GET open for that
// read, as it does after a Confirmation, or after a Read whose result ends before missing bytes.
type Release struct{ Part }

// Question asks a node whether it has stored a part, or is fetching it. If so, the outcome is object.Hit. The node
// sends no request to S3.
type Question struct {
	Part
	// AsksSlowNode sends the question even to a node that is currently skipped because it is slow.
	AsksSlowNode bool
}
