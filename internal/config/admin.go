package config

import (
	"net"
	"slices"
	"strconv"
	"strings"
)

// Admin is the operators' listener.
type Admin struct {
	Address string
	Port    int
	Token   Secret // "" closes all endpoints that need a token
	// TokenFile is the file that Token is from; "" for none.
	TokenFile string
	Tokens    []AdminToken
	TLS       *AdminTLS // nil: none
}

// AdminTLS names PEM files for the operators' listener. Changed files are used without a restart.
type AdminTLS struct {
	Cert, Key string
	ClientCA  string // "" if clients need no certificate
}

// Listen returns the host:port to listen on.
func (a *Admin) Listen() string { return net.JoinHostPort(a.Address, strconv.Itoa(a.Port)) }

// Exposed reports whether other machines may reach the listener.
func (a *Admin) Exposed() bool { return !isLoopback(a.Address) }

func (a *Admin) keys() keys {
	token := key("token", secret(&a.Token, inHeader).live(), "${ADMIN_TOKEN}",
		"Opens all of `/admin/`. Visible ASCII without spaces")
	return slices.Concat(keys{
		key("address", text(&a.Address, host, "127.0.0.1"), "10.0.0.1",
			"Listening address for health, metrics and the admin API"),
		key("port", integer(&a.Port, 9080, maxPort), "9081", "Listening port"),
	}, orRevocableFile(token, &a.TokenFile, "/secrets/admin-token"), keys{
		nested("tokens", list(&a.Tokens, (*AdminToken).keys, a.checkToken).live()),
		nested("tls", optional(&a.TLS, (*AdminTLS).keys, a.checkTLS)),
	})
}

func (t *AdminTLS) keys() keys {
	return keys{
		key("cert", text(&t.Cert, filePath, ""), "/tls/admin.crt",
			"PEM certificate. Needs `key`. The port then requires TLS 1.3"),
		key("key", text(&t.Key, filePath, ""), "/tls/admin.key", "PEM private key"),
		key("client_ca", text(&t.ClientCA, filePath, ""), "/tls/operators.crt",
			"CAs (PEM) from which every client needs a certificate"),
	}
}

func (a *Admin) checkTLS(t *AdminTLS, s *section) {
	switch {
	case *t == AdminTLS{}:
		a.TLS = nil
	case t.Cert == "" || t.Key == "":
		s.doc.fail(s.at, "%s: want both cert and key", s.path)
	}
}

// inHeader refuses secrets that do not fit into a header.
func inHeader(secret string) (problem string) {
	if strings.ContainsFunc(secret, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "want visible ASCII characters without spaces: it travels in a header"
	}
	return ""
}
