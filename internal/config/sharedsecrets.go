package config

import "slices"

// checkSharedSecrets refuses a secret that a client holds if it also gives other rights. For a secret of tokens it
// only warns.
func checkSharedSecrets(buckets []*section, c *Config) {
	const (
		remedy     = ": give each its own secret (openssl rand -hex 32)"
		ofSessions = "a client has the secret of sessions.keys, and could make a session with any claims" + remedy
	)
	sessions := mapped(c.Sessions.Keys, func(k SessionKey) string { return string(k.Secret) })
	admins := append(mapped(c.Admin.Tokens, func(t AdminToken) string { return string(t.Token) }),
		string(c.Admin.Token))
	var links []string
	tokens := c.JWT.secrets()
	for i := range c.Buckets {
		links = append(links, c.Buckets[i].Auth.SignedURLs.secrets()...)
		tokens = append(tokens, c.Buckets[i].Auth.JWT.secrets()...)
	}
	for i := range c.Buckets {
		a, s := &c.Buckets[i].Auth, buckets[i].section("auth")
		clients := mapped(a.SigV4, func(k SigV4Key) string { return string(k.SecretKey) })
		switch {
		case shareSecret(clients, sessions):
			s.fail("sigv4", ofSessions)
		case shareSecret(clients, admins):
			s.fail("sigv4", "a client's secret is an admin token, and opens the admin API"+remedy)
		case shareSecret(clients, links):
			s.fail("sigv4", "a client has the secret of signed_urls.keys, and could sign any URL"+remedy)
		case shareSecret(clients, tokens):
			s.doc.warn(s.where("sigv4"), "%s: a client has the secret of a JWT issuer, and could make a token with "+
				"any claims"+remedy, s.key("sigv4"))
		}
		if shareSecret(a.SignedURLs.secrets(), sessions) {
			s.fail("signed_urls", ofSessions)
		}
	}
}

func shareSecret(some, others []string) bool {
	return slices.ContainsFunc(some, func(s string) bool { return s != "" && slices.Contains(others, s) })
}

func (u *SignedURLs) secrets() []string {
	return mapped(u.Keys, func(k SignedURLKey) string { return string(k.Secret) })
}

func (t *Tokens) secrets() (all []string) {
	for _, issuer := range t.Issuers {
		all = append(all, mapped(issuer.Keys, func(k TokenKey) string { return string(k.Secret) })...)
	}
	return all
}
