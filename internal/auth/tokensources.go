package auth

import (
	"net/http"

	"rookery/internal/auth/jwt"
	"rookery/internal/auth/sigv4"
)

// TokenSources are the names of the parameters and header fields in which a guard looks for tokens. S3 must not get
// them.
type TokenSources struct {
	Parameters, Headers []string
	InCookie            bool // a cookie may have a token

	fields []string // Headers, and Authorization and Cookie if they may have a token or a session
}

// TokenSources returns the guard's sources, with canonical names of header fields. The caller must not change them.
func (g *Guard) TokenSources() TokenSources {
	if g == nil {
		return TokenSources{}
	}
	return g.sources
}

func tokenSourcesOf(schemes []Scheme) (sources TokenSources) {
	for _, scheme := range schemes {
		if keys, ok := scheme.(*sigv4.Verifier); ok && keys.AcceptsSessions() {
			sources.fields = append(sources.fields, "Authorization") // its access key stands for the session's claims
		}
		tokens, ok := scheme.(*jwt.Verifier)
		if !ok {
			continue
		}
		for _, s := range tokens.Sources() {
			switch s.Type {
			case jwt.InQuery:
				sources.Parameters = append(sources.Parameters, s.Name)
			case jwt.Bearer:
				sources.fields = append(sources.fields, "Authorization")
			case jwt.InCookie:
				sources.InCookie, sources.fields = true, append(sources.fields, "Cookie")
			case jwt.InHeader:
				name := http.CanonicalHeaderKey(s.Name)
				sources.Headers, sources.fields = append(sources.Headers, name), append(sources.fields, name)
			}
		}
	}
	return sources
}
