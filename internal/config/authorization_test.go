package config

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"
)

// openFGAFile has a bucket with every key of OpenFGA except secrets, and one with the defaults.
const openFGAFile = `
node: {name: n}
cache: {ttl: 1h}
buckets:
  - name: every
    auth: {enabled: false}
    s3: {bucket: o}
    authorization:
      type: openfga
      openfga_url: https://fga.test/api
      openfga_store: 01STORE
      openfga_model: 01MODEL
      openfga_user: "person:${org.id}/${https://a.test/b.c}"
      openfga_relation: can_${action}
      openfga_object: doc:x-${key}
      openfga_timeout: 1s
      openfga_cache_ttl: 0s
      openfga_fail_mode: closed
      ca_file: /ca.pem
  - {name: few, s3: {bucket: p}, authorization: {type: openfga, openfga_url: "http://fga:8080", openfga_store: S}, auth: {enabled: false}}
`

func TestOpenFGAKeysArrive(t *testing.T) {
	c := mustParse(t, openFGAFile, environment())
	every := &OpenFGA{
		PolicyServer: PolicyServer{URL: "https://fga.test/api", Timeout: time.Second, CAFile: "/ca.pem"},
		Store:        "01STORE", Model: "01MODEL",
		User:     Template{{"person:", []string{"org", "id"}}, {"/", []string{"https://a.test/b.c"}}, {}},
		Relation: Template{{"can_", []string{"action"}}, {}},
		Object:   Template{{"doc:x-", []string{"key"}}, {}},
	}
	few := &OpenFGA{
		PolicyServer: PolicyServer{URL: "http://fga:8080", Timeout: 100 * time.Millisecond, CacheTTL: time.Minute}, Store: "S",
		User:     Template{{"user:", []string{"sub"}}, {}},
		Relation: Template{{Text: "viewer"}},
		Object:   Template{{"", []string{"type"}}, {":", []string{"bucket"}}, {"/", []string{"key"}}, {}},
	}
	for i, want := range []*OpenFGA{every, few} {
		if got := c.Buckets[i].Authorization; !reflect.DeepEqual(got, Authorization{OpenFGA: want}) {
			t.Errorf("got  %+v\nwant %+v", got.OpenFGA, want)
		}
	}
}

func TestBadAuthorizationIsRefused(t *testing.T) {
	const at = "buckets:\n- name: b\n  s3: {bucket: o}\n  authorization: {"
	const fga = at + "type: openfga, openfga_url: http://h, openfga_store: S, "
	const name = "want a type, a colon and an id without blanks and further colons"
	checkRefusals(t, ttlLine, []refusal{
		{at + `opa_url: http://h}`, `4:3: buckets[0].authorization.type: is missing`},
		{at + `type: openfga, openfga_url: http://h}`, `4:3: buckets[0].authorization.openfga_store: is missing`},
		{at + `type: opa, opa_url: http://h}`, `4:3: buckets[0].authorization.opa_policy_path: is missing`},
		{fga + `opa_path: key}`, `4:75: buckets[0].authorization.opa_path: is for type: opa`},
		{
			at + `type: opa, opa_url: http://h, opa_policy_path: a, openfga_user: "a:b"}`,
			`4:69: buckets[0].authorization.openfga_user: is for type: openfga`,
		},
		{
			at + `type: openfga, openfga_url: http://h, openfga_store: a/b}`,
			`4:72: buckets[0].authorization.openfga_store: "a/b": want an id of OpenFGA, such as 01H0H015178Y2V4CX10C2KGHF4`,
		},
		{fga + `openfga_user: "${sub}"}`, `4:89: buckets[0].authorization.openfga_user: ` + name},
		{
			fga + `openfga_user: "user:${a}${b}"}`, `4:89: buckets[0].authorization.openfga_user: ` +
				`want a slash between two values: "a" and "bc" would be read like "ab" and "c"`,
		},
		{fga + `openfga_user: "user:${sub"}`, `4:89: buckets[0].authorization.openfga_user: want ${…} around a name`},
		{
			fga + `openfga_relation: "a b"}`,
			`4:93: buckets[0].authorization.openfga_relation: want the name of a relation, without blanks, colons, # and @`,
		},
		{
			fga + `openfga_object: "file:${path}"}`,
			`4:91: buckets[0].authorization.openfga_object: ${path} is unknown: want one of ${type}, ${bucket}, ${key}`,
		},
		{fga + `openfga_object: "file:a#b"}`, `4:91: buckets[0].authorization.openfga_object: want an object, which has no #`},
	})
}

func TestOPAPath(t *testing.T) {
	for key, want := range map[string]bool{"": false, ", opa_path: key": false, ", opa_path: request": true} {
		text := smallest + `    authorization: {type: opa, opa_url: "http://opa:8181", opa_policy_path: a/b` + key + "}"
		if got := mustParse(t, text, environment()).Buckets[0].OPA.FullPath; got != want {
			t.Errorf("%q: %t", key, got)
		}
	}
}

func TestOPATokenAndCA(t *testing.T) {
	const text = smallest + `
    authorization: {type: opa, opa_url: "https://opa:8181", opa_policy_path: a/b, token: "${OPA_TOKEN}", ca_file: /etc/opa-ca.pem}
`
	c := mustParse(t, text, environment("OPA_TOKEN", "opa-t0ken"))
	if o := c.Buckets[0].OPA; string(o.Token) != "opa-t0ken" || o.CAFile != "/etc/opa-ca.pem" {
		t.Errorf("%q, %q", string(o.Token), o.CAFile)
	}
	printed := c.Effective()
	if bytes.Contains(printed, []byte("opa-t0ken")) || !bytes.Contains(printed, []byte("ca_file: /etc/opa-ca.pem")) {
		t.Errorf("printed:\n%s", printed)
	}
	for _, bad := range []string{"a b", "ä", "***"} {
		_, _, err := Parse("f", []byte(text), environment("OPA_TOKEN", bad))
		if err == nil || !strings.Contains(err.Error(), "buckets[0].authorization.token: ") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

// TestFailModes checks that both kinds of policy servers can fail open, with a warning.
func TestFailModes(t *testing.T) {
	for name, server := range map[string]string{
		"opa_fail_mode":     `type: opa, opa_url: "http://opa:8181", opa_policy_path: a/b`,
		"openfga_fail_mode": `type: openfga, openfga_url: "http://fga:8080", openfga_store: S`,
	} {
		for mode, open := range map[string]bool{"closed": false, "open": true} {
			c, warnings, err := Parse("f", []byte(smallest+"    authorization: {"+server+", "+name+": "+mode+"}"), environment())
			if err != nil {
				t.Fatal(err)
			}
			a := c.Buckets[0].Authorization
			if got := a.OPA != nil && a.OPA.FailOpen || a.OpenFGA != nil && a.OpenFGA.FailOpen; got != open {
				t.Errorf("%s: %s: %t", name, mode, got)
			}
			warned := len(warnings) == 1 &&
				strings.Contains(warnings[0].String(), name+": is open: while the policy server does not answer")
			if warned != open {
				t.Errorf("%s: %s: warnings %v", name, mode, warnings)
			}
		}
	}
}
