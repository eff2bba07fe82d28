package config

import (
	"regexp"
	"slices"
)

// AdminToken is a named token that opens a part of the admin API.
type AdminToken struct {
	Name      string
	Token     Secret // "" while TokenFile is missing
	TokenFile string // the file that Token is from; "" for none
	Actions   []string
	Buckets   []string // nil for all
}

var adminAction = matching("action", regexp.MustCompile(`^(view|purge|warm)$`).MatchString,
	"%q: want view, purge or warm")

func (t *AdminToken) keys() keys {
	token := key("token", secret(&t.Token, inHeader).must(), "${CI_TOKEN}", "The token. Visible ASCII without spaces")
	return slices.Concat(keys{
		key("name", text(&t.Name, keyID, "").must(), "ci",
			"Name of a [limited token](security.md#tokens-with-limited-rights), for the audit log and purge history"),
	}, orFileUnless(token, &t.TokenFile, "/secrets/ci-token", t.skipMissingFile), keys{
		key("actions", texts(&t.Actions, adminAction).must(), "[purge, warm]",
			"Any of `view`, `purge` and `warm`"),
		key("buckets", texts(&t.Buckets, plainText).as("", "all"), "[products]",
			"The `name` of each allowed bucket"),
	})
}

// skipMissingFile warns if the token's file is missing. Deleting it revokes the token, and blocks nothing else.
func (t *AdminToken) skipMissingFile(s *section, key string) bool {
	isMissing := s.doc.readSecret != nil && s.doc.readSecret(t.TokenFile).isMissing
	if isMissing {
		s.doc.warn(s.where(key), "%s: %s is missing, so the token matches nothing until the file is there",
			s.key(key), t.TokenFile)
	}
	return isMissing
}

// MissingTokens returns the names of the tokens whose files are missing.
func (a *Admin) MissingTokens() (names []string) {
	for _, t := range a.Tokens {
		if t.Token == "" && t.TokenFile != "" {
			names = append(names, t.Name)
		}
	}
	return names
}

func (a *Admin) checkToken(t *AdminToken, s *section) {
	hasName := func(other AdminToken) bool { return other.Name == t.Name }
	hasToken := func(other AdminToken) bool { return other.Token == t.Token }
	isRepeated := t.Token == a.Token || slices.ContainsFunc(a.Tokens, hasToken)
	switch {
	case t.Name != "" && slices.ContainsFunc(a.Tokens, hasName):
		s.fail("name", "%s is given twice", t.Name)
	case t.Token != "" && isRepeated:
		s.fail("name", "%s needs a token of its own", t.Name)
	case s.has("actions") && s.isEmpty("actions"):
		s.fail("actions", "want at least one of view, purge and warm")
	case s.has("buckets") && s.isEmpty("buckets"):
		s.fail("buckets", "want at least one; without this key the token is for all buckets")
	}
}
