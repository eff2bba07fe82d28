package auth

import (
	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
	"rookery/internal/s3api"
)

// The types in the methods of a Guard. They are declared in the packages of the schemes, or in one that these share.
type (
	Denied   = authn.Denied
	Form     = authn.Form
	Header   = authn.Header
	Identity = authn.Identity
	Request  = authn.Request
	Told     = authn.Told
	Payload  = sigv4.Payload
)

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
)
