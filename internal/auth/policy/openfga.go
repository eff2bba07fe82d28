package policy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
)

// The longest user and object that OpenFGA accepts. Longer ones are refused without a query.
const (
	maxUserBytes        = 512
	maxObjectCharacters = 256
)

// OpenFGAOptions configures an OpenFGA.
type OpenFGAOptions struct {
	PolicyServer Server
	Store        string // the store's id
	Model        string // the authorization model's id; "" is the latest
	// User has the names of claims. Subject stands for the claim "sub" of clients without a token.
	User Template
	// Relation has the name "action": read, list, buckets, write or delete.
	Relation Template
	// Object has the names "type", "bucket" and "key". The type is folder for lists and for keys that end
	// with a slash, and otherwise file.
	Object Template
}

// Template is a text with values of a request.
type Template []TemplatePart

// TemplatePart is a text, followed by a value unless it is the last part.
type TemplatePart struct {
	Text  string
	Value []string // the value's name, or the path of a claim; nil for none
}

// OpenFGA is a rule that asks an OpenFGA server whether the client has a relation to the object
// (OpenFGA, "Check API"). It caches decisions by the whole document. Safe for concurrent use.
type OpenFGA struct {
	client *policyClient
	o      OpenFGAOptions
}

var openFGAProtocol = policyProtocol{
	name: "OpenFGA", requestsTotal: "rookery_openfga_requests_total", cachedTotal: "rookery_openfga_cached_total",
	undecidedTotal: "rookery_openfga_undecided_allowed_total", seconds: "rookery_openfga_duration_seconds",
	outages: []int{429, 500, 502, 503, 504}, readDecision: readOpenFGADecision, // a 500 means that its database fails
}

// NewOpenFGA returns the rule. Its idle connections are closed when ctx ends; it can still be used
// after that.
func NewOpenFGA(ctx context.Context, o OpenFGAOptions) (*OpenFGA, error) {
	client, err := o.PolicyServer.connect(ctx, openFGAProtocol, "stores", o.Store, "check")
	if err != nil {
		return nil, err
	}
	return &OpenFGA{client, o}, nil
}

// check is the body of a request to the Check API.
type check struct {
	Tuple tuple  `json:"tuple_key"`
	Model string `json:"authorization_model_id,omitempty"`
}

type tuple struct {
	User     string `json:"user"`
	Relation string `json:"relation"`
	Object   string `json:"object"`
}

// Allow uses a cached decision, or queries OpenFGA. A client without the claims in the user's template is
// refused.
func (f *OpenFGA) Allow(ctx context.Context, r *authn.Request, who *authn.Identity) error {
	if !utf8.ValidString(r.Name) {
		return &authn.Denied{Reason: Failed, Err: errors.New("a name that is not UTF-8 cannot be sent to OpenFGA")}
	}
	user, ok := f.o.User.fill(func(path []string) (string, bool) { return openFGAClaim(who, path) })
	switch {
	case !ok && who.Anonymous():
		return &authn.Denied{Reason: authn.NoCredentials}
	case !ok:
		return &authn.Denied{
			Reason: Refused,
			Err: errors.New("the client has no name for OpenFGA: " +
				"a claim is missing, or is neither text nor a whole number"),
		}
	}
	relation, _ := f.o.Relation.fill(func([]string) (string, bool) { return r.Action.String(), true })
	object, _ := f.o.Object.fill(func(name []string) (string, bool) { return openFGAValue(r, name) })
	if strings.HasSuffix(object, ":") { // the template has only the key, and the request is about the whole bucket
		return &authn.Denied{Reason: Refused, Err: errors.New("the bucket has no name for OpenFGA")}
	}
	if len(user) > maxUserBytes || utf8.RuneCountInString(object) > maxObjectCharacters {
		return &authn.Denied{
			Reason: Refused,
			Err: fmt.Errorf("OpenFGA accepts users of %d bytes and objects of %d characters at most",
				maxUserBytes, maxObjectCharacters),
		}
	}
	document, err := json.Marshal(check{tuple{user, relation, object}, f.o.Model})
	if err != nil {
		return &authn.Denied{Reason: Failed, Err: err}
	}
	return f.client.allow(ctx, r, document)
}

// fill puts the values into the template. It returns false if one is missing.
func (t Template) fill(value func(name []string) (string, bool)) (string, bool) {
	var b strings.Builder
	for _, part := range t {
		b.WriteString(part.Text)
		if part.Value == nil {
			continue
		}
		text, ok := value(part.Value)
		if !ok {
			return "", false
		}
		b.WriteString(text)
	}
	return b.String(), true
}

// openFGAClaim returns a claim as a part of a user's name. A slash in it is escaped too, so that two claims
// with a slash between them are unambiguous.
func openFGAClaim(i *authn.Identity, path []string) (string, bool) {
	if i.Claims == nil && len(path) == 1 && path[0] == "sub" {
		return escapeForOpenFGA(i.Subject, "/"), i.Subject != ""
	}
	text, ok := authn.ClaimText(authn.FindClaim(i.Claims, path))
	// JSON decoding replaces invalid text with U+FFFD.
	ok = ok && text != "" && !strings.ContainsRune(text, utf8.RuneError)
	return escapeForOpenFGA(text, "/"), ok
}

// openFGAValue returns a value for an object's template. A list asks about the folder that contains every
// name with its prefix.
func openFGAValue(r *authn.Request, name []string) (string, bool) {
	key := r.Name
	if r.Action == s3api.List || r.Action == s3api.Buckets {
		key = key[:strings.LastIndexByte(key, '/')+1]
	}
	switch name[0] {
	case "bucket":
		return r.Bucket, true
	case "key":
		return escapeForOpenFGA(key, ""), true
	case "type":
		if key == "" || strings.HasSuffix(key, "/") {
			return "folder", true
		}
		return "file", true
	}
	return "", false
}

// escapeForOpenFGA percent-encodes what a name in OpenFGA must not contain (spaces, control characters, ":" and
// "#"), or what has a meaning there ("*" is everybody), and the percent sign itself.
func escapeForOpenFGA(text, more string) string {
	special := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) ||
			strings.ContainsRune(":#*%", r) || strings.ContainsRune(more, r)
	}
	if !strings.ContainsFunc(text, special) {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if !special(r) {
			b.WriteRune(r)
			continue
		}
		for _, one := range []byte(string(r)) {
			fmt.Fprintf(&b, "%%%02X", one)
		}
	}
	return b.String()
}

// readOpenFGADecision parses an answer. Only {"allowed": true} allows the request. An answer without
// "allowed" denies it, because servers may omit false (ProtoJSON).
func readOpenFGADecision(text []byte) (bool, error) {
	var answer map[string]json.RawMessage
	if err := json.Unmarshal(text, &answer); err != nil || answer == nil {
		return false, errors.New("OpenFGA's answer is not a JSON object")
	}
	switch allowed, given := answer["allowed"]; {
	case !given, string(allowed) == "false":
		return false, nil
	case string(allowed) == "true":
		return true, nil
	}
	return false, errors.New("OpenFGA's answer has no boolean allowed")
}
