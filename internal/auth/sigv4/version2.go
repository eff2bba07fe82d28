package sigv4

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
)

// This file verifies links and forms with Signature Version 2, which boto3 makes by default (S3 user guide, "Signing
// and authenticating REST requests"). Such a link signs no host and few parameters. So it is verified for the bucket
// and the name that routing chose, and it is refused if it has anything that its signature leaves out.

const (
	paramKeyV2 = "AWSAccessKeyId"
	// maxLifeV2 limits forms. It is the limit of Version 4, with room for a signer whose clock is a little ahead.
	maxLifeV2 = maxExpires*time.Second + 30*time.Second
)

var errLongLife = errors.New("the signature expires in more than seven days")

// signedInV2 are the parameters of a request for an object that Version 2 signs.
var signedInV2 = []string{
	"acl", "partNumber", "response-cache-control", "response-content-disposition", "response-content-encoding",
	"response-content-language", "response-content-type", "response-expires", "restore", "tagging", "uploadId",
	"uploads", "versionId",
}

// linkV2 has the parts of a link, each by its name.
type linkV2 struct {
	credentials, resource map[string]string
	header                map[string]string // from the header and the query, with names in lower case
}

// readLinkV2 parses a presigned URL with Version 2.
func (q *signedRequest) readLinkV2(r *authn.Request, parameters []authn.Parameter) error {
	if r.Routed.Name == "" {
		return unsupportedAlgorithm("AWS")
	}
	l := linkV2{credentials: map[string]string{}, resource: map[string]string{}, header: map[string]string{}}
	for _, p := range parameters {
		if err := l.addParameter(p); err != nil {
			return err
		}
	}
	if err := l.addHeader(r.Header); err != nil {
		return err
	}
	q.accessKey, q.given = l.credentials[paramKeyV2], l.credentials["Signature"]
	seconds, err := strconv.ParseUint(l.credentials["Expires"], 10, 40)
	if err != nil || q.accessKey == "" || q.given == "" {
		return errors.New("the link needs AWSAccessKeyId, Signature, and Expires in seconds since 1970")
	}
	if token, ok := l.header["x-amz-security-token"]; ok {
		if !q.sessions {
			return sessionToken()
		}
		q.tokens = []string{token}
	}
	// The link has no date and may last for any time, so only the sum of these two has a meaning.
	q.at, q.expires = time.Unix(int64(seconds), 0).Add(-time.Second), time.Second
	q.textV2, q.payload = l.text(r), cmp.Or(l.header["x-amz-content-sha256"], unsignedPayload)
	return checkPayload(q.payload)
}

func (l *linkV2) addParameter(p authn.Parameter) error {
	name, into := p.Name, l.credentials
	switch {
	case isHeaderInV2(strings.ToLower(name)):
		isPadded := p.Value != strings.Trim(p.Value, " \t")
		if isPadded || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(p.Value) {
			return fmt.Errorf("the parameter %.60q is no valid header field", name)
		}
		name, into = strings.ToLower(name), l.header
	case slices.Contains(signedInV2, name):
		if hidesParameter(p.Value) {
			return fmt.Errorf("the value of %s contains another parameter", name)
		}
		into = l.resource
	case name != paramKeyV2 && name != "Signature" && name != "Expires":
		return fmt.Errorf("the parameter %.60q is not signed by Signature Version 2; use Version 4", name)
	}
	if _, isRepeated := into[name]; isRepeated {
		return fmt.Errorf("%.60s must occur exactly once", name)
	}
	into[name] = p.Value
	return nil
}

func isHeaderInV2(name string) bool {
	return name == "content-type" || name == "content-md5" || s3api.IsAmz(name)
}

// hidesParameter reports whether a value gives the same signed text as two parameters. Values are signed without their
// escapes, so the holder of a link could otherwise remove versionId by appending it to the value before it.
func hidesParameter(value string) bool {
	return slices.ContainsFunc(strings.Split(value, "&")[1:], func(rest string) bool {
		name, _, _ := strings.Cut(rest, "=")
		return slices.Contains(signedInV2, name)
	})
}

// addHeader adds the signed fields of a request. They must agree with the parameters of the same names.
func (l *linkV2) addHeader(h authn.Header) error {
	names, err := FieldNames(h)
	for _, field := range names {
		name, values := strings.ToLower(field), h.Values(field)
		if !isHeaderInV2(name) || strings.EqualFold(name, addedByCDN) {
			continue
		}
		inQuery, isInQuery := l.header[name]
		if len(values) != 1 || (isInQuery && inQuery != values[0]) {
			return fmt.Errorf("%.60s has several values in the header and the query", name)
		}
		l.header[name] = values[0]
	}
	return err
}

// text returns the string to sign.
func (l *linkV2) text(r *authn.Request) string {
	text := appendLines(nil, r.Method, l.header["content-md5"], l.header["content-type"], l.credentials["Expires"])
	for _, name := range slices.Sorted(maps.Keys(l.header)) {
		if s3api.IsAmz(name) {
			text = appendLines(text, name+":"+l.header[name])
		}
	}
	text = s3api.AppendPath(text, "/"+r.Routed.Bucket+"/"+r.Routed.Name)
	separator := "?"
	for _, name := range slices.Sorted(maps.Keys(l.resource)) {
		text, separator = append(text, separator+name...), "&"
		if l.resource[name] != "" {
			text = append(text, "="+l.resource[name]...)
		}
	}
	return string(text)
}

// verifyLinkV2 returns the key that has signed a link.
func (s *Verifier) verifyLinkV2(signed *signedRequest, now time.Time) (*storedKey, error) {
	if !now.Before(signed.at.Add(signed.expires)) {
		return nil, &authn.Denied{Reason: authn.Expired, Told: authn.ExpiredURL}
	}
	key, err := s.verifyV2(signed)
	if err == nil && key.token != "" {
		err = key.checkEnd(now)
	}
	return key, err
}

// verifyFormV2 returns the key that has signed a form's policy.
func (s *Verifier) verifyFormV2(r *authn.Request, signed *signedRequest, now time.Time) (*storedKey, error) {
	key, err := s.verifyV2(signed)
	if err == nil && r.Form.CheckPolicy(r.Bucket, now.Add(maxLifeV2)) == nil {
		return nil, &authn.Denied{Reason: authn.BadRequestSignature, Err: errLongLife, Told: authn.BrokenForm}
	}
	return key, err
}

func (s *Verifier) verifyV2(signed *signedRequest) (*storedKey, error) {
	key, err := s.keyOf(signed)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha1.New, []byte(key.secret))
	mac.Write([]byte(signed.textV2))
	if !hmac.Equal(base64.StdEncoding.AppendEncode(nil, mac.Sum(nil)), []byte(signed.given)) {
		return nil, &authn.Denied{Reason: authn.BadSignature, Told: authn.WrongSignature}
	}
	return key, nil
}
