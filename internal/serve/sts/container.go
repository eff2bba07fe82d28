package sts

import (
	"encoding/json"
	"net/http"
	"strings"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
	"rookery/internal/serve"
)

// container is the protocol of AWS_CONTAINER_CREDENTIALS_FULL_URI. Version and SessionToken make its response the
// output of a profile's credential_process too.
func container() protocol {
	return protocol{
		method: http.MethodGet, contentType: "application/json", read: readAuthorization,
		success: func(s *sigv4.Session, _ *authn.Identity, _ string) string {
			return toJSON(map[string]any{
				"AccessKeyId": s.AccessKey, "SecretAccessKey": s.Secret, "Token": s.Token, "Expiration": expiration(s),
				"Version": 1, "SessionToken": s.Token,
			})
		},
		failure: func(r *refusal, _ string) string {
			return toJSON(map[string]any{"code": r.code, "message": r.message})
		},
	}
}

// readAuthorization returns the token in the field Authorization. SDKs send it alone, and people after "Bearer".
func readAuthorization(x *serve.Exchange) (request, *refusal) {
	values := x.Request.Header.Values("Authorization")
	if len(values) > 1 {
		return request{}, invalid("ValidationError", "The header Authorization must occur once.")
	}
	token := x.Request.First("Authorization")
	if scheme, rest, _ := strings.Cut(token, " "); strings.EqualFold(scheme, "Bearer") {
		token = rest
	}
	if token = trimToken(token); token == "" {
		return request{}, noToken("The header Authorization must have the token.")
	}
	return request{token: token}, nil
}

// trimToken removes what editors save around a token. SDKs send the text of its file as it is.
func trimToken(text string) string { return strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")) }

func toJSON(fields map[string]any) string {
	text, _ := json.Marshal(fields) // cannot fail for strings and numbers
	return string(text)
}
