package object

import (
	"errors"
	"fmt"
	"io"
	"time"
)

// ErrAfter200 accompanies the *OriginError of a write for which S3 sent a 200 and then an error document.
var ErrAfter200 = errors.New("an error inside a 200")

// ErrNotBegun means that the node has sent nothing of a write to S3. It is also an ErrUnreachable.
var ErrNotBegun = fmt.Errorf("the write was not begun: %w", ErrUnreachable)

// ErrClientLeft accompanies the ErrNotBegun or the ErrUpload of a write whose client has closed its connection.
var ErrClientLeft = errors.New("the client has left")

// ErrDiskStalled accompanies the ErrNotBegun of a write that the node could not record in time.
var ErrDiskStalled = errors.New("the disk has not synced the journal in time")

// ErrPurgePending means that S3 has done a write, and that other nodes may still serve the
// former state.
var ErrPurgePending = errors.New("the purge of the write is not complete")

// Write is a request that changes a bucket, or that belongs to an upload.
type Write struct {
	Key    Key // Name is "" for a request to the bucket itself; Version and Part are in Query
	Method string
	Query  string // encoded, for S3
	Header []Field
	// Body has Length bytes, and is read once. If it fails or has another length, S3 does not get all of it.
	Body   io.Reader
	Length int64
	// Hash is the request's X-Amz-Content-Sha256.
	Hash string
	// Trailer names the checksum that follows the body; "" for none. TrailerValue returns it after Body's end.
	Trailer      string
	TrailerValue func() string
	// Source is the object that the request copies; nil for none. For S3 its Bucket is the name there.
	Source *Key
	// Deletes is the body of DeleteObjects, in place of Body, unless Signed is set.
	Deletes *Deletes
	// Changes are the names of the objects that may have changed afterwards.
	Changes []string
	// MayKeepVersion says that the request may change only an object's headers, such as its tags. It need not be set
	// for a copy onto itself that has a Source.
	MayKeepVersion bool
	// Signed is set for a request that its client has signed for S3; nil if the node signs. S3 gets such a request with
	// exactly this Query, Header and Body. Length may be -1, and Hash, Trailer and Source are not used.
	Signed *Signed
	// Working is called with the header of S3's 200 whenever S3 sends blanks in place of its document. It is called on
	// the goroutine that sends the write, and must not block. It is nil unless S3 must answer with a document.
	Working func(header []Field)
	// ClientLeft reports whether the client has closed its connection, and LeaseLost whether the node lacks a lease
	// that the write needs. Both may be nil, and must be safe for concurrent use.
	ClientLeft, LeaseLost func() bool
	// ReserveRoom is as in Attempt, and may be nil.
	ReserveRoom func() error
	// Streams asks for Written.Body in place of Written.Document. The request must have no Changes.
	Streams bool
}

// CheckBegin returns an ErrNotBegun if S3 must not get the write. A client that has left may have written newer data
// through another node, and a node without a lease may be unable to purge.
func (w *Write) CheckBegin() error {
	if w.ClientLeft != nil && w.ClientLeft() {
		return fmt.Errorf("%w: %w", ErrClientLeft, ErrNotBegun)
	}
	if w.LeaseLost != nil && w.LeaseLost() {
		return fmt.Errorf("a node without a lease takes no writes: %w", ErrNotBegun)
	}
	return nil
}

// Deletes is the body of DeleteObjects (S3 API reference).
type Deletes struct {
	Objects []Deleted
	Quiet   string
}

// Deleted is an object to delete, with the conditions for that.
type Deleted struct {
	Key              string
	VersionID        string `xml:"VersionId,omitempty"`
	ETag             string `xml:",omitempty"`
	LastModifiedTime string `xml:",omitempty"`
	Size             string `xml:",omitempty"`
}

// Signed has the parts of a client's own signature that are not in the Write.
type Signed struct {
	Host string // the Host header
	Path string // as the client encoded it
	// AnyBucket allows a bucket that S3 does not list for the node's credentials.
	AnyBucket bool
	// WantsObject asks for Permission.Object.
	WantsObject bool
	// IsUncached says that the node sends no request of its own for the object, whatever its size.
	IsUncached bool
	// HasCustomerKey says that the request has a key for SSE-C, so it must not be sent without TLS.
	HasCustomerKey bool
}

// Permission is S3's response to a client's own request for an object.
type Permission struct {
	Status int    // 2xx or 304
	ETag   string // of the present version; "" if S3 did not send it
	// LastModified is that of the present version; zero if S3 did not send it.
	LastModified time.Time
	VersionID    string // "" if S3 did not send it
	// Shown has the header of a 2xx, which may depend on the client's rights. Its Size and Version mean nothing.
	Shown *Info
	// CacheControl and Expires are those of a 304; "" if S3 did not send them.
	CacheControl, Expires string
	// Object is set for Signed.WantsObject, if the response says where its bytes lie. It has an Info. The caller closes
	// its Body, which is empty after a HEAD.
	Object *Fetched
	// MayBeRecoded says that a front end may have compressed or unpacked the object.
	MayBeRecoded bool
	// IsOfOtherBucket says that S3 does not list the bucket for the node's credentials.
	IsOfOtherBucket bool
}

// Written is S3's response to a Write that succeeded.
type Written struct {
	Status   int
	Header   []Field
	Document []byte // nil for none
	// Body replaces Document for Write.Streams, unless the response is empty. It has Length bytes, or -1 if S3 has not
	// announced them. The caller closes it.
	Body   io.ReadCloser
	Length int64
	// Listing is set if the document answers a GET of a bucket that its client has signed for S3. Its
	// origin ID is not set.
	Listing *Listing
	// Pending says that the purge is not complete. Except in exclusive buckets, other nodes may serve the former
	// content.
	Pending bool
}

// Get returns the first value of the named header field, whose name must be in canonical form, or "".
func (w *Written) Get(name string) string { return valueOf(w.Header, name) }

// WriterAgent is the User-Agent of the writes that a node signs. MinIO repeats it in their events.
const WriterAgent = "rookery"
