package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const loopbackCA = "directory: 'https://127.0.0.1:1/dir'"

func TestACME(t *testing.T) {
	cfg := mustParse(t, "server: {tls: {acme: {domains: [A.test., b.test], accept_terms: true, email: a@b.test, ca_file: ca.pem, "+
		loopbackCA+"}}}"+oneBucket, environment())
	want := &ACME{
		Domains: []string{"a.test", "b.test"}, Email: "a@b.test", AcceptTerms: true, Directory: "https://127.0.0.1:1/dir", CAFile: "ca.pem",
	}
	if !reflect.DeepEqual(cfg.Server.TLS.ACME, want) {
		t.Errorf("got %+v", cfg.Server.TLS.ACME)
	}
}

func TestRefusedACME(t *testing.T) {
	var many []string
	for i := range maxDomains + 1 {
		many = append(many, fmt.Sprintf("n%d.test", i))
	}
	with := func(keys string) string { return "acme: {accept_terms: true, " + loopbackCA + ", " + keys + "}" }
	for keys, want := range map[string]string{
		with("email: a@b.test"):                             "domains: is missing",
		with("domains: []"):                                 "want at least one",
		with("domains: ['*.a.test']"):                       "wildcards",
		with("domains: [127.0.0.1]"):                        "not a name for a certificate",
		with("domains: [a_b.test]"):                         "not a name for a certificate",
		with("domains: ['a.test:443']"):                     "not a domain name",
		with("domains: [a.test, A.test]"):                   "twice",
		with("domains: [" + strings.Join(many, ",") + "]"):  "at most 100",
		with("domains: [a.test], email: 'A <a@b.test>'"):    "not an email address",
		"cert: c, key: k, " + with("domains: [a.test]"):     "not both",
		"acme: {domains: [a.test], " + loopbackCA + "}":     "accept_terms: is missing",
		"acme: {accept_terms: false, " + loopbackCA + "}":   "want true",
		"acme: {directory: 'http://127.0.0.1:1/directory'}": "want a URL with https",
	} {
		_, _, err := Parse("f", []byte("server: {tls: {"+keys+"}}"+oneBucket), environment())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %v, want %q", keys, err, want)
		}
	}
}
