package auth

import (
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"slices"
	"time"
)

// UnsignedPayload is the X-Amz-Content-Sha256 of a body whose hash is unknown.
const UnsignedPayload = unsignedPayload

// Form has the fields of a browser's upload that come before the file, by their names in lower case (S3 API
// reference, "POST Object"). It must have been read completely, with the file's name in place of ${filename}.
type Form map[string]string

// formKeyLife is how long a signing key is valid. The policy says how long the form is.
const formKeyLife = 7 * 24 * time.Hour

// identifyForm verifies the signature of a form's policy, and then the form by its policy.
func (s *SigV4) identifyForm(r *Request) (*Identity, error) {
	if signed, err := readSigned(r); signed != nil || err != nil {
		return nil, &Denied{Reason: TwoCredentials, Err: err}
	}
	signed, err := r.Form.readSigned()
	if signed == nil || err != nil {
		return nil, err
	}
	now := s.now()
	if signed.at.After(now.Add(MaxSkew)) || signed.at.Before(now.Add(-formKeyLife)) {
		return nil, &Denied{Reason: Skewed, Told: WrongClock}
	}
	key := s.keys[signed.accessKey]
	if key == nil {
		return nil, &Denied{Reason: UnknownKey, Told: UnknownAccessKey}
	}
	signing := s.derived.of(key, signed)
	mac := hmacSHA256(signing.key[:], r.Form["policy"])
	if subtle.ConstantTimeCompare([]byte(hex.EncodeToString(mac[:])), []byte(signed.given)) != 1 {
		return nil, &Denied{Reason: BadSignature, Told: WrongSignature}
	}
	s.derived.keep(key, signing)
	if !slices.Contains(key.actions, r.Action) {
		return nil, &Denied{Reason: NoRight, Who: &key.identity}
	}
	policy, err := r.Form.policy()
	if err == nil {
		err = policy.check(r.Form, r.Bucket, now)
	}
	if err != nil {
		return nil, err
	}
	return &key.identity, nil
}

// readSigned parses the fields of the signature. It returns nil for a form without a policy, which is anonymous.
func (f Form) readSigned() (*signedRequest, error) {
	switch {
	case f["awsaccesskeyid"] != "":
		return nil, unsupportedAlgorithm("AWS")
	case f["policy"] == "":
		return nil, nil
	case f["x-amz-security-token"] != "":
		return nil, sessionToken()
	case f["x-amz-algorithm"] != algorithmSigV4:
		return nil, unsupportedAlgorithm(f["x-amz-algorithm"])
	}
	q := &signedRequest{given: f["x-amz-signature"]}
	err := q.setTime(f["x-amz-date"])
	if err == nil {
		err = q.readCredential(f["x-amz-credential"])
	}
	if err == nil && q.given == "" {
		err = errors.New("the form has no x-amz-signature")
	}
	if err != nil {
		return nil, &Denied{Reason: BadRequestSignature, Err: err, Told: BrokenForm}
	}
	return q, nil
}

// policy decodes the form's policy.
func (f Form) policy() (*formPolicy, error) {
	text, err := base64.StdEncoding.DecodeString(f["policy"])
	if err != nil {
		return nil, brokenPolicy("it is not base64")
	}
	return parseFormPolicy(text)
}

// CheckSize refuses a file whose size the form's policy does not allow. The guard must have allowed the form.
func (f Form) CheckSize(bytes int64) error {
	p, err := f.policy()
	switch {
	case err != nil:
		return err
	case bytes < p.smallest:
		return &Denied{Reason: BadForm, Told: SmallFile}
	case bytes > p.largest:
		return &Denied{Reason: BadForm, Told: LargeFile}
	}
	return nil
}
