package auth

import (
	"net/http"

	"rookery/internal/auth/jwt"
)

// TokenPlaces are the names of the parameters and header fields in which a guard looks for tokens. S3 must not get them.
type TokenPlaces struct{ Parameters, Headers []string }

// TokenPlaces returns the guard's places, with canonical names of header fields. The caller must not change them.
func (g *Guard) TokenPlaces() TokenPlaces {
	if g == nil {
		return TokenPlaces{}
	}
	return g.places
}

func tokenPlacesOf(schemes []Scheme) (places TokenPlaces) {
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
