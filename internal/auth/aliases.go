package auth

import (
	"rookery/internal/auth/jwt"
	"rookery/internal/auth/policy"
	"rookery/internal/auth/sigv4"
)

// These names have moved to other packages.
type (
	Issuer          = jwt.Issuer
	JWKS            = jwt.JWKS
	JWT             = jwt.Verifier
	JWTOptions      = jwt.Options
	Key             = jwt.Key
	Source          = jwt.Source
	SourceType      = jwt.SourceType
	OPA             = policy.OPA
	OPAOptions      = policy.OPAOptions
	OpenFGA         = policy.OpenFGA
	OpenFGAOptions  = policy.OpenFGAOptions
	PolicyServer    = policy.Server
	Template        = policy.Template
	TemplatePart    = policy.TemplatePart
	ForS3           = sigv4.ForS3
	InvalidHash     = sigv4.InvalidHash
	SigV4           = sigv4.Verifier
	SigV4Key        = sigv4.Key
	UnsignedHeaders = sigv4.UnsignedHeaders
)

// These names have moved to other packages.
const (
	Bearer          = jwt.Bearer
	InCookie        = jwt.InCookie
	InHeader        = jwt.InHeader
	InQuery         = jwt.InQuery
	EmptyPayload    = sigv4.EmptyPayload
	MaxSkew         = sigv4.MaxSkew
	OtherEndpoint   = sigv4.OtherEndpoint
	RefusedByS3     = sigv4.RefusedByS3
	UnsignedPayload = sigv4.UnsignedPayload
)

// These names have moved to other packages.
var (
	NewJWT         = jwt.New
	NewTokenCache  = jwt.NewTokenCache
	ParsePublicKey = jwt.ParsePublicKey
	NewOPA         = policy.NewOPA
	NewOpenFGA     = policy.NewOpenFGA
	ErrBody        = sigv4.ErrBody
	ErrChecksum    = sigv4.ErrChecksum
	ErrLength      = sigv4.ErrLength
	ErrTrailer     = sigv4.ErrTrailer
	FieldNames     = sigv4.FieldNames
	NewSigV4       = sigv4.New
	ReadForS3      = sigv4.ReadForS3
	SignedForAWS   = sigv4.SignedForAWS
)
