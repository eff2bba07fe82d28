package auth

import (
	"time"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
)

// Expiry returns when the token or the presigned URL of an allowed request expires; the zero time for never.
func Expiry(r *Request, who *Identity) time.Time {
	if who.Scheme == authn.SchemeSigV4 {
		return sigv4.Expiry(r)
	}
	return who.Expires
}
