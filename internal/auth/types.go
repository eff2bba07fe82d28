package auth

import (
	"crypto/tls"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
	"rookery/internal/s3api"
)

type (
	// Denied is the error of a refused request.
	Denied = authn.Denied
	// Form has the fields of a browser's upload.
	Form = authn.Form
	// Handshake is what a client has sent in the TLS handshake.
	Handshake = authn.Handshake
	// Header has the header fields of a request.
	Header = authn.Header
	// Identity is the authenticated client.
	Identity = authn.Identity
	// Request is what a Guard decides on.
	Request = authn.Request
	// Told is the reason that a refused client receives.
	Told = authn.Told
	// Payload is the decoded body of a request.
	Payload = sigv4.Payload
)

// NewHandshake returns the Handshake of a connection.
func NewHandshake(state *tls.ConnectionState) *Handshake { return authn.NewHandshake(state) }

// Action is what a client must be allowed to do.
type Action = s3api.Action

// The actions.
const (
	Read    = s3api.Read
	List    = s3api.List
	Buckets = s3api.Buckets
	Write   = s3api.Write
	Delete  = s3api.Delete
)

// The reasons of the Guard itself.
const (
	NoCredentials  = authn.NoCredentials
	TwoCredentials = authn.TwoCredentials
	Undecided      = authn.Undecided
	NoRight        = authn.NoRight
	ForeignHost    = authn.ForeignHost
)

// The values of Told.
const (
	DeniedAlone      = authn.DeniedAlone
	WrongSignature   = authn.WrongSignature
	WrongClock       = authn.WrongClock
	UnknownAccessKey = authn.UnknownAccessKey
	WrongMechanism   = authn.WrongMechanism
	BrokenHeader     = authn.BrokenHeader
	BrokenQuery      = authn.BrokenQuery
	ExpiredURL       = authn.ExpiredURL
	ExpiredToken     = authn.ExpiredToken
	UnknownToken     = authn.UnknownToken
	HeadersNotSigned = authn.HeadersNotSigned
	BrokenForm       = authn.BrokenForm
	BrokenPolicy     = authn.BrokenPolicy
	FailedPolicy     = authn.FailedPolicy
	SmallFile        = authn.SmallFile
	LargeFile        = authn.LargeFile
	WrongHash        = authn.WrongHash
	InvalidToken     = authn.InvalidToken
	WrongConnection  = authn.WrongConnection
	ExpiredSession   = authn.ExpiredSession
)
