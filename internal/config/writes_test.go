package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestWritesNeedAKeyThatMayWrite(t *testing.T) {
	const writes = "buckets: [{name: b, writes: true, s3: {bucket: o}"
	const key = ", auth: {enabled: true, sigv4: {keys: [{access_key: AKSHOP1, secret_key: 0123456789abcdef"
	const token = ", auth: {enabled: true, jwt: {algorithm: HS256, secret: 0123456789abcdef0123456789abcdef"
	const openFGA = `, authorization: {type: openfga, openfga_url: "http://h", openfga_store: S`
	for text, want := range map[string]string{
		writes + openFGA + "}" + key +
			", actions: [write]}]}}}]": "OpenFGA would allow writes to all who may read",
		writes + openFGA + `, openfga_relation: "can_${action}"}` + key + ", actions: [write]}]}}}]": "",
		writes + "}]":           "nobody could write",
		writes + key + "}]}}}]": "nobody could write",
		writes + key + ", actions: [read, list]}]}}}]":          "nobody could write",
		writes + key + ", actions: [write]}]}}}]":               "",
		writes + key + ", actions: [delete]}]}}}]":              "",
		writes + token + "}}}]":                                 "nobody could write",
		writes + token + ", write_claims: [{path: /a/**}]}}}]":  "",
		writes + token + ", delete_claims: [{path: /a/**}]}}}]": "",
		writes + key + ", actions: [write, all]}]}}}]":          "want read, list, write, delete or original",
	} {
		_, _, err := parse("f", []byte("cluster: {expect: 1}\n"+text+ttlLine), environment(), thisHost)
		if got := fmt.Sprint(err); want == "" && err != nil || !strings.Contains(got, want) && want != "" {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
