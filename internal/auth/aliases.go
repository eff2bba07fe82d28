package auth

import (
	"rookery/internal/auth/jwt"
	"rookery/internal/auth/policy"
	"rookery/internal/auth/sigv4"
)

type (
	// Issuer is the former name of jwt.Issuer.
	Issuer = jwt.Issuer
	// JWKS is the former name of jwt.JWKS.
	JWKS = jwt.JWKS
	// JWT is the former name of jwt.Verifier.
	JWT = jwt.Verifier
	// JWTOptions is the former name of jwt.Options.
	JWTOptions = jwt.Options
	// Key is the former name of jwt.Key.
	Key = jwt.Key
	// Source is the former name of jwt.Source.
	Source = jwt.Source
	// SourceType is the former name of jwt.SourceType.
	SourceType = jwt.SourceType
	// OPA is the former name of policy.OPA.
	OPA = policy.OPA
	// OPAOptions is the former name of policy.OPAOptions.
	OPAOptions = policy.OPAOptions
	// OpenFGA is the former name of policy.OpenFGA.
	OpenFGA = policy.OpenFGA
	// OpenFGAOptions is the former name of policy.OpenFGAOptions.
	OpenFGAOptions = policy.OpenFGAOptions
	// PolicyServer is the former name of policy.Server.
	PolicyServer = policy.Server
	// Template is the former name of policy.Template.
	Template = policy.Template
	// TemplatePart is the former name of policy.TemplatePart.
	TemplatePart = policy.TemplatePart
	// ForS3 is the former name of sigv4.ForS3.
	ForS3 = sigv4.ForS3
	// InvalidHash is the former name of sigv4.InvalidHash.
	InvalidHash = sigv4.InvalidHash
	// SigV4 is the former name of sigv4.Verifier.
	SigV4 = sigv4.Verifier
	// SigV4Key is the former name of sigv4.Key.
	SigV4Key = sigv4.Key
	// UnsignedHeaders is the former name of sigv4.UnsignedHeaders.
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
