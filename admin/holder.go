package admin

import "net/http"

// Holder is the response to GET /admin/token: what the request's token is, and what it allows.
type Holder struct {
	// Kind is "admin", "named" for one of admin.tokens, or "operator" for an operator's own token.
	Kind    string   `json:"kind"`
	Name    string   `json:"name"` // of a named token, or an operator's subject
	Actions []string `json:"actions"`
	Buckets []string `json:"buckets"` // null for all
}

func holder(w http.ResponseWriter, r *http.Request) {
	v := Holder{Kind: "admin", Actions: []string{actionView, actionPurge, actionWarm}}
	switch viewer := viewerOf(r.Context()); {
	case viewer == nil:
	case viewer.named == nil:
		v.Kind, v.Name = "operator", viewer.subject
	default:
		v.Kind, v.Name, v.Actions = "named", viewer.named.Name, viewer.named.Actions
		if !viewer.named.covers("") {
			v.Buckets = viewer.named.Buckets
		}
	}
	writeJSON(w, http.StatusOK, v)
}
