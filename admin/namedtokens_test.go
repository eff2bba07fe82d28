package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// TestEveryRouteAgainstEveryKindOfToken replaces the handlers, so that the status only shows which tokens are admitted.
func TestEveryRouteAgainstEveryKindOfToken(t *testing.T) {
	const anybody, nobody = "none wrong view purge warm", ""
	alsoOpenTo := map[string]string{ // beside the admin token and operators
		"GET /health": anybody, "GET /ready": anybody, "GET /metrics": anybody,
		"GET /admin/cluster": "view", "GET /admin/nodes": "view", "GET /admin/traffic": "view", "GET /admin/objects": "view",
		"GET /admin/ring": "view", "GET /admin/cache/stats": "view", "GET /admin/cache/stats/x": "view",
		"GET /admin/cache/info": "view", "GET /admin/cache/copies": "view", "GET /admin/cache/explain": "view",
		"GET /admin/cache/hottest": "view", "GET /admin/savings": "view", "GET /admin/savings/why": "view",
		"GET /admin/savings/what-if": "view", "GET /admin/cache/purges": "view", "GET /admin/tail": "view",
		"POST /admin/cache/prewarm": "warm", "GET /admin/cache/prewarm/tasks": "view warm",
		"GET /admin/cache/prewarm/x": "view warm", "DELETE /admin/cache/prewarm/x": "warm",
		"POST /admin/cache/purge": "purge", "POST /admin/cache/purge/x": "purge", "GET /admin/cache/purges/x": "view purge",
		"GET /admin/token": "view purge warm", "POST /admin/events/s3": "purge",
		"POST /admin/forget": nobody, "POST /admin/council/new": nobody,
		"POST /admin/reload": nobody, "POST /admin/drain": nobody, "GET /admin/debug/pprof/x": nobody,
	}
	var named []NamedToken
	for _, action := range []string{"view", "purge", "warm"} {
		named = append(named, NamedToken{Name: action, Token: action, Actions: []string{action}})
	}
	settings := NewSettings("admin", nil, nil).WithTokens(named)
	h := New(Options{
		Settings: func() *Settings { return settings }, Log: slog.New(slog.DiscardHandler),
		Operators: func() Operators { return staff{"operator": {Scheme: "jwt", Subject: "ann"}} },
	}).(*handler)
	for i := range h.endpoints {
		e := &h.endpoints[i]
		e.serve = func(http.ResponseWriter, *http.Request) {}
		path := e.path
		if strings.HasSuffix(path, "/") {
			path += "x"
		}
		for _, method := range []string{"GET", "POST", "DELETE"} {
			others, isListed := alsoOpenTo[method+" "+path]
			if responds, _ := e.allows(method); responds != isListed {
				t.Errorf("%s %s exists: %t, want %t", method, path, responds, isListed)
			} else if responds {
				checkAdmitted(t, h, method, path, strings.Fields("admin operator "+others))
			}
		}
	}
}

func checkAdmitted(t *testing.T, h http.Handler, method, path string, admitted []string) {
	t.Helper()
	for token, want := range map[string]int{"none": 401, "wrong": 401, "view": 403, "purge": 403, "warm": 403, "admin": 0, "operator": 0} {
		if slices.Contains(admitted, token) {
			want = http.StatusOK
		}
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), method, path, nil)
		if token != "none" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		h.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s %s with the token %s: got %d, want %d", method, path, token, w.Code, want)
		}
	}
}
