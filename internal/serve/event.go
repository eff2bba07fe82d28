package serve

import (
	"context"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Observer is told of each request after its last byte was sent, or its body broke off.
type Observer interface {
	// Done must be safe for concurrent use, and must neither block nor keep e.
	Done(e *Event)
}

// Event describes a finished request. It leaves out the query, which may contain tokens.
type Event struct {
	// Context is the one that Send got, for the values that log handlers read.
	Context context.Context

	RequestID, Method string
	Path              string // decoded
	Range             string // as received
	Remote, UserAgent string
	IsProbe           bool       // a load balancer's request for /health or /ready
	Bucket            string     // "" for none
	Kind              s3api.Kind // GetObject too if the request ended before its operation was parsed
	Name              string     // the object or prefix that the client has named, even if it was refused
	Key               object.Key
	Variant           uint64 // the hash of the description of the variant that was read; 0 for the object itself

	// Who is the client whose credentials were verified, even if it was then refused. It is nil or anonymous otherwise.
	Who *auth.Identity
	// Denied is the reason for which an access rule has refused the request.
	Denied string
	// Refusal is the error behind an error response. Its text may quote the request.
	Refusal error

	Status  int
	Failure string // the S3 code of an error response, or the reason why the body broke off
	Err     error  // with which the body broke off
	Length  int64  // bytes of the body
	Sent    int64  // how many of them the client got

	Started time.Time
	// Answered is when the node or S3 returned its result, first bytes included; zero if neither was called.
	Answered time.Time
	Took     time.Duration
	Streamed time.Duration // how long a Stream lasted, which is not part of Took
	Timing   *Timing       // nil unless the request is traced or watched, or slow requests are logged

	NotCached       bool // the client sent only-if-cached, and the cache lacks the object
	AskedPermission bool // S3 got the client's own request, to decide whether it may read the object
	IsRelayed       bool // the node cannot list the bucket, so the client has chosen its name

	ReadFailed bool // the node or S3 refused the read of an object
	// Cached says that the node has returned a result, which the rest of this block describes.
	Cached              bool
	IsDocument          bool // it is a document from S3, such as a list
	Made                bool // this request has had a variant made
	Changed, Requested  bool // as in object.Result
	Collapsed           bool
	Offset              int64
	Size                int64 // of the whole object
	Source, OwnerSource object.Source
	Owner               string // the node that gave the bytes, if it is another one
	Outcome             object.Outcome
	// Header is the object's, as in its info. It is a pointer so that events stay comparable.
	Header *[]object.Field
	Query  *object.Query // of a document; otherwise nil

	Forwarded bool  // the request was passed on to S3, which accepted it
	Received  int64 // bytes of its body

	Audited *Audited // nil if the request is not for the audit log
}

// Audited is what a client was allowed to do.
type Audited struct {
	Right s3api.Right
	Names []string // instead of the right's name, for requests about many objects
	Who   *auth.Identity
}

// maxNameBytes limits a client's name.
const maxNameBytes = 1024

// Client returns the name of the verified client, and the issuer within which that is unique. Both are empty for an
// anonymous client, and for credentials that were not accepted.
func (e *Event) Client() (name, issuer string) {
	switch who := e.Who; {
	case who == nil || who.Anonymous():
		return "", ""
	case who.Subject == "":
		return "(" + who.Scheme + ")", who.Issuer
	default:
		return who.Subject[:min(len(who.Subject), maxNameBytes)], who.Issuer
	}
}

// ClientName returns the client's name in the bill: "" for an anonymous client, and otherwise its name, with a zero
// byte and the issuer if it has one.
func (e *Event) ClientName() string {
	name, issuer := e.Client()
	if issuer == "" {
		return name
	}
	return name + "\x00" + issuer
}

// madeAt returns the time at which the response was made.
func (e *Event) madeAt() time.Time {
	if e.Answered.IsZero() {
		return e.Started
	}
	return e.Answered
}
