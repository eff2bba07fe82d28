package authn

import "errors"

// Denied is the error of a refused request, for the log and the metrics. The client receives
// only Told.
type Denied struct {
	Reason string // one of a small set of short words, for a label in metrics
	Err    error  // the details; may be nil; contains no secret
	Told   Told
	// Who is the refused client if a rule refused it after authentication; otherwise nil.
	Who *Identity
	// Status is 404 or 410 if the client is told that there is no such object; otherwise 0.
	Status int
}

func (d *Denied) Error() string {
	if d.Err == nil {
		return "denied: " + d.Reason
	}
	return "denied: " + d.Reason + ": " + d.Err.Error()
}

func (d *Denied) Unwrap() error { return d.Err }

// AsDenied returns the *Denied in err. Any other error is refused as Undecided.
func AsDenied(err error) *Denied {
	if d, ok := errors.AsType[*Denied](err); ok {
		return d
	}
	return &Denied{Reason: Undecided, Err: err}
}

// The reasons that do not depend on a scheme.
const (
	NoCredentials  = "no_credentials"
	TwoCredentials = "two_credentials"
	Undecided      = "undecided" // a scheme or rule failed with another error
	NoRight        = "no_right"  // the credentials do not allow the action
	ForeignHost    = "foreign_host"
)

// The reasons that several schemes share.
const (
	UnknownKey          = "unknown_key"
	BadSignature        = "signature"
	BadRequestSignature = "malformed_signature"
	Expired             = "expired"
)
