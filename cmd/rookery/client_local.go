package main

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"rookery/internal/config"
	"rookery/internal/lib/savedtext"
)

const (
	packagedConfig = "/etc/rookery/rookery.yaml"
	defaultAdmin   = "http://127.0.0.1:9080"
)

// localAdmin is what a node's file says about its admin listener. The zero value stands for no file.
type localAdmin struct {
	base        baseURL
	token       string
	certificate *x509.Certificate // nil without TLS
	fault       error             // of a file that --config names, if it does not tell the address
	// fileErrors are the errors in the file, which the running node has refused or not read yet.
	fileErrors config.Errors
}

// AfterApply is kong's hook. It completes the flags from the node's file. The file's token is only for the file's own
// address.
func (f *nodeFlags) AfterApply(p *process) error { //nolint:unparam // kong requires the result
	local, err := readLocalAdmin(cmp.Or(f.Config, p.packagedConfig), p.getenv)
	switch {
	case err != nil && f.Config != "":
		f.local.fault = fmt.Errorf("--config: %w", err)
	case err == nil && (f.Admin == "" || local.isAt(f.Admin)):
		f.Admin, f.local = local.base, local
	case err != nil:
		f.local.fileErrors, _ = errors.AsType[config.Errors](err)
	}
	f.Admin = cmp.Or(f.Admin, defaultAdmin)
	return nil
}

// isAt reports whether a URL names the listener. Without TLS, localhost stands for 127.0.0.1. The caller must then
// connect to l.base, because another program may have the same port at ::1.
func (l *localAdmin) isAt(u baseURL) bool {
	return u == l.base || strings.Replace(string(u), "http://localhost:", "http://127.0.0.1:", 1) == string(l.base)
}

// readLocalAdmin also reads a file with errors, unless they concern the admin listener.
func readLocalAdmin(path string, getenv config.Getenv) (localAdmin, error) {
	text, err := readConfigFile(path)
	if err != nil {
		return localAdmin{}, err
	}
	getenv = withEnvironmentFile(filepath.Join(filepath.Dir(path), "environment"), getenv)
	cfg, _, err := config.Parse(path, text, getenv)
	if err == nil {
		return localAdminOf(&cfg.Admin), nil
	}
	a := config.ParseAdmin(text, getenv)
	if a == nil {
		return localAdmin{}, err
	}
	local := localAdminOf(a)
	local.fileErrors, _ = errors.AsType[config.Errors](err)
	return local, nil
}

func localAdminOf(a *config.Admin) localAdmin {
	host, scheme := a.Address, "http://"
	if ip := net.ParseIP(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	local := localAdmin{token: string(a.Token)}
	if a.TokenFile != "" {
		local.token, _ = readSecret(a.TokenFile) // a flag may have the token, and the node says if none does
	}
	if a.TLS != nil {
		scheme, local.certificate = "https://", readCertificate(a.TLS.Cert)
	}
	local.base = baseURL(scheme + net.JoinHostPort(host, strconv.Itoa(a.Port)))
	return local
}

// withEnvironmentFile adds the variables of the file that systemd reads for the node, if it can be read.
func withEnvironmentFile(path string, getenv config.Getenv) config.Getenv {
	text, _ := os.ReadFile(path)
	values := map[string]string{}
	for line := range strings.Lines(savedtext.Text(text)) {
		name, value, _ := strings.Cut(line, "=")
		value = strings.TrimSpace(value)
		if n := len(value); n >= 2 && value[0] == value[n-1] && strings.ContainsAny(value[:1], `"'`) {
			value = value[1 : n-1]
		}
		values[strings.TrimSpace(name)] = value
	}
	return func(name string) (string, bool) {
		if value, ok := getenv(name); ok {
			return value, true
		}
		value, ok := values[name]
		return value, ok
	}
}

// readCertificate returns the first certificate of a file, or nil.
func readCertificate(path string) *x509.Certificate {
	text, _ := os.ReadFile(path)
	block, _ := pem.Decode(savedtext.PEM(text))
	if block == nil {
		return nil
	}
	certificate, _ := x509.ParseCertificate(block.Bytes)
	return certificate
}

// trust makes a client accept the listener's own certificate, which rarely names the loopback address.
func (l *localAdmin) trust(c *tls.Config) {
	if l.certificate == nil {
		return
	}
	c.RootCAs = x509.NewCertPool()
	c.RootCAs.AddCert(l.certificate)
	if names := l.certificate.DNSNames; len(names) > 0 {
		c.ServerName = strings.Replace(names[0], "*", "node", 1)
	} else if ips := l.certificate.IPAddresses; len(ips) > 0 {
		c.ServerName = ips[0].String()
	}
}
