package config

import (
	"slices"
	"testing"
)

func TestSpellingsOfClaims(t *testing.T) {
	for _, c := range []struct {
		text, printed string
		want          []string
	}{
		{"sub", "sub", []string{"sub"}},
		{"kubernetes.io.namespace", "kubernetes.io.namespace", []string{"kubernetes", "io", "namespace"}},
		{"https://acme.com/team", "https://acme.com/team", []string{"https://acme.com/team"}},
		{"a[0]", "a[0]", []string{"a[0]"}},
		{"[]", "[]", []string{"[]"}},
		{"[a,]", "[a,]", []string{"[a,]"}},
		{"[a.b]", "[a.b]", []string{"a.b"}},
		{"[org,team]", "org.team", []string{"org", "team"}},
		{"[kubernetes.io, namespace]", "[kubernetes.io, namespace]", []string{"kubernetes.io", "namespace"}},
		{`["kubernetes.io", 'pod',name]`, "[kubernetes.io, pod, name]", []string{"kubernetes.io", "pod", "name"}},
		{"[https://acme.com/org, team]", "[https://acme.com/org, team]", []string{"https://acme.com/org", "team"}},
	} {
		pattern, problem := parsePath("/u-${" + c.text + "}/**")
		if problem != "" || !slices.Equal(pattern.Segments[0].Claim, c.want) || pattern.String() != "/u-${"+c.printed+"}/**" {
			t.Errorf("%s in a pattern: got %+v and %q, want %q printed as %s", c.text, pattern.Segments, problem, c.want, c.printed)
		}
		user, problem := parseTemplate("user:${"+c.text+"}", nil)
		if problem != "" || !slices.Equal(user[0].Value, c.want) || user.String() != "user:${"+c.printed+"}" {
			t.Errorf("%s in a template: got %q and %q, want %q printed as %s", c.text, user, problem, c.want, c.printed)
		}
	}
}
