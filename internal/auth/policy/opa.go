package policy

import (
	"context"
	"encoding/json"
	"errors"
	"unicode/utf8"

	"rookery/internal/auth/authn"
)

// OPAOptions configures an OPA.
type OPAOptions struct {
	PolicyServer Server
	Policy       string // the path below /v1/data, such as "authz/allow"
	// PathPrefix comes before the object's name in the input's path. It begins with a slash and does
	// not end with one; "" is none.
	PathPrefix string
}

// OPA is a rule that queries an Open Policy Agent server (OPA, "REST API", Data API). It caches
// decisions by the whole input. Safe for concurrent use.
type OPA struct {
	client *policyClient
	prefix string
}

var opaProtocol = policyProtocol{
	name: "OPA", requestsTotal: "rookery_opa_requests_total", cachedTotal: "rookery_opa_cached_total",
	undecidedTotal: "rookery_opa_undecided_allowed_total", seconds: "rookery_opa_duration_seconds",
	outages: []int{429, 502, 503, 504}, readDecision: readOPADecision, // a 500 may be a conflict between rules
}

// NewOPA returns the rule. Its idle connections are closed when ctx ends; it can still be used
// after that.
func NewOPA(ctx context.Context, o OPAOptions) (*OPA, error) {
	client, err := o.PolicyServer.connect(ctx, opaProtocol, "v1", "data", o.Policy)
	if err != nil {
		return nil, err
	}
	return &OPA{client, o.PathPrefix}, nil
}

// input is the input document of the policy: Yatagarasu's five fields, and Rookery's own.
type input struct {
	Claims   map[string]any `json:"jwt_claims"`
	Bucket   string         `json:"bucket"`
	Path     string         `json:"path"` // OPAOptions.PathPrefix, a slash, and the object's name or the list's prefix
	Method   string         `json:"method"`
	ClientIP string         `json:"client_ip,omitempty"`
	Action   string         `json:"action"`
	Scheme   string         `json:"scheme"`
	Subject  string         `json:"subject"`
	Issuer   string         `json:"issuer"`
}

func (p *OPA) marshalInput(r *authn.Request, who *authn.Identity) ([]byte, error) {
	if !utf8.ValidString(r.Name) {
		return nil, errors.New("a name that is not UTF-8 cannot be sent to a policy")
	}
	in := input{
		Claims: who.Claims, Bucket: r.Bucket, Path: p.prefix + "/" + r.Name, Method: r.Method,
		Action: r.Action.String(), Scheme: who.SchemeOfRights(), Subject: who.Subject, Issuer: who.Issuer,
	}
	if in.Claims == nil {
		in.Claims = map[string]any{}
	}
	if r.Remote.IsValid() {
		in.ClientIP = r.Remote.Unmap().String()
	}
	return json.Marshal(map[string]any{"input": in})
}

// Allow uses a cached decision, or queries OPA.
func (p *OPA) Allow(ctx context.Context, r *authn.Request, who *authn.Identity) error {
	document, err := p.marshalInput(r, who)
	if err != nil {
		return &authn.Denied{Reason: Failed, Err: err}
	}
	return p.client.allow(ctx, r, document)
}

// readOPADecision parses an answer. {"result": true} and {"result": {"allow": true}} allow the
// request, and the same with false deny it. An answer without a result denies it too: the rule
// is undefined for this input (OPA, "REST API", Data API). A package omits an undefined rule
// from its result, which also denies the request. Anything else, including null, is an error.
func readOPADecision(text []byte) (bool, error) {
	var answer, whole map[string]json.RawMessage
	if err := json.Unmarshal(text, &answer); err != nil || answer == nil {
		return false, errors.New("OPA's answer is not a JSON object")
	}
	result, defined := answer["result"]
	if !defined {
		return false, nil
	}
	if json.Unmarshal(result, &whole) == nil && whole != nil {
		if result, defined = whole["allow"]; !defined {
			return false, nil
		}
	}
	switch string(result) {
	case "true", "false":
		return string(result) == "true", nil
	}
	return false, errors.New("OPA's result is neither a boolean nor an object with a boolean allow")
}
