package sigv4

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
)

// inherited are the parameters that say who has presigned a URL, for how long, and with which header.
var inherited = []string{
	"X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", "X-Amz-Content-Sha256",
	"X-Amz-Security-Token",
}

// Presigner returns a function that presigns other queries in the same way as r: with its key, date, expiry, method,
// host, path and signed header fields. It returns nil if r is not presigned, and an error unless r's signature is
// valid. The function is not safe for concurrent use.
func (s *Verifier) Presigner(r *authn.Request) (func(query string) (string, error), error) {
	signed, err := parseSigned(r, s.AcceptsSessions())
	if err != nil || signed == nil || !signed.presigned {
		return nil, err
	}
	if signed.textV2 != "" { // it cannot sign other parameters
		return nil, unsupportedAlgorithm("AWS")
	}
	key, err := s.verify(r, signed)
	if err != nil {
		return nil, err
	}
	var terms strings.Builder
	_, _, own := authn.SplitTarget(r.Target)
	for p := range s3api.Parameters(own) {
		if value, _ := p.Value(); slices.Contains(inherited, p.Name) {
			terms.WriteString("&" + p.Name + "=" + s3api.Escape(value))
		}
	}
	with := s.derived.of(key, signed)
	return func(query string) (string, error) {
		if authn.HasParameter(query, proofsInQuery...) {
			return "", errors.New("the URL is already signed")
		}
		query += terms.String()
		parameters, err := authn.ParseParameters(query)
		if err != nil {
			return "", fmt.Errorf("presign: %w", err)
		}
		signed.query = canonicalQuery(parameters)
		signature, err := with.sign(r, signed, false)
		return query + "&" + paramSignature + "=" + string(signature[:]), err
	}, nil
}
