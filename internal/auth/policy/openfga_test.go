package policy_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth"
	"rookery/internal/auth/policy"
	"rookery/internal/testkit"
)

func value(text string, name ...string) policy.TemplatePart {
	return policy.TemplatePart{Text: text, Value: name}
}

func newOpenFGA(t *testing.T, o policy.OpenFGAOptions) *policy.OpenFGA {
	t.Helper()
	if o.PolicyServer.Timeout == 0 {
		o.PolicyServer.Timeout = testkit.Patience
	}
	o.PolicyServer.Bucket, o.Store = "b", "S1"
	if o.User == nil {
		o.User = policy.Template{value("user:", "sub"), {}}
	}
	o.Relation = policy.Template{value("can_", "action"), {}}
	if o.Object == nil {
		o.Object = policy.Template{value("", "type"), value(":", "bucket"), value("/", "key"), {}}
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	f, err := policy.NewOpenFGA(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// TestOpenFGAQuestions checks what OpenFGA is asked. No part of a name can change the type, or turn a user
// into everybody or into a set of users.
func TestOpenFGAQuestions(t *testing.T) {
	s := startOPA(t)
	s.set(says200(`{"allowed": true, "resolution": ""}`))
	server := policy.Server{URL: s.URL + "/fga", Token: "fga-t0ken"}
	plain := newOpenFGA(t, policy.OpenFGAOptions{PolicyServer: server})
	two := newOpenFGA(t,
		policy.OpenFGAOptions{PolicyServer: server, Model: "M1", User: policy.Template{value("user:", "org", "id"), value("/", "sub"), {}}})
	keys := newOpenFGA(t, policy.OpenFGAOptions{PolicyServer: server, Object: policy.Template{value("doc:", "key"), {}}})
	request := func(action auth.Action, name string) *auth.Request {
		return &auth.Request{Method: "GET", Bucket: "b", Action: action, Name: name, Header: http.Header{}}
	}
	user := func(claims map[string]any) *auth.Identity { return &auth.Identity{Scheme: "jwt", Claims: claims} }
	for _, c := range []struct {
		rule *policy.OpenFGA
		r    *auth.Request
		who  *auth.Identity
		want string // the tuple; "" if the request is refused without a query
	}{
		{plain, request(auth.Read, "a/o.png"), ann, "user:ann can_read file:b/a/o.png"},
		{plain, request(auth.Read, "a/"), ann, "user:ann can_read folder:b/a/"},
		{plain, request(auth.List, "a/b/c"), ann, "user:ann can_list folder:b/a/b/"},
		{plain, request(auth.List, "abc"), ann, "user:ann can_list folder:b/"},
		{plain, request(auth.Buckets, ""), ann, "user:ann can_buckets folder:b/"},
		{plain, request(auth.Read, "a b:c#d*e%20ü@|\n"), ann, "user:ann can_read file:b/a%20b%3Ac%23d%2Ae%2520ü@|%0A"},
		{plain, request(auth.Read, "o"), user(map[string]any{"sub": "*"}), "user:%2A can_read file:b/o"},
		{plain, request(auth.Read, "o"), user(map[string]any{"sub": "g#member"}), "user:g%23member can_read file:b/o"},
		{plain, request(auth.Read, "o"), user(map[string]any{"sub": "auth0|7"}), "user:auth0|7 can_read file:b/o"},
		{plain, request(auth.Read, "o"), &auth.Identity{Scheme: "sigv4", Subject: "shop"}, "user:shop can_read file:b/o"},
		{
			two, request(auth.Read, "o"), user(map[string]any{"sub": "c", "org": map[string]any{"id": "a/b"}}),
			"user:a%2Fb/c can_read file:b/o",
		},
		{two, request(auth.Read, "o"), ann, ""},
		{plain, request(auth.Read, "o"), user(map[string]any{"sub": ""}), ""},
		{plain, request(auth.Read, "o"), user(map[string]any{"sub": []any{"ann"}}), ""},
		{plain, request(auth.Read, "o"), user(map[string]any{"sub": strings.Repeat("x", 508)}), ""},
		{plain, request(auth.Read, "o"), noOne, ""},
		{plain, request(auth.Read, "\xff"), ann, ""},
		{keys, request(auth.List, "a/"), ann, "user:ann can_list doc:a/"},
		{keys, request(auth.List, "a"), ann, ""},
		{plain, request(auth.Read, strings.Repeat("ü", 249)), ann, "user:ann can_read file:b/" + strings.Repeat("ü", 249)},
		{plain, request(auth.Read, strings.Repeat("ü", 250)), ann, ""},
	} {
		before := s.count()
		err := c.rule.Allow(t.Context(), c.r, c.who)
		if c.want == "" {
			if err == nil || s.count() != before {
				t.Errorf("%q: %v after %d questions, want it refused without one", c.r.Name, err, s.count()-before)
			}
			continue
		}
		part := strings.Split(c.want, " ")
		want := `{"tuple_key":{"user":"` + part[0] + `","relation":"` + part[1] + `","object":"` + part[2] + `"}}`
		if c.rule == two {
			want = strings.TrimSuffix(want, "}") + `,"authorization_model_id":"M1"}`
		}
		if err != nil || s.count() != before+1 || s.asked[before] != want {
			t.Errorf("%q: %v, asked %q, want %s", c.r.Name, err, s.asked[before:], want)
		}
	}
	if s.target != "POST /fga/stores/S1/check" {
		t.Error(s.target)
	}
	if why := whyNot(t, plain.Allow(t.Context(), readOf("o"), noOne)); why != auth.NoCredentials {
		t.Errorf("a client without credentials: %s", why)
	}
}

// TestOpenFGAFailsClosed checks that every answer except a valid "allowed" refuses the request, and that
// only decisions are cached.
func TestOpenFGAFailsClosed(t *testing.T) {
	for _, c := range []struct {
		name   string
		answer http.HandlerFunc
		reason string
		cached bool
	}{
		{"yes", says200(`{"allowed": true}`), "", true},
		{"no", says200(`{"allowed": false, "resolution": ""}`), policy.Refused, true},
		{"no, left out", says200(`{}`), policy.Refused, true},
		{"another case", says200(`{"Allowed": true}`), policy.Refused, true},
		{"a word", says200(`{"allowed": "true"}`), policy.Failed, false},
		{"null", says200(`{"allowed": null}`), policy.Failed, false},
		{"no object", says200(`true`), policy.Failed, false},
		{"nothing", says200(``), policy.Failed, false},
		{"an unknown type", func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, `{"code": "validation_error", "message": "type 'file' not found", "allowed": true}`)
		}, policy.Failed, false},
		{"a broken connection", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, policy.Failed, false},
	} {
		s := startOPA(t)
		s.set(c.answer)
		f := newOpenFGA(t, policy.OpenFGAOptions{PolicyServer: policy.Server{URL: s.URL, TTL: time.Minute}})
		for range 2 {
			err := f.Allow(t.Context(), readOf("o"), ann)
			if why := whyNot(t, err); why != c.reason {
				t.Errorf("%s: %q, want %q", c.name, why, c.reason)
			}
			if c.name == "an unknown type" && !strings.Contains(err.Error(), "type 'file' not found") {
				t.Errorf("%v does not say what is wrong", err)
			}
		}
		if cached := s.count() == 1; cached != c.cached {
			t.Errorf("%s: asked %d times", c.name, s.count())
		}
	}
}

// TestPolicyServersFailOpen checks that FailOpen allows requests while a server has an outage, counts them and
// caches nothing. Answers that a client may cause with its query, and denials, refuse the request.
func TestPolicyServersFailOpen(t *testing.T) {
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	for _, c := range []struct {
		name         string
		answer       http.HandlerFunc
		opa, openFGA string // the reasons of the refusals; "" if the request is allowed
	}{
		{"503", status(503), "", ""},
		{"429", status(429), "", ""},
		{"500", status(500), policy.Failed, ""},
		{"400", status(400), policy.Failed, policy.Failed},
		{"a redirect", status(302), policy.Failed, policy.Failed},
		{"a broken connection", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "", ""},
		{"garbage", says200(`garbage`), policy.Failed, policy.Failed},
		{"no", says200(`{"result": false, "allowed": false}`), policy.Refused, policy.Refused},
	} {
		s, set := startOPA(t), metrics.NewSet()
		s.set(c.answer)
		server := policy.Server{URL: s.URL, TTL: time.Minute, FailOpen: true, Metrics: set}
		opa, openFGA := newOPA(t, server), newOpenFGA(t, policy.OpenFGAOptions{PolicyServer: server})
		for _, one := range []struct {
			rule         auth.Rule
			want, metric string
		}{
			{opa, c.opa, "rookery_opa_undecided_allowed_total"}, {openFGA, c.openFGA, "rookery_openfga_undecided_allowed_total"},
		} {
			if why := whyNot(t, one.rule.Allow(t.Context(), readOf("o"), ann)); why != one.want {
				t.Errorf("%s: %T: %q, want %q", c.name, one.rule, why, one.want)
			}
			if n := set.GetOrCreateCounter(one.metric + `{bucket="b"}`).Get(); (n == 1) != (one.want == "") {
				t.Errorf("%s: %s is %d", c.name, one.metric, n)
			}
		}
		write := &auth.Request{Method: "PUT", Bucket: "b", Action: auth.Write, Name: "o", Header: http.Header{}}
		if why := whyNot(t, opa.Allow(t.Context(), write, ann)); why == "" {
			t.Errorf("%s: a write was allowed", c.name)
		}
		if c.opa == "" {
			s.set(says200(`{"result": false}`))
			if why := whyNot(t, opa.Allow(t.Context(), readOf("o"), ann)); why != policy.Refused {
				t.Errorf("%s: after the outage: %q", c.name, why)
			}
		}
	}
	down := policy.Server{URL: "http://" + testkit.RefusingAddress(t), FailOpen: true}
	f := newOpenFGA(t, policy.OpenFGAOptions{PolicyServer: down})
	if why := whyNot(t, f.Allow(t.Context(), readOf("o"), noOne)); why != auth.NoCredentials {
		t.Errorf("a client without credentials: %q", why)
	}
}
