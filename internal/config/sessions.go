package config

import (
	"slices"
	"time"
)

// Sessions configures temporary S3 credentials, for tokens and for access keys.
type Sessions struct {
	Keys     []SessionKey // the first issues sessions; none: sessions are off
	Lifetime time.Duration
}

// SessionKey seals sessions.
type SessionKey struct {
	ID         string // unique
	Secret     Secret
	SecretFile string // the file that Secret is from; "" for none
}

// section declares the sessions section. tokens have been read before it.
func (c *Sessions) section(tokens *JWT) value {
	return part(keys{
		nested("keys", list(&c.Keys, (*SessionKey).keys, c.checkKey)),
		key("lifetime", duration(&c.Lifetime, time.Hour, 30*time.Minute, 12*time.Hour), "2h",
			"How long a session lasts, even if its token expires sooner"),
	}, wantKeys, func(s *section) { c.check(s, tokens) }).shownIf(func() bool { return len(c.Keys) > 0 })
}

func (k *SessionKey) keys() keys {
	return append(keys{
		key("id", text(&k.ID, keyID, "").must(), "k1",
			"Name of a key for [sessions](../features/sessions.md). The first issues them, and all are accepted. "+
				"Every node needs the same keys"),
	}, orRevocableFile(key("secret", secret(&k.Secret, longEnough(32)).must(), "${SESSION_SECRET}",
		"32 characters or more. Use it nowhere else: it can forge any session"),
		&k.SecretFile, "/secrets/session-key")...)
}

func (c *Sessions) checkKey(k *SessionKey, s *section) {
	if k.ID != "" && slices.ContainsFunc(c.Keys, func(other SessionKey) bool { return other.ID == k.ID }) {
		s.fail("id", "%s is given twice", k.ID)
	}
}

// check requires issuers with an audience. Otherwise any service that has received a token could exchange it.
func (c *Sessions) check(s *section, tokens *JWT) {
	switch {
	case len(c.Keys) == 0:
		*c = Sessions{}
	case tokens.Enabled && slices.ContainsFunc(tokens.Issuers, func(i Issuer) bool { return len(i.Audience) == 0 }):
		s.fail("keys", "tokens for other services could be exchanged: give each issuer in jwt an audience")
	}
}

// sessionsKey declares a bucket's auth.sessions.
func (a *BucketAuth) sessionsKey() keySpec {
	return key("sessions", boolean(&a.Sessions, false).shownIf(func() bool { return a.Sessions }), "true",
		"Accept the sessions of [tokens](../features/sessions.md) and of "+
			"[access keys](../features/sessions.md#assumerole-and-credential-vending) that "+
			"the bucket accepts. Needs `sessions.keys`")
}

// checkSessions refuses sessions in a bucket that would accept none.
func checkSessions(buckets []*section, c *Config) {
	for i := range c.Buckets {
		a := &c.Buckets[i].Auth
		if !a.Sessions {
			continue
		}
		switch s := buckets[i].section("auth"); {
		case len(c.Sessions.Keys) == 0:
			s.fail("sessions", "nobody could get one: give sessions.keys at the top of the file")
		case !a.JWT.Enabled && len(a.SigV4) == 0:
			s.fail("sessions", "a session has the permissions of its token or key, and the bucket accepts no tokens "+
				"and has no sigv4.keys")
		case len(a.JWT.Issuers) > 0:
			s.fail("sessions", "only tokens of the jwt section are exchanged, and the bucket has issuers of its own")
		}
	}
}
