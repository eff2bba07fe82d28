package config

import (
	"slices"

	"rookery/internal/serve/hooks/expr"
)

// checkIssuersNamed refuses each rule that decides by a claim without naming iss, where tokens have several issuers.
// Every issuer can put any sub or role into its tokens.
func checkIssuersNamed(root *section, buckets []*section, c *Config) {
	if len(c.JWT.Issuers) > 1 { // jwt.claims do not apply to operators
		wantIssuer(root.section("jwt"), "admin_claims", c.JWT.AdminClaims, c.JWT.Issuers)
	}
	for i := range c.Buckets {
		b := &c.Buckets[i]
		own, issuers, s := &b.Auth.JWT, c.issuersOf(b), buckets[i].section("auth").section("jwt")
		toRead := slices.Concat(c.JWT.Claims, own.Claims)
		if len(issuers) < 2 || slices.ContainsFunc(toRead, Condition.selectsOneIssuer) {
			continue
		}
		wantIssuer(s, "claims", toRead, issuers)
		wantIssuer(s, "write_claims", own.WriteClaims, issuers)
		wantIssuer(s, "delete_claims", own.DeleteClaims, issuers)
		rules := buckets[i].section("images").list("watermarks")
		for k, rule := range b.Images.Watermarks {
			wantIssuer(rules[k], "original_claims", rule.OriginalClaims, issuers)
		}
		hooks := buckets[i].section("hooks").list("request")
		for k, hook := range b.Hooks.Request {
			hook.wantIssuer(hooks[k], issuers)
		}
	}
}

// issuersOf returns the issuers whose tokens a bucket accepts.
func (c *Config) issuersOf(b *Bucket) []Issuer {
	switch own := &b.Auth.JWT; {
	case !own.Enabled:
		return nil
	case len(own.Issuers) > 0:
		return own.Issuers
	}
	return c.JWT.Issuers
}

func wantIssuer(s *section, key string, all []Condition, issuers []Issuer) {
	if (Condition{And: all}).confusesIssuers() {
		s.fail(key, "a token of any issuer could meet the conditions on its claims: "+
			"add {claim: iss, operator: equals, value: %q} to this list, "+
			"or operator: in with all issuers that share their users and roles", issuers[0].Name)
	}
}

// confusesIssuers reports whether a token can meet the condition by a claim, with no regard to its issuer. An expiry
// has the same meaning for all issuers.
func (c Condition) confusesIssuers() bool {
	switch {
	case c.namesIssuer():
		return false
	case c.Claim != nil:
		return !slices.Equal(c.Claim, []string{"exp"})
	case c.Not != nil:
		return c.Not.confusesIssuers()
	}
	return slices.ContainsFunc(c.Paths, PathPattern.confusesIssuers) ||
		slices.ContainsFunc(slices.Concat(c.And, c.Or), Condition.confusesIssuers)
}

// namesIssuer reports whether each way to meet the condition includes a test of iss.
func (c Condition) namesIssuer() bool {
	switch {
	case c.Not != nil:
		return isIssuer(c.Not.Claim)
	case len(c.Paths) > 0:
		return !slices.ContainsFunc(c.Paths, func(p PathPattern) bool { return !p.namesIssuer() })
	case len(c.Or) > 0:
		return !slices.ContainsFunc(c.Or, func(one Condition) bool { return !one.namesIssuer() })
	}
	return isIssuer(c.Claim) || slices.ContainsFunc(c.And, Condition.namesIssuer)
}

func (c Condition) selectsOneIssuer() bool {
	return isIssuer(c.Claim) && (c.Operator == "equals" || c.Operator == "in") && len(c.Values) == 1
}

func (p PathPattern) confusesIssuers() bool {
	return !p.namesIssuer() && slices.ContainsFunc(p.Segments, func(s PathSegment) bool { return s.Claim != nil })
}

func (p PathPattern) namesIssuer() bool {
	return slices.ContainsFunc(p.Segments, func(s PathSegment) bool { return isIssuer(s.Claim) })
}

// wantIssuer refuses the hook if its expressions read claims, and none of them reads the issuer.
func (h RequestHook) wantIssuer(s *section, issuers []Issuer) {
	var readsClaims string // the key of such an expression
	for _, e := range []struct {
		key, text string
		kind      expr.Kind
	}{
		{"when", h.When, expr.DenyCondition},
		{"rewrite", h.Rewrite, expr.Name},
		{"redirect", h.Redirect, expr.Location},
		{"if_missing", h.IfMissing, expr.Name},
	} {
		if e.text == "" {
			continue
		}
		program, err := expr.Compile(e.text, e.kind)
		if err != nil || program.Reads.Issuer { // the error has been reported
			return
		}
		if program.Reads.Claims {
			readsClaims = e.key
		}
	}
	const problem = "any of the issuers could put these claims into a token: test claims.iss too, as in "
	switch {
	case readsClaims == "":
	case h.Deny || h.Transform != "":
		s.fail(readsClaims, problem+`"claims.iss != '%s' || ..."`, issuers[0].Name)
	default:
		s.fail(readsClaims, problem+`when: "claims.iss == '%s'", or put claims.iss into the name`, issuers[0].Name)
	}
}

func isIssuer(claim []string) bool { return slices.Equal(claim, []string{"iss"}) }
