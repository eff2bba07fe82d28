package admin

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"

	"rookery/internal/obs/audit"
)

// These replace the token's fingerprint in the audit log if the request had no valid token.
const (
	tokenNone    = audit.TokenNone
	tokenRefused = audit.TokenRefused
)

// fingerprint identifies a token without revealing it.
func fingerprint(token string) string {
	sum := sha256.Sum256([]byte("rookery audit\x00" + token))
	return hex.EncodeToString(sum[:4])
}

// auditedResponse is the response to a request that the audit log records.
type auditedResponse struct {
	http.ResponseWriter
	caller
	status int
}

// WriteHeader keeps the status.
func (c *auditedResponse) WriteHeader(status int) {
	c.status = status
	c.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (c *auditedResponse) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// record writes a request to the audit log. If that fails, it writes the request to the node's log,
// so that no admin request goes unrecorded.
func (h *handler) record(c *auditedResponse, r *http.Request) {
	if c.status == 0 {
		c.status = http.StatusOK
	}
	e := audit.Entry{
		Event: audit.Admin, RequestID: saneID(r.Header.Get("X-Request-Id")), Remote: r.RemoteAddr, Method: r.Method,
		Path: r.URL.Path, Token: c.token, Status: c.status,
	}
	if o := c.operator; o != nil {
		e.Scheme, e.Issuer, e.Subject = o.Scheme, o.Issuer, o.Subject
	}
	if err := h.Audit.Record(e); err != nil {
		h.Log.Warn("write an admin call to the audit log failed",
			"method", e.Method, "path", e.Path, "remote", e.Remote,
			"token", e.Token, "status", e.Status, "err", err)
	}
}

// saneID returns the id if it is safe to log, and otherwise "".
func saneID(id string) string {
	if len(id) > 128 {
		return ""
	}
	for _, c := range id {
		if c <= ' ' || c > '~' {
			return ""
		}
	}
	return id
}
