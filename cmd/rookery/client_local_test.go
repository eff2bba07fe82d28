package main

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// tokenEcho is an admin listener whose error has its name and the token that it received.
func tokenEcho(t *testing.T, name string, start func(http.Handler) *httptest.Server) (s *httptest.Server, port string) {
	s = start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusTeapot)
		fmt.Fprintf(w, `{"error": {"code": "c", "message": "%s got [%s]"}}`, name, r.Header.Get("Authorization"))
	}))
	t.Cleanup(s.Close)
	_, port, _ = net.SplitHostPort(s.Listener.Addr().String())
	return s, port
}

func TestCommandsFindTheNodeInItsFile(t *testing.T) {
	dir := t.TempDir()
	own, port := tokenEcho(t, "own", httptest.NewServer)
	other, _ := tokenEcho(t, "other", httptest.NewServer)
	secure, securePort := tokenEcho(t, "secure", httptest.NewTLSServer)
	file := func(name, admin string) string {
		return logFile(t, dir, name, "node: {name: n}\nadmin: {"+admin+"}\n"+
			"buckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}, cache: {ttl: 1h}}]")
	}
	packaged := file("rookery.yaml", `address: 0.0.0.0, token: "${ADMIN_TOKEN}", port: `+port)
	logFile(t, dir, "environment", "#ADMIN_TOKEN=old\r\nADMIN_TOKEN=\"filed\"\r\n")
	cert := logFile(t, dir, "cert", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})))
	withTLS := file("tls.yaml", fmt.Sprintf("port: %s, token_file: %q, tls: {cert: %q, key: k}",
		securePort, logFile(t, dir, "token", "secret\n"), cert))
	broken := logFile(t, dir, "broken.yaml", "{")
	faulty := logFile(t, dir, "faulty.yaml", "admin: {token: kept, port: "+port+"}\n"+
		"buckets: [{")
	for _, c := range []struct{ packaged, flags, variable, want string }{
		{packaged, "", "", "own got [Bearer filed]"},
		{"", "--config " + packaged, "", "own got [Bearer filed]"},
		{packaged, "--admin " + own.URL + "/", "", "own got [Bearer filed]"},
		{packaged, "", "ROOKERY_ADMIN=http://localhost:" + port, "own got [Bearer filed]"},
		{packaged, "--token flag", "", "own got [Bearer flag]"},
		{packaged, "", "ROOKERY_TOKEN=set", "own got [Bearer set]"},
		{packaged, "--admin " + other.URL, "", "other got []"},
		{"", "--config " + packaged, "ROOKERY_ADMIN=" + other.URL, "other got []"},
		{packaged, "--config " + withTLS, "", "secure got [Bearer secret]"},
		{faulty, "", "", "own got [Bearer kept]"},
		{faulty, "--admin " + other.URL, "", "other got []"},
		{broken, "--admin " + other.URL, "", "other got []"},
		{packaged, "--config " + broken, "", "broken.yaml:"},
	} {
		var out bytes.Buffer
		name, value, _ := strings.Cut(c.variable, "=")
		p := &process{stdout: &out, stderr: &out, packagedConfig: c.packaged, getenv: func(n string) (string, bool) {
			v, ok := map[string]string{name: value}[n]
			return v, ok
		}}
		if runCommand(t.Context(), strings.Fields("savings "+c.flags), p); !strings.Contains(out.String(), c.want) {
			t.Errorf("%+v: %s", c, &out)
		}
	}
}
