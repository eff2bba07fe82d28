package sts

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/iam"
	"rookery/internal/auth/session"
	"rookery/internal/auth/sigv4"
	"rookery/internal/serve"
)

const (
	assumeRole = "AssumeRole"
	// maxNameBytes limits RoleSessionName. STS allows 64.
	maxNameBytes = 256
)

// assume returns a session for an access key. It looks at the parameters only after the signature, so that it may name
// them in a refusal.
func assume(issuer *session.Issuer, r *serve.Request, wanted *request) (*sigv4.Session, *authn.Identity, *refusal) {
	signed := &authn.Request{Method: r.Method, Target: r.Target, Host: r.Host, Header: r.Header}
	key, err := issuer.Identify(signed, wanted.body)
	if err != nil {
		return nil, nil, refusalOfSignature(authn.AsDenied(err))
	}
	role, refused := parseRole(wanted.role)
	who := &authn.Identity{Scheme: authn.SchemeSigV4, Subject: key.Subject, Assumed: &authn.Assumed{Name: role.Name}}
	if refused != nil {
		return nil, who, refused
	}
	role.AtMost = wanted.atMost
	made, err := issuer.Assume(key, role)
	if err != nil {
		message := fmt.Sprintf("The policy does not fit into a session token of %d bytes.", session.MaxTokenBytes)
		return nil, who, &refusal{http.StatusBadRequest, "PackedPolicyTooLarge", message, session.LargePolicy}
	}
	return made, who, nil
}

func parseRole(form url.Values) (role session.Role, refused *refusal) {
	name := form.Get("RoleSessionName")
	if len(name) > maxNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		message := fmt.Sprintf("RoleSessionName must be a line of text of at most %d bytes.", maxNameBytes)
		return role, invalid("ValidationError", message)
	}
	role.Name = name
	for _, parameter := range slices.Sorted(maps.Keys(form)) {
		if form.Get(parameter) != "" && !isOfRole(parameter) { // SDKs send an empty list as its bare name
			return role, invalid("ValidationError", fmt.Sprintf("The parameter %.64q is not supported.", parameter))
		}
	}
	if !form.Has("Policy") {
		return role, nil
	}
	var err error
	if role.Policy, err = iam.Parse(form.Get("Policy")); err != nil {
		return role, &refusal{http.StatusBadRequest, "MalformedPolicyDocument", err.Error(), badPolicy}
	}
	return role, nil
}

// isOfRole reports whether a parameter is used, or can be ignored because it restricts nothing.
func isOfRole(parameter string) bool {
	switch name, _, _ := strings.Cut(parameter, ".member."); name {
	case "Action", "Version", "DurationSeconds", "Policy", "RoleSessionName",
		"RoleArn", "ExternalId", "SourceIdentity", "Tags", "TransitiveTagKeys":
		return true
	}
	return false
}

// refusalOfSignature returns the response to a request that no configured access key has signed.
func refusalOfSignature(denied *authn.Denied) *refusal {
	r := &refusal{status: http.StatusForbidden, reason: denied.Reason}
	switch denied.Reason {
	case authn.NoCredentials:
		r.code, r.message = "MissingAuthenticationToken", "AssumeRole needs a signature in the header Authorization."
	case authn.UnknownKey:
		r.code, r.message = "InvalidClientTokenId", "No bucket has this access key in auth.sigv4.keys."
	case authn.BadSignature:
		r.code, r.message = "SignatureDoesNotMatch", "The signature is wrong, or does not cover the body."
	case authn.NoRight:
		r.code, r.message = "AccessDenied", "A session cannot make another."
	case sigv4.Skewed:
		r.status, r.code = http.StatusBadRequest, "RequestExpired"
		r.message = "The request's date is more than 15 minutes from the node's time."
	default:
		r.status, r.code = http.StatusBadRequest, "IncompleteSignature"
		r.message = "The request needs a SigV4 signature for the service sts, which covers all x-amz-* headers."
	}
	return r
}
