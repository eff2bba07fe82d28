package config

import (
	"maps"
	"slices"

	"rookery/internal/object"
)

// RevokedBy returns c without the credentials that are gone from waiting, a valid configuration that needs a restart.
// A holder that is in both gets its secret from waiting, and only the actions that both allow. Nobody gains a right,
// because a new right may rely on a setting that waits for the restart, such as server.address.
func (c *Config) RevokedBy(waiting *Config) *Config {
	next := *c
	next.Admin.revoke(&waiting.Admin)
	next.JWT.Issuers = remaining(c.JWT.Issuers, waiting.JWT.Issuers, commonIssuer)
	next.Sessions.Keys = remaining(c.Sessions.Keys, waiting.Sessions.Keys,
		func(was, is SessionKey) (SessionKey, bool) { return is, was.ID == is.ID })
	auths := map[string]BucketAuth{}
	for i := range waiting.Buckets {
		auths[waiting.Buckets[i].Name] = waiting.Buckets[i].Auth
	}
	next.Buckets = slices.Clone(c.Buckets)
	for i := range next.Buckets {
		a, is := &next.Buckets[i].Auth, auths[next.Buckets[i].Name]
		a.revoke(&is)
		a.Sessions = a.Sessions && len(next.Sessions.Keys) > 0
	}
	if c.source != nil && waiting.source != nil { // WithSecrets parses the text again, and must revoke again
		both := *c.source
		both.waiting, both.secrets = waiting.source, maps.Clone(waiting.source.secrets)
		maps.Copy(both.secrets, c.source.secrets)
		next.source = &both
	}
	return &next
}

func (a *Admin) revoke(waiting *Admin) {
	if a.Token != "" {
		a.Token, a.TokenFile = waiting.Token, waiting.TokenFile
	}
	a.Tokens = remaining(a.Tokens, waiting.Tokens, commonToken)
}

func (a *BucketAuth) revoke(waiting *BucketAuth) {
	a.SigV4 = remaining(a.SigV4, waiting.SigV4, func(was, is SigV4Key) (SigV4Key, bool) {
		is.Subject, is.Actions = was.Subject, remaining(was.Actions, is.Actions, commonText)
		return is, was.AccessKey == is.AccessKey && len(is.Actions) > 0
	})
	a.SignedURLs.Keys = remaining(a.SignedURLs.Keys, waiting.SignedURLs.Keys,
		func(was, is SignedURLKey) (SignedURLKey, bool) { return is, was.ID == is.ID })
	a.Sessions = a.Sessions && waiting.Sessions

	hadIssuers := len(a.JWT.Issuers) > 0
	a.JWT.Issuers = remaining(a.JWT.Issuers, waiting.JWT.Issuers, commonIssuer)
	// Without issuers of its own, the bucket would accept those of the jwt section.
	isSameSource := hadIssuers == (len(a.JWT.Issuers) > 0) && hadIssuers == (len(waiting.JWT.Issuers) > 0)
	a.JWT.Enabled = a.JWT.Enabled && waiting.JWT.Enabled && isSameSource
}

// remaining returns what common leaves of each entry that has a counterpart in others.
func remaining[T any](entries, others []T, common func(entry, other T) (T, bool)) (all []T) {
	if len(entries) == 0 {
		return entries
	}
	for _, entry := range entries {
		for _, other := range others {
			if left, ok := common(entry, other); ok {
				all = append(all, left)
				break
			}
		}
	}
	return all
}

func commonText(was, is string) (string, bool) { return was, was == is }

func commonToken(was, is AdminToken) (AdminToken, bool) {
	coversAll := func(buckets []string) bool { return buckets == nil || slices.Contains(buckets, object.Every) }
	is.Actions = remaining(was.Actions, is.Actions, commonText)
	switch {
	case coversAll(is.Buckets):
		is.Buckets = was.Buckets
	case !coversAll(was.Buckets):
		if is.Buckets = remaining(was.Buckets, is.Buckets, commonText); is.Buckets == nil {
			return is, false
		}
	}
	return is, was.Name == is.Name && len(is.Actions) > 0
}

func commonIssuer(was, is Issuer) (Issuer, bool) {
	// Several keys may lack an ID, so the waiting ones are filtered, and not the running ones.
	was.Keys = remaining(is.Keys, was.Keys, func(is, was TokenKey) (TokenKey, bool) {
		return is, was.ID == is.ID && was.Algorithm == is.Algorithm
	})
	if was.JWKS != nil && (is.JWKS == nil || is.JWKS.URL != was.JWKS.URL) {
		was.JWKS = nil
	}
	hasKeys := len(was.Keys) > 0 || was.JWKS != nil
	return was, was.Name == is.Name && hasKeys
}
