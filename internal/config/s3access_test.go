package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestClientsThatSignForS3(t *testing.T) {
	const aws, access = "name: acme, s3: {bucket: acme, region: eu-central-1}, ", "auth: {enabled: true, s3: {enabled: true}}"
	for text, want := range map[string]string{
		aws + access:                    "[s3.eu-central-1.amazonaws.com]",
		aws + "writes: true, " + access: "[s3.eu-central-1.amazonaws.com]",
		"name: acme, s3: {bucket: acme, region: us-east-1}, " +
			access: "[s3.us-east-1.amazonaws.com s3.amazonaws.com]",
		`name: "*", s3: {region: cn-north-1}, ` +
			access: "[s3.cn-north-1.amazonaws.com.cn]",
		`name: acme, s3: {bucket: acme, endpoint: "https://S3.example.com:9000"}, ` +
			access: "[s3.example.com]",
		`name: acme, s3: {bucket: acme, endpoint: "https://10.0.0.1"}, ` +
			access: "give the name for which clients sign",
		`name: acme, s3: {bucket: acme, endpoint: "https://10.0.0.1"}, ` +
			`auth: {enabled: true, s3: {enabled: true, hosts: S3.test}}`: "[s3.test]",
		aws + "auth: {enabled: true, s3: {enabled: true, " +
			"hosts: 'https://s3.test'}}": "want a host name",
		"name: other, s3: {bucket: acme}, " +
			access: "say acme",
		"name: acme, s3: {bucket: acme, prefix: a/}, " +
			access: "leave out s3.prefix",
		aws + "path_prefix: /a, " +
			access: "has no effect with auth.s3",
		aws + "index_document: i.html, " +
			access: "has no effect with auth.s3",
		aws + "cache: {on_write: true}, " +
			access: "on_write cannot cache",
		aws +
			"auth: {s3: {enabled: true}}": "auth.enabled: is missing",
		aws + "auth: {enabled: true, s3: {enabled: true}, sigv4: {keys: [{access_key: AKSHOP1, " +
			"secret_key: 0123456789abcdef}]}}": "S3 decides who may do what",
		aws + "auth: {enabled: true, s3: {enabled: true}, " +
			"jwt: {enabled: true}}": "S3 decides who may do what",
		aws + "anonymous_lists: false, passthrough: none, path_prefix: /acme, auth: {enabled: true, " +
			"challenge: s3, jwt: {enabled: false}, s3: {enabled: true}}": "[s3.eu-central-1.amazonaws.com]",
	} {
		c, _, err := parse("f",
			[]byte("cluster: {expect: 1}\njwt: {enabled: true, algorithm: HS256, secret: 0123456789abcdef0123456789abcdef}\n"+
				"buckets: [{"+text+"}]"), environment(), thisHost)
		if err != nil {
			if !strings.Contains(fmt.Sprint(err), want) || strings.HasPrefix(want, "[") {
				t.Errorf("%s: %v, want %s", text, err, want)
			}
			continue
		}
		b := &c.Buckets[0]
		if got := fmt.Sprint(b.Auth.S3.Hosts); got != want || b.Auth.JWT.Enabled {
			t.Errorf("%s: %s, want %s; %+v", text, got, want, b.Auth)
		}
	}
}

func TestAddressingArrives(t *testing.T) {
	for key, want := range map[string]Addressing{
		"": ProbeAddresses, "addressing: auto": ProbeAddresses, "addressing: path": OnlyPathStyle, "addressing: both": BothStyles,
	} {
		text := "node: {name: n}\nbuckets: [{name: acme, s3: {bucket: acme}, auth: {enabled: true, s3: {enabled: true, " + key + "}}}]"
		if got := mustParse(t, text, environment()).Buckets[0].Auth.S3.Addressing; got != want {
			t.Errorf("%q: got %d, want %d", key, got, want)
		}
	}
}

func TestTrust304HasThreeStates(t *testing.T) {
	for key, want := range map[string]*bool{"": nil, "trust_304: true": new(true), "trust_304: false": new(false)} {
		text := "node: {name: n}\nbuckets: [{name: acme, s3: {bucket: acme}, auth: {enabled: true, s3: {enabled: true, " + key + "}}}]"
		if got := mustParse(t, text, environment()).Buckets[0].Auth.S3.Trust304; !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %v, want %v", key, got, want)
		}
	}
}

func TestAStoreWithoutTrust304GetsAWarning(t *testing.T) {
	for _, c := range []struct {
		endpoint, key string
		isWarned      bool
	}{
		{"https://s3.eu-west-1.amazonaws.com", "", false},
		{"https://minio.example.test", "", true},
		{"https://minio.example.test", "trust_304: false", false},
		{"https://minio.example.test", "trust_304: true", false},
	} {
		text := "buckets: [{name: bkt, s3: {bucket: bkt, region: eu-west-1, endpoint: '" + c.endpoint +
			"'}, auth: {enabled: true, s3: {enabled: true, " + c.key + "}}}]"
		_, warnings, err := Parse("rookery.yaml", []byte(text), environment())
		if err != nil || strings.Contains(fmt.Sprint(warnings), "auth.s3.trust_304: true, "+CostOfDistrust) != c.isWarned {
			t.Errorf("got the warnings %v and the error %v, want %+v", warnings, err, c)
		}
	}
}
