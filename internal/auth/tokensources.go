package auth

import (
	"net/http"

	"rookery/internal/auth/jwt"
)

// TokenSources are the names of the parameters and header fields in which a guard looks for tokens. S3 must not get
// them.
type TokenSources struct {
	Parameters, Headers []string
	InCookie            bool // a cookie may have a token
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
		tokens, ok := scheme.(*jwt.Verifier)
		if !ok {
			continue
		}
		for _, s := range tokens.Sources() {
			switch s.Type {
			case jwt.InQuery:
				sources.Parameters = append(sources.Parameters, s.Name)
			case jwt.InCookie:
				sources.InCookie = true
			case jwt.InHeader:
				sources.Headers = append(sources.Headers, http.CanonicalHeaderKey(s.Name))
			}
		}
	}
	return sources
}
