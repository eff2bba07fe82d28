package auth

import (
	"net/http"

	"rookery/internal/auth/jwt"
)

// TokenSources are the names of the parameters and header fields in which a guard looks for tokens. S3 must not get them.
type TokenSources struct{ Parameters, Headers []string }

// TokenSources returns the guard's places, with canonical names of header fields. The caller must not change them.
func (g *Guard) TokenSources() TokenSources {
	if g == nil {
		return TokenSources{}
	}
	return g.places
}

func tokenPlacesOf(schemes []Scheme) (places TokenSources) {
	for _, scheme := range schemes {
		tokens, ok := scheme.(*jwt.Verifier)
		if !ok {
			continue
		}
		for _, s := range tokens.Sources() {
			switch s.Type {
			case jwt.InQuery:
				places.Parameters = append(places.Parameters, s.Name)
			case jwt.InHeader:
				places.Headers = append(places.Headers, http.CanonicalHeaderKey(s.Name))
			}
		}
	}
	return places
}
