package config

// JWT configures which tokens are accepted.
type JWT struct {
	Enabled bool
	Tokens  // for all buckets that have no issuers of their own; the claims are for all buckets
	// AdminClaims are the conditions for an operator's token; none: there are no such tokens.
	AdminClaims []Condition
}

// section declares the jwt section.
func (j *JWT) section() value {
	own := append(keys{
		key("enabled", boolean(&j.Enabled, false), "true",
			"Required in a `jwt` section"),
	}, j.keys()...)
	own = append(own,
		key("claims", conditions(&j.Claims, 0), "[{claim: role, operator: in, value: [reader, admin]}]",
			"[Conditions](#conditions) on tokens in every bucket"),
		key("admin_claims", conditions(&j.AdminClaims, 0), "[{claim: role, operator: equals, value: admin}]",
			"[Conditions](#conditions), except `path`, that open the admin API to a bearer token. "+
				"Without any, no token qualifies"))
	v := part(append(own, onlyIssuer()...))
	v.read = func(s *section, key string) {
		s = s.section(key)
		if j.Enabled = s.isOn("enabled", false); s.given {
			s.missing("enabled")
		}
		if !j.Enabled {
			s.takeAll(v.keys)
			return
		}
		s.read(own)
		j.readOnlyIssuer(s)
		if hasPaths(j.AdminClaims) {
			s.fail("admin_claims", "path: operators read no objects")
		}
	}
	return v
}

// checkTokenUse refuses a bucket that has other credentials, and would accept tokens only because the file has a jwt
// section.
func checkTokenUse(buckets []*section, c *Config) {
	for i := range c.Buckets {
		a, s := &c.Buckets[i].Auth, buckets[i].section("auth")
		hasOthers := s.has("sigv4") || s.has("signed_urls") || s.has("certificates") || a.Sessions // even without keys
		if a.JWT.Enabled && hasOthers && len(s.section("jwt").order) == 0 {
			s.fail("jwt", "is missing, so tokens of the jwt section would open the bucket %q too: "+
				"add jwt: {enabled: false} to its auth, or jwt: {enabled: true} to accept them", c.Buckets[i].Name)
		}
	}
}

// warnInheritedIssuers gives a warning for each bucket that accepts every token of the jwt section. A policy server
// counts as a condition.
func warnInheritedIssuers(sections []*section, c *Config) {
	for i := range c.Buckets {
		b := &c.Buckets[i]
		own := &b.Auth.JWT
		if !own.Enabled || len(own.Issuers)+len(own.Claims)+len(c.JWT.Claims) > 0 || b.OPA != nil || b.OpenFGA != nil {
			continue
		}
		s := sections[i].section("auth")
		s.doc.warn(s.where("enabled"), "%s: every token of the jwt section may read and list the bucket %q: "+
			"give conditions in auth.jwt.claims, or say auth.jwt.enabled: false", s.name(), b.Name)
	}
}
