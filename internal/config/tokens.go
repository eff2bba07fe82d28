package config

import (
	"slices"
	"strings"
)

// Tokens says who issues tokens, where requests have them, and what they must contain.
type Tokens struct {
	Sources []TokenSource // none: bearer tokens
	Issuers []Issuer
	Claims  []Condition
}

// TokenSource is a part of a request that may have a token.
type TokenSource struct {
	Type   string // bearer, header, query or cookie
	Name   string // "" for bearer
	Prefix string // of a header's value
}

// keys declares what the jwt section and that of a bucket have in common, apart from the claims and the
// keys of onlyIssuer.
func (t *Tokens) keys() keys {
	return keys{
		nested("token_sources", list(&t.Sources, (*TokenSource).keys, t.checkSource)),
		nested("issuers", list(&t.Issuers, (*Issuer).keys, t.checkIssuer)),
	}
}

// onlyIssuer declares the keys of a single issuer, which may be in the section itself instead of a list
// of issuers.
func onlyIssuer() keys {
	alone := new(Issuer).keys()
	for i := range alone {
		alone[i].value = alone[i].value.input()
	}
	return alone
}

// readOnlyIssuer reads the keys of onlyIssuer if there is no list of issuers.
func (t *Tokens) readOnlyIssuer(s *section) {
	if len(t.Issuers) == 0 {
		t.Issuers = []Issuer{*readNew(s, (*Issuer).keys, (*Issuer).check)}
	} else {
		for _, k := range onlyIssuer() {
			s.refuse(k.name, "each of "+s.key("issuers")+" has its own: move it there")
		}
	}
	if issuers := s.list("issuers"); len(issuers) > 1 {
		for _, one := range issuers {
			one.missing("issuer")
		}
	}
}

// hasIssuer reports whether the file has a list of issuers in this section, or a key of a single one.
func (s *section) hasIssuer() bool {
	return s.has("issuers") || slices.ContainsFunc(onlyIssuer(), func(k keySpec) bool { return s.has(k.name) })
}

// takeAll accepts the known keys of a section that is off, with any value.
func (s *section) takeAll(known keys) {
	for _, k := range known {
		s.take(k.name)
	}
}

func (t *TokenSource) keys() keys {
	return keys{
		key("type", choice(&t.Type, "", oneOf("bearer", "header", "query", "cookie")...).must(), "bearer",
			"Where to find tokens. Without `token_sources`: `bearer`"),
		key("name", text(&t.Name, plainText, "").as("", "required, but not for `bearer`"), "X-Token",
			"The header, parameter or cookie"),
		key("prefix", text(&t.Prefix, plainText, ""), `"Token "`,
			"Required text before the token in a header"),
	}
}

func (t *Tokens) checkSource(one *TokenSource, s *section) {
	named, prefixed := one.Name != "", one.Prefix != ""
	switch {
	case one.Type == "bearer" && named && !strings.EqualFold(one.Name, "authorization"):
		s.fail("name", "a bearer token is in the header Authorization: leave the name out, or say type: header")
	case one.Type == "bearer" && prefixed && strings.TrimSpace(one.Prefix) != "Bearer":
		s.fail("prefix", "a bearer token follows the word Bearer: leave the prefix out, or say type: header")
	case one.Type == "bearer":
		one.Name, one.Prefix = "", ""
	case one.Type != "" && !named:
		s.missing("name")
	case one.Type != "header" && prefixed:
		s.fail("prefix", "only a header has one")
	}
	checkSourceName(s, one)
	if slices.Contains(t.Sources, *one) {
		s.fail("type", "this source is given twice")
	}
}

// checkSourceName refuses invalid names, and parameters with a meaning in S3.
func checkSourceName(s *section, t *TokenSource) {
	lower := strings.ToLower(t.Name)
	switch {
	case t.Type == "header" && t.Name != "" && !headerName.MatchString(t.Name):
		s.fail("name", "%q is not a header's name", t.Name)
	case t.Type == "cookie" && t.Name != "" && !headerName.MatchString(t.Name):
		s.fail("name", "%q is not a cookie's name", t.Name)
	case t.Type == "query" && (strings.HasPrefix(lower, "x-amz-") || strings.HasPrefix(lower, "response-") ||
		lower == "versionid" || lower == "partnumber" || lower == "prefix"):
		s.fail("name", "%s is a parameter of S3: choose another name", t.Name)
	}
}

// checkIssuer checks an element of the list of issuers.
func (t *Tokens) checkIssuer(i *Issuer, s *section) {
	i.check(s)
	if i.Name != "" && slices.ContainsFunc(t.Issuers, func(other Issuer) bool { return other.Name == i.Name }) {
		s.fail("issuer", "%q is given twice", i.Name)
	}
}
