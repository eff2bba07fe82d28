package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"net/http"
	"strings"

	"rookery/internal/auth"
)

// guard compares bearer tokens (RFC 6750 §2.1) in constant time. It compares their hashes, so
// that the time does not depend on the length of the admin token either.
type guard struct {
	configured bool
	want       [sha256.Size]byte
}

func newGuard(token string) guard {
	return guard{configured: token != "", want: sha256.Sum256([]byte(token))}
}

func (g *guard) allows(token string) bool {
	got := sha256.Sum256([]byte(token))
	return g.configured && subtle.ConstantTimeCompare(got[:], g.want[:]) == 1
}

// admit authenticates a request by the admin token, a named token or an operator's own token. If it has
// none that opens the endpoint, admit answers with an error and returns false.
func (h *handler) admit(e *endpoint, w http.ResponseWriter, r *http.Request) (c caller, ok bool) {
	settings, operators := h.Settings(), h.operators()
	if !settings.guard.configured && len(settings.tokens) == 0 && operators == nil {
		writeError(w, http.StatusForbidden, codeNotConfigured,
			"the admin API is closed: no token is configured; set admin.token (or jwt.admin_claims) in the node's "+
				"configuration and send it as \"Authorization: Bearer <token>\"")
		return caller{token: tokenNone}, false
	}
	token, ok := bearer(r.Header)
	if !ok && e.basic {
		token, ok = password(r)
	}
	if !ok {
		e.challenge(w, "")
		writeError(w, http.StatusUnauthorized, codeUnauthorized,
			"send the admin token as \"Authorization: Bearer <token>\"")
		return caller{token: tokenNone}, false
	}
	if settings.guard.allows(token) {
		return caller{token: fingerprint(token)}, true
	}
	if named := settings.named(token); named != nil {
		return named.admit(e, w, r)
	}
	err := errNotTheToken
	if operators != nil {
		var identity *auth.Identity
		if identity, err = operators.Admit(r.Context(), token); err == nil {
			return caller{
				operator: identity,
				viewer:   &viewer{operators: operators, token: token, subject: identity.Subject, remote: remote(r)},
			}, true
		}
	}
	h.Log.Warn("admin token refused", "path", r.URL.Path, "remote", r.RemoteAddr, "err", err)
	e.challenge(w, `, error="invalid_token"`)
	writeError(w, http.StatusUnauthorized, codeUnauthorized, "this is not the node's admin token")
	return caller{token: tokenRefused}, false
}

var errNotTheToken = errors.New("not the admin token")

// challenge adds the header that asks for a token. SNS has a password in its URL, and sends it
// only after a challenge for Basic with a realm.
func (e *endpoint) challenge(w http.ResponseWriter, problem string) {
	if e.basic {
		w.Header().Add("WWW-Authenticate", `Basic realm="rookery admin"`)
	}
	w.Header().Add("WWW-Authenticate", `Bearer realm="rookery admin"`+problem)
}

// bearer returns the token of the one Authorization header. The scheme's case
// does not matter (RFC 9110 §11.1).
func bearer(header http.Header) (string, bool) {
	values := header.Values("Authorization")
	if len(values) != 1 {
		return "", false
	}
	scheme, token, ok := strings.Cut(values[0], " ")
	token = strings.Trim(token, " ")
	return token, ok && token != "" && strings.EqualFold(scheme, "Bearer")
}

// password returns the password of the one Authorization header, for any user name (RFC 7617).
func password(r *http.Request) (string, bool) {
	_, password, ok := r.BasicAuth()
	return password, ok && password != "" && len(r.Header.Values("Authorization")) == 1
}
