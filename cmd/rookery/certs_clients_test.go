package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/clientcert"
	"rookery/internal/lib/cafile"
	"rookery/internal/peer"
)

func certsIn(t *testing.T, dir, arguments string) string {
	t.Helper()
	r := rookery(t, nil, append([]string{"certs", "--dir", dir}, strings.Fields(arguments)...)...)
	return fmt.Sprintf("exit %d: %s%s", r.code, r.stdout, r.stderr)
}

func mustIssue(t *testing.T, dir, arguments string) {
	t.Helper()
	if got := certsIn(t, dir, arguments); !strings.HasPrefix(got, "exit 0") {
		t.Fatal(got)
	}
}

func chainIn(t *testing.T, dir, name string) []*x509.Certificate {
	t.Helper()
	chain, err := cafile.ParseAll([]byte(read(t, dir, name+".crt")))
	if err != nil {
		t.Fatal(err)
	}
	return chain
}

// accepted returns how a node with the directory's files treats each chain.
func accepted(t *testing.T, dir string, chains ...[]*x509.Certificate) (all string) {
	t.Helper()
	trust, err := clientcert.ParseCAs([]byte(read(t, dir, "client-ca.crt")))
	if err == nil {
		err = trust.AddLists([]byte(read(t, dir, "client-ca.crl")))
	}
	if err != nil {
		t.Fatal(err)
	}
	v := clientcert.Verifier{Trust: func() *clientcert.Trust { return trust }, Now: time.Now}
	for _, chain := range chains {
		if who, _, err := v.Verify(&authn.Request{Handshake: &authn.Handshake{Chain: chain}}); err != nil {
			all += " " + authn.AsDenied(err).Reason
		} else {
			all += fmt.Sprint(" ", who.Subject, who.Claims["ou"])
		}
	}
	return all[1:]
}

func TestCertsIssueAndRevokeClients(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "pki")
	mustIssue(t, dir, "--client ann --client bob --ou render")
	first, bob := chainIn(t, dir, "ann"), chainIn(t, dir, "bob")
	mustIssue(t, dir, "--client ann --ou web --force")
	second := chainIn(t, dir, "ann")
	for _, step := range [][2]string{
		{"--client eve", "ann[render] bob[render] ann[web]"},
		{fmt.Sprintf("--revoke 0%X", bob[0].SerialNumber), "ann[render] certificate_revoked ann[web]"},
		{"--revoke ann --client ann --ou new --force", "certificate_revoked certificate_revoked certificate_revoked"},
	} {
		mustIssue(t, dir, step[0])
		if got := accepted(t, dir, first, bob, second); got != step[1] {
			t.Errorf("%s: got %s, want %s", step[0], got, step[1])
		}
	}
	if got := accepted(t, dir, chainIn(t, dir, "ann")); got != "ann[new]" {
		t.Errorf("the replacement: %s", got)
	}
	if err := os.Remove(filepath.Join(dir, "client-ca.crl")); err != nil {
		t.Fatal(err)
	}
	if got := certsIn(t, dir, "--revoke eve"); !strings.Contains(got, "exit 1: ") || !strings.Contains(got, "read the revocation list") {
		t.Errorf("without the list: %s", got)
	}
}

func TestCertsRefuseArgumentsForClients(t *testing.T) {
	dir := madeCerts(t, "rook-0")
	mustIssue(t, dir, "--client ann")
	for arguments, want := range map[string]string{
		"--client ann":               "exists already",
		"--client ../ann":            "not a valid name",
		"--client ca --force":        "not a valid name",
		"--client client-ca --force": "not a valid name",
		"client-ca --force":          "not a valid name",
		"--client rook-0 --force":    "certificate of a node",
		"--revoke nobody":            "no certificate with the name",
		"--client bob rook-1":        "exit 2",
		"--client bob --also a.test": "exit 2",
		"--ou web rook-1":            "exit 2",
	} {
		if got := certsIn(t, dir, arguments); strings.HasPrefix(got, "exit 0") || !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", arguments, got, want)
		}
	}
}

// Not even a cluster that trusts the clients' CA takes a client with a node's name for that node.
func TestClientCertificateIsNoNodes(t *testing.T) {
	dir := madeCerts(t, "rook-1")
	mustIssue(t, dir, "--client rook-0")
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "rook-0.crt"), filepath.Join(dir, "rook-0.key"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(chainIn(t, dir, "ca")[0])
	if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}); err == nil {
		t.Error("the nodes' CA has signed the client")
	}
	roots.AddCert(chainIn(t, dir, "client-ca")[0])
	if _, err := peer.NewIdentity(pair, roots, "", "rook-0", time.Now); err == nil {
		t.Error("the client is a node")
	}
	if got := accepted(t, dir, chainIn(t, dir, "rook-1")); got != clientcert.Invalid {
		t.Errorf("a node as a client: %s", got)
	}
}
