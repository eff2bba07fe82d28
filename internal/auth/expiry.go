package auth

import (
	"time"

	"rookery/internal/auth/sigv4"
)

// Expiry returns when the first credential that an allowed request depends on expires: its token or session, its
// presigned URL, its certificate, or a revocation list for that. It returns the zero time for never.
func (g *Guard) Expiry(r *Request, who *Identity) time.Time {
	end := who.Expires
	if isSigV4(who) {
		if ofURL := sigv4.Expiry(r); end.IsZero() || !ofURL.IsZero() && ofURL.Before(end) {
			end = ofURL
		}
	}
	if g == nil || !g.certificates.wereUsedFor(who) {
		return end
	}
	switch holder, until, _ := g.certificates.Verifier.Verify(r); {
	case holder == nil:
		return time.Unix(0, 0) // it has been refused since
	case end.IsZero() || until.Before(end):
		return until
	}
	return end
}
