package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const withClientCA = "tls: {cert: c, key: k, client_ca: ca}"

func fileWithCertificates(server, bucket string) string {
	return "node: {name: n}\nserver: {" + server + "}\nbuckets: [{name: b, s3: {bucket: b}, " + bucket + "}]" + ttlLine
}

func TestKeysOfCertificatesArrive(t *testing.T) {
	c := mustParse(t, fileWithCertificates(
		"trusted_proxies: [10.0.0.1], client_cert_header: true, tls: {client_ca: ca, client_crl: crl, client_hosts: [A.test]}",
		`auth: {enabled: true, certificates: {required: true, claims: [{path: "/${cn}/**"}], write_claims: []}}`), environment())
	if want := (ClientCAs{"ca", "crl", []string{"a.test"}}); !reflect.DeepEqual(c.Server.ClientCAs(), want) || c.Server.SpeaksTLS() {
		t.Errorf("got %+v", c.Server.TLS)
	}
	if own := c.Buckets[0].Auth.Certificates; !own.Required || len(own.Claims) != 1 || own.WriteClaims != nil {
		t.Errorf("got %+v", own)
	}
	if changed, fixed := Compare(c, mustParse(t, string(c.Effective()), environment())); len(changed)+len(fixed) > 0 {
		t.Errorf("the printed configuration differs in %v and %v", changed, fixed)
	}
}

func TestMistakesWithCertificates(t *testing.T) {
	const on = "auth: {enabled: true, certificates: {}}"
	const tokens = "jwt: {algorithm: HS256, secret: " + longSecret + "}"
	for _, c := range []struct{ server, bucket, want string }{
		{"", on, "auth.certificates: needs the CAs"},
		{"tls: {cert: c, key: k, client_crl: l}", "", "client_crl: needs the CAs"},
		{"tls: {cert: c, key: k, client_hosts: [a]}", "", "client_hosts: needs the CAs"},
		{"trusted_proxies: [10.0.0.1], client_cert_header: true", "", "client_cert_header: needs the CAs"},
		{"client_cert_header: true, " + withClientCA, "", "give server.trusted_proxies"},
		{"client_cert_header_name: X-Cert, " + withClientCA, "", "no effect without client_cert_header"},
		{"client_cert_header: true, client_cert_header_name: client-cert-chain", "", "has the CAs above"},
		{"client_cert_header: true, client_cert_header_name: a b", "", "is not a header's name"},
		{"tls: {client_ca: ca}", on, "server.tls.cert: is missing"},
		{"trusted_proxies: [10.0.0.1], client_cert_header: true, tls: {client_ca: ca, key: k}", on, "server.tls.cert: is missing"},
		{withClientCA, "auth: {certificates: {}}", "auth.enabled: is missing"},
		{withClientCA, "auth: {enabled: true, certificates: {claims: []}}", "want at least one condition"},
		{withClientCA, on + ", writes: true", "nobody could write"},
		{
			withClientCA, "writes: true, auth: {enabled: true, " + tokens + ", certificates: {required: true, write_claims: [{path: /a}]}}",
			"nobody could write",
		},
		{withClientCA, "auth: {enabled: true, s3: {enabled: true}, certificates: {}}", "say required: true"},
		{withClientCA, "auth: {enabled: true, s3: {enabled: true}, certificates: {required: true, claims: [{path: /a}]}}", "only S3"},
	} {
		_, _, err := Parse("f", []byte(fileWithCertificates(c.server, c.bucket)), environment())
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s, %s: got %v, want %s", c.server, c.bucket, err, c.want)
		}
	}
}

func TestEveryBucketHidesOneThatRequiresCertificates(t *testing.T) {
	c := mustParse(t, "node: {name: n}\nserver: {"+withClientCA+`}
cache: {ttl: 1h}
buckets:
  - {name: "*", auth: {enabled: false}}
  - {name: b, s3: {bucket: inner}, auth: {enabled: true, public: true, certificates: {required: true}}}`, environment())
	if !c.Views().Hides("inner") {
		t.Error("everybody can read the bucket")
	}
}

// completeCertificates adds the keys that those for certificates require.
func completeCertificates(file, bucket map[string]any) {
	auth, _ := bucket["auth"].(map[string]any)
	server, _ := file["server"].(map[string]any)
	tls, _ := server["tls"].(map[string]any)
	if server["client_cert_header_name"] != nil {
		server["client_cert_header"] = true
	}
	if server["client_cert_header"] != nil {
		server["trusted_proxies"] = []any{"10.0.0.1"}
	}
	if auth["certificates"] != nil || server["client_cert_header"] != nil ||
		tls["client_ca"] != nil || tls["client_crl"] != nil || tls["client_hosts"] != nil {
		orElse(inner(inner(file, "server"), "tls"), map[string]any{"cert": "c", "key": "k", "client_ca": "ca"})
	}
}
