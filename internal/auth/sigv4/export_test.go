package sigv4

import (
	"net/url"

	"rookery/internal/auth/authn"
)

// SuiteSignature signs for the service and region of AWS's test suite.
func SuiteSignature(r *authn.Request, secret, timestamp, signedHeaders string) (string, error) {
	_, rawPath, query := authn.SplitTarget(r.Target)
	parameters, err := authn.ParseParameters(query)
	if err != nil {
		return "", err
	}
	path, err := url.PathUnescape(rawPath)
	if err != nil {
		return "", err
	}
	q := &signedRequest{
		date: timestamp[:8], region: "us-east-1", service: "service", timestamp: timestamp,
		signedHeaders: signedHeaders, host: r.Host, path: path, query: canonicalQuery(parameters),
		payload: "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
	}
	if err := q.checkSigned(r.Header); err != nil {
		return "", err
	}
	signature, err := newSigningKey(secret, q).sign(r, q, false)
	return string(signature[:]), err
}
