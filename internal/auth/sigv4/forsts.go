package sigv4

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"time"

	"rookery/internal/auth/authn"
)

// VerifyForSTS returns the key that has signed a request for the service sts, with its body. keys has the candidates
// for each access key. The signature must be in the header, and have no session token. The error is a *Denied.
func VerifyForSTS(r *authn.Request, body []byte, keys map[string][]Key, now time.Time) (*Key, error) {
	q, err := readForSTS(r, body)
	if err == nil {
		err = q.checkTime(now)
	}
	if err != nil {
		return nil, err
	}
	candidates := keys[q.accessKey]
	if len(candidates) == 0 {
		return nil, &authn.Denied{Reason: authn.UnknownKey, Told: authn.UnknownAccessKey}
	}
	for i := range candidates {
		switch matches, err := newSigningKey(candidates[i].Secret, q).verify(r, q); {
		case err != nil:
			return nil, q.malformed(err)
		case matches:
			return &candidates[i], nil
		}
	}
	return nil, &authn.Denied{Reason: authn.BadSignature, Told: authn.WrongSignature}
}

// readForSTS ignores X-Amz-Content-Sha256, so that a signature without the body's own hash does not match.
func readForSTS(r *authn.Request, body []byte) (*signedRequest, error) {
	authority, path, query := authn.SplitTarget(r.Target)
	value, err := signatureHeader(r.Header.Values("Authorization"))
	switch {
	case err != nil:
		return nil, err
	case value == "":
		return nil, &authn.Denied{Reason: authn.NoCredentials}
	case len(r.Header.Values("X-Amz-Security-Token")) > 0:
		return nil, &authn.Denied{Reason: authn.NoRight, Err: errors.New("a session cannot make another")}
	}
	sum := sha256.Sum256(body)
	q := &signedRequest{service: serviceSTS, host: cmp.Or(authority, r.Host), payload: hex.EncodeToString(sum[:])}
	credential, err := q.readFields(value)
	if err == nil {
		_, err = q.readTarget(path, query, false)
	}
	if err == nil {
		err = q.readDate(r)
	}
	if err == nil {
		err = q.readCredential(credential)
	}
	if err == nil {
		err = q.checkSigned(r.Header)
	}
	if err != nil {
		return nil, q.malformed(err)
	}
	return q, nil
}
