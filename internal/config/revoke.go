package config

import (
	"maps"
	"net/netip"
	"reflect"
	"slices"

	"rookery/internal/object"
)

// RevokedBy returns c without the rights that are gone from waiting, a valid configuration that UntilRestart cannot
// apply. A holder that is in both gets its secret from waiting, and is removed if that is empty. Other changes wait,
// because a new right may rely on a setting that needs the restart, such as server.address.
func (c *Config) RevokedBy(waiting *Config) *Config {
	next := *c
	next.Admin.revoke(&waiting.Admin)
	if !c.checksAddresses() { // the new filters must see the addresses that they are meant for
		next.Server.TrustedProxies = waiting.Server.TrustedProxies
	}
	seesClients := next.Server.hasProxiesOf(&waiting.Server) // otherwise the new filters would judge a balancer
	if seesClients {
		next.Server.IPFilter.narrow(&waiting.Server.IPFilter)
	}
	next.JWT.Issuers = remaining(c.JWT.Issuers, waiting.JWT.Issuers, commonIssuer)
	next.JWT.Claims = union(c.JWT.Claims, waiting.JWT.Claims)
	next.JWT.AdminClaims = commonGrant(c.JWT.AdminClaims, waiting.JWT.AdminClaims)
	next.Sessions.Keys = remaining(c.Sessions.Keys, waiting.Sessions.Keys,
		func(was, is SessionKey) (SessionKey, bool) { return is, was.ID == is.ID && is.Secret != "" })
	next.Buckets = slices.Clone(c.Buckets)
	for i := range next.Buckets {
		b := &next.Buckets[i]
		successor := waiting.successorOf(b)
		b.revoke(successor)
		if seesClients {
			b.IPFilter.narrow(&successor.IPFilter)
		}
		b.Auth.JWT.Enabled = b.Auth.JWT.Enabled && (next.JWT.Enabled || len(b.Auth.JWT.Issuers) > 0)
		b.Auth.Sessions = b.Auth.Sessions && len(next.Sessions.Keys) > 0
	}
	if c.source != nil && waiting.source != nil { // WithSecrets parses the text again, and must revoke again
		both := *c.source
		both.waiting, both.secrets = waiting.source, maps.Clone(waiting.source.secrets)
		maps.Copy(both.secrets, c.source.secrets)
		next.source = &both
	}
	return &next
}

// successorOf returns the bucket that serves b's objects at b's path, or else the one with b's name, or else
// one at b's path that differs in the endpoint, because a store can have several.
func (c *Config) successorOf(b *Bucket) *Bucket {
	successor := &Bucket{Auth: BucketAuth{Enabled: true}} // nobody may read a removed bucket
	for i := range c.Buckets {
		switch other := &c.Buckets[i]; {
		case other.PathPrefix == b.PathPrefix && other.OriginID() == b.OriginID():
			return other
		case other.Name == b.Name:
			successor = other
		case other.PathPrefix == b.PathPrefix && successor.Name == "" && other.S3.hasNamesOf(&b.S3):
			successor = other
		}
	}
	return successor
}

func (o *S3) hasNamesOf(other *S3) bool { return o.Bucket == other.Bucket && o.Prefix == other.Prefix }

func (a *Admin) revoke(waiting *Admin) {
	if a.Token != "" {
		a.Token, a.TokenFile = waiting.Token, waiting.TokenFile
	}
	a.Tokens = remaining(a.Tokens, waiting.Tokens, commonToken)
}

func (b *Bucket) revoke(waiting *Bucket) {
	b.Writes = b.Writes && waiting.Writes
	b.AnonymousLists = b.AnonymousLists && waiting.AnonymousLists
	b.AnonymousVersions = b.AnonymousVersions && waiting.AnonymousVersions
	b.TokenVersions = b.TokenVersions && waiting.TokenVersions
	is := &waiting.Auth
	if !is.Enabled { // the holders of the former credentials keep what everybody will have
		everybody := []string{"read"}
		if waiting.AnonymousLists {
			everybody = append(everybody, "list")
		}
		is = new(b.Auth)
		is.SigV4 = slices.Clone(is.SigV4)
		for i := range is.SigV4 {
			is.SigV4[i].Actions = everybody
		}
	} else if !b.Auth.Enabled { // the new credentials must work, because their holders could read until now
		b.Auth = BucketAuth{
			Enabled: true, Public: true, Challenge: is.Challenge,
			JWT: is.JWT, SigV4: is.SigV4, SignedURLs: is.SignedURLs,
		}
	}
	b.Auth.revoke(is)
}

func (a *BucketAuth) revoke(waiting *BucketAuth) {
	a.Public = a.Public && waiting.Public
	a.SigV4 = remaining(a.SigV4, waiting.SigV4, func(was, is SigV4Key) (SigV4Key, bool) {
		actions, hasAny := commonActions(was.Actions, is.Actions)
		is.Subject, is.Actions = was.Subject, actions
		return is, was.AccessKey == is.AccessKey && is.SecretKey != "" && hasAny
	})
	a.SignedURLs.Keys = remaining(a.SignedURLs.Keys, waiting.SignedURLs.Keys,
		func(was, is SignedURLKey) (SignedURLKey, bool) { return is, was.ID == is.ID && is.Secret != "" })
	a.Sessions = a.Sessions && waiting.Sessions

	a.JWT.Claims = union(a.JWT.Claims, waiting.JWT.Claims)
	a.JWT.WriteClaims = commonGrant(a.JWT.WriteClaims, waiting.JWT.WriteClaims)
	a.JWT.DeleteClaims = commonGrant(a.JWT.DeleteClaims, waiting.JWT.DeleteClaims)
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

// commonActions returns the actions that two keys share, and whether there are any. An empty list is the default.
func commonActions(was, is []string) (both []string, ok bool) {
	orDefault := func(actions []string) []string {
		if len(actions) == 0 {
			return []string{"read", "list"}
		}
		return actions
	}
	both = remaining(orDefault(was), orDefault(is), commonText)
	if len(both) == len(orDefault(was)) {
		return was, true
	}
	return both, len(both) > 0
}

// union returns entries, followed by those of others that it lacks.
func union[T any](entries, others []T) []T {
	for _, other := range others {
		if !slices.ContainsFunc(entries, func(entry T) bool { return reflect.DeepEqual(entry, other) }) {
			entries = append(slices.Clip(entries), other)
		}
	}
	return entries
}

// commonGrant combines two lists of conditions for a right that nobody has if its list is empty.
func commonGrant(was, is []Condition) []Condition {
	if len(was) == 0 || len(is) == 0 {
		return nil
	}
	return union(was, is)
}

// narrow makes f refuse the addresses that waiting refuses, too.
func (f *IPFilter) narrow(waiting *IPFilter) {
	f.Block = union(f.Block, waiting.Block)
	if len(waiting.Allow) == 0 {
		return
	}
	if len(f.Allow) == 0 {
		f.Allow = waiting.Allow
		return
	}
	within := func(inner, outer netip.Prefix) (netip.Prefix, bool) {
		return inner, outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
	}
	both := union(remaining(f.Allow, waiting.Allow, within), remaining(waiting.Allow, f.Allow, within))
	if both != nil {
		f.Allow = both
	} else { // an empty list would allow all
		f.Block = union(f.Block, f.Allow)
	}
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
		return is, was.ID == is.ID && was.Algorithm == is.Algorithm && (is.Secret != "" || is.Path != "")
	})
	if len(was.Audience) == 0 {
		was.Audience = is.Audience
	} else if len(is.Audience) > 0 {
		if was.Audience = remaining(was.Audience, is.Audience, commonText); was.Audience == nil {
			return was, false
		}
	}
	if was.JWKS != nil && (is.JWKS == nil || is.JWKS.URL != was.JWKS.URL) {
		was.JWKS = nil
	}
	hasKeys := len(was.Keys) > 0 || was.JWKS != nil
	return was, was.Name == is.Name && hasKeys
}
