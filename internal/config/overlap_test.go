package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

func TestOverlappingBuckets(t *testing.T) {
	const (
		keys   = "auth: {enabled: true, sigv4: {keys: [{access_key: AKID, secret_key: 0123456789abcdef}]}}"
		other  = "auth: {enabled: true, sigv4: {keys: [{access_key: OTHER, secret_key: 0123456789abcdef}]}}"
		office = "ip_filter: {allowlist: [192.0.2.0/24]}"
		opa    = "authorization: {type: opa, opa_url: 'http://opa', opa_policy_path: a/b}"
		tokens = "auth: {enabled: true, jwt: {algorithm: HS256, secret: " + longSecret
		every  = `name: "*", s3: {}`
		pay    = "name: pay, s3: {bucket: acme}, "
		hides  = `"*" hides the S3 bucket acme`
	)
	for _, c := range []struct {
		name    string
		buckets []string
		hidden  []string
		warning string // "" for none
	}{
		{"credentials", []string{every, pay + keys}, []string{"acme"}, ""},
		{"the other order", []string{pay + keys, every}, []string{"acme"}, ""},
		{"addresses", []string{every, pay + office}, []string{"acme"}, ""},
		{"a policy server", []string{every, pay + opa}, []string{"acme"}, ""},
		{"* checks only addresses", []string{every + ", " + office, pay + keys}, []string{"acme"}, ""},
		{"* has other keys", []string{every + ", " + other, pay + keys}, []string{"acme"}, hides},
		{"* has tokens", []string{every + ", " + tokens + "}}", pay + keys}, []string{"acme"}, hides},
		{
			"further claims",
			[]string{every + ", " + tokens + "}}", pay + tokens + ", claims: [{path: /a}]}}"},
			[]string{"acme"},
			hides,
		},
		{
			"the same keys, and addresses",
			[]string{every + ", " + keys, pay + keys + ", " + office},
			[]string{"acme"},
			hides,
		},
		{
			"the same keys, and a policy server",
			[]string{every + ", " + keys, pay + keys + ", " + opa},
			[]string{"acme"},
			hides,
		},
		{
			"two parts with other keys",
			[]string{every + ", " + other, pay + keys, "name: hr, s3: {bucket: acme, prefix: hr/}, " + keys},
			[]string{"acme", "acme"},
			hides,
		},
		{"a part", []string{every, "name: pay, s3: {bucket: acme, prefix: hr/}, " + keys}, []string{"acme"}, ""},
		{
			"a replica",
			[]string{every, "name: pay, s3: {bucket: acme, replicas: [{name: r, bucket: copy}]}, " + keys},
			[]string{"acme", "copy"},
			"",
		},
		{
			"an endpoint of AWS", []string{
				every, "name: pay, s3: {bucket: acme, endpoint: 'https://s3.eu-west-1.amazonaws.com'}, " + keys,
			}, []string{"acme"}, "",
		},
		{
			"two spellings", []string{
				`name: "*", s3: {endpoint: 'http://S3.test'}`, "name: pay, s3: {bucket: acme, endpoint: 'https://s3.test:443'}, " + keys,
			}, []string{"acme"}, "",
		},
		{
			"loopback", []string{
				`name: "*", s3: {endpoint: 'http://localhost:9'}`, "name: pay, s3: {bucket: acme, endpoint: 'http://127.0.0.1:9'}, " + keys,
			}, []string{"acme"}, "",
		},

		{"no rules", []string{every, "name: pay, s3: {bucket: acme}"}, nil, ""},
		{"the same addresses", []string{every + ", " + office, pay + office}, nil, ""},
		{"the same keys", []string{every + ", " + keys, pay + keys}, nil, ""},
		{"the same policy server", []string{every + ", " + keys + ", " + opa, pay + keys + ", " + opa}, nil, ""},
		{"another challenge", []string{every + ", " + tokens + "}}", pay + tokens + "}, challenge: bearer}"}, nil, ""},
		{"other keys under the same name", []string{every + ", " + other, "name: acme, s3: {bucket: acme}, " + keys}, nil, ""},
		{"the same name", []string{every, "name: acme, s3: {bucket: acme}, " + keys}, nil, ""},
		{"the name of another bucket", []string{every, pay + keys, "name: acme, s3: {bucket: else}"}, nil, ""},
		{"* shows another part", []string{`name: "*", s3: {prefix: www/}`, "name: pay, s3: {bucket: acme, prefix: hr/}, " + keys}, nil, ""},
		{"two parts", []string{"name: a, s3: {bucket: acme, prefix: a/}", "name: b, s3: {bucket: acme, prefix: b/}, " + keys}, nil, ""},
		{"two servers", []string{"name: a, s3: {bucket: acme, endpoint: 'http://s3.test'}", pay + keys}, nil, ""},

		{
			"* has other keys, and the entry is public",
			[]string{every + ", " + other, pay + strings.Replace(keys, "true", "true, public: true", 1) + ", " + office},
			nil,
			`the buckets "pay" and "*" both show objects of the S3 bucket acme, with different auth, ip_filter:`,
		},
		{"S3 decides for *", []string{every + ", auth: {enabled: true, s3: {enabled: true}}", pay + keys}, nil, "different auth"},
		{"* is stricter", []string{every + ", " + keys, "name: pay, s3: {bucket: acme}"}, nil, `"pay" and "*"`},
		{"* allows lists", []string{every + ", anonymous_lists: true", "name: pay, s3: {bucket: acme}"}, nil, "different anonymous_lists:"},
		{
			"* has another endpoint",
			[]string{every, "name: pay, s3: {bucket: acme, endpoint: 'http://s3.test'}, " + keys},
			nil, "if both endpoints lead to the same S3",
		},
		{
			"two names",
			[]string{"name: a, s3: {bucket: acme}, " + office, pay + opa},
			nil,
			`"pay" and "a" both show objects of the S3 bucket acme, with different authorization, ip_filter:`,
		},
		{"a part and the whole", []string{pay + keys, "name: a, s3: {bucket: acme, prefix: a/}"}, nil, `"a" and "pay"`},
		{
			"the replica of another", []string{
				"name: a, s3: {bucket: else, replicas: [{name: r, bucket: acme}]}", pay + keys,
			}, nil, `"pay" and "a"`,
		},
	} {
		text := "node: {name: n}\nbuckets:\n"
		for _, keys := range c.buckets {
			text += "- {" + testkit.Stated(keys) + "}\n"
		}
		cfg, warnings, err := Parse("f", []byte(text+noProxies+ttlLine), environment())
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		if got := cfg.Views().Hidden(); !slices.Equal(got, c.hidden) {
			t.Errorf("%s: hidden are %q, want %q", c.name, got, c.hidden)
		}
		if len(warnings) != min(len(c.warning), 1) || !strings.Contains(fmt.Sprint(warnings), c.warning) {
			t.Errorf("%s: warnings %v, want %q", c.name, warnings, c.warning)
		}
	}
}

func TestOrderOfRulesHidesNoBucket(t *testing.T) {
	const (
		secret = "secret_key: 0123456789abcdef"
		issuer = "algorithm: HS256, secret: " + longSecret
		isSub  = "{claim: sub, operator: exists}"
	)
	auth := func(keys string) string { return "auth: {enabled: true, " + keys + "}" }
	tokens := func(keys string) string { return auth("jwt: {" + issuer + ", " + keys + "}") }
	withKey := auth("sigv4: {keys: [{access_key: AKID, " + secret + "}]}")
	for _, c := range []struct {
		rules, one, two string
		isOrdered       bool
	}{
		{
			rules: auth("sigv4: {keys: [%s]}"),
			one:   "{access_key: ONE, " + secret + "}", two: "{access_key: TWO, " + secret + "}",
		},
		{rules: auth("sigv4: {keys: [{access_key: ONE, " + secret + ", actions: [%s]}]}"), one: "read", two: "list"},
		{
			rules: auth("signed_urls: {keys: [%s]}"),
			one:   "{id: a, secret: a" + longSecret + "}", two: "{id: b, secret: b" + longSecret + "}",
		},
		{
			rules: auth("jwt: {issuers: [%s]}"),
			one:   "{issuer: a, audience: x, " + issuer + "a}", two: "{issuer: b, audience: x, " + issuer + "b}",
		},
		{rules: tokens("audience: [%s]"), one: "a", two: "b"},
		{rules: tokens("claims: [%s]"), one: isAdmin, two: isSub},
		{rules: tokens("claims: [{not: {or: [%s]}}]"), one: isAdmin, two: isSub},
		{rules: tokens("claims: [{claim: role, operator: in, value: [%s]}]"), one: "a", two: "b"},
		{rules: tokens("claims: [{path: [%s]}]"), one: "/a", two: "/b"},
		{rules: withKey + ", ip_filter: {allowlist: [%s]}", one: "192.0.2.0/24", two: "198.51.100.0/24"},
		{rules: tokens("claims: [{claim: [%s], operator: exists}]"), one: "a", two: "b", isOrdered: true},
	} {
		both := c.one + ", " + c.two
		for list, wantHidden := range map[string]bool{both: false, c.two + ", " + c.one: c.isOrdered, c.one: true} {
			text := fmt.Sprintf(
				"node: {name: n}\nbuckets:\n- {name: '*', s3: {}, %s}\n- {name: pay, s3: {bucket: acme}, %s}\n",
				fmt.Sprintf(c.rules, both), fmt.Sprintf(c.rules, list))
			cfg, warnings, err := Parse("f", []byte(text+noProxies+ttlLine), environment())
			if err != nil {
				t.Errorf("%s: %v", text, err)
				continue
			}
			isHidden, isWarned := cfg.Views().Hides("acme"), strings.Contains(fmt.Sprint(warnings), "S3 bucket acme")
			if isHidden != wantHidden || isWarned != wantHidden {
				t.Errorf("%s: got hidden %t and warnings %v, want both %t", text, isHidden, warnings, wantHidden)
			}
		}
	}
}
