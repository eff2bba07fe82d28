package config

import (
	"regexp"
	"slices"
)

// AdminToken is a named token that opens a part of the admin API.
type AdminToken struct {
	Name      string
	Token     Secret // "" matches nothing
	TokenFile string // the file that Token is from; "" for none
	File      TokenFileState
	Actions   []string
	Buckets   []string // nil for all
}

// TokenFileState says whether the file of an AdminToken has a token.
type TokenFileState uint8

const (
	// TokenFileGood means that the file has the token, or that there is no token_file.
	TokenFileGood TokenFileState = iota
	// TokenFileMissing means that the file does not exist or is empty, which revokes the token.
	TokenFileMissing
	// TokenFileUnusable means that the file cannot be read, or has no valid token. See Admin.KeepTokens.
	TokenFileUnusable
)

var adminAction = matching("action", regexp.MustCompile(`^(view|purge|warm)$`).MatchString,
	"%q: want view, purge or warm")

func (t *AdminToken) keys() keys {
	token := key("token", secret(&t.Token, inHeader).must(), "${CI_TOKEN}", "The token. Visible ASCII without spaces")
	return slices.Concat(keys{
		key("name", text(&t.Name, keyID, "").must(), "ci",
			"Name of a [limited token](../guide/access.md#tokens-with-limited-permissions), for the audit log and "+
				"purge history"),
	}, orFileWith(token, &t.TokenFile, "/secrets/ci-token", t.readFile), keys{
		key("actions", texts(&t.Actions, adminAction).must(), "[purge, warm]",
			"Any of `view`, `purge` and `warm`"),
		key("buckets", texts(&t.Buckets, plainText).as("", "all"), "[products]",
			"The `name` of each allowed bucket"),
	})
}

// readFile is a secretReader that only warns, so that the file of one team cannot stop a node or a reload.
func (t *AdminToken) readFile(s *section, key, path string, fill func(secretFile) string) {
	switch problem := s.fillSecret(path, fill); {
	case problem == "":
	case s.doc.readSecret(path).isMissing:
		t.File = TokenFileMissing
		s.doc.warn(s.where(key), "%s: %s is missing, so the token matches nothing until the file is there",
			s.key(key), path)
	case problem == emptySecret:
		t.File = TokenFileMissing
		s.doc.warn(s.where(key), "%s: %s is empty, so the token matches nothing", s.key(key), path)
	default:
		t.Token, t.File = "", TokenFileUnusable
		s.doc.warn(s.where(key), "%s: %s: %s. A running node keeps the former token; otherwise it matches nothing",
			s.key(key), path, problem)
	}
}

// KeepTokens gives each token whose file is unusable the value that it had before, because a failed update of a file
// must not lock out its team. Call it before the configuration is in use.
func (a *Admin) KeepTokens(before *Admin) {
	for i := range a.Tokens {
		t := &a.Tokens[i]
		for _, old := range before.Tokens {
			isSame := old.Name == t.Name && old.TokenFile == t.TokenFile
			if isSame && t.File == TokenFileUnusable && !a.hasToken(old.Token) {
				t.Token = old.Token
			}
		}
	}
}

// TokensWith returns the names of the tokens whose files are in a state.
func (a *Admin) TokensWith(state TokenFileState) (names []string) {
	for _, t := range a.Tokens {
		if t.File == state {
			names = append(names, t.Name)
		}
	}
	return names
}

func (a *Admin) hasToken(token Secret) bool {
	return token == a.Token || slices.ContainsFunc(a.Tokens, func(t AdminToken) bool { return t.Token == token })
}

func (a *Admin) checkToken(t *AdminToken, s *section) {
	hasName := func(other AdminToken) bool { return other.Name == t.Name }
	switch {
	case t.Name != "" && slices.ContainsFunc(a.Tokens, hasName):
		s.fail("name", "%s is given twice", t.Name)
	case t.Token != "" && a.hasToken(t.Token):
		s.fail("name", "%s needs a token of its own", t.Name)
	case s.has("actions") && s.isEmpty("actions"):
		s.fail("actions", "want at least one of view, purge and warm")
	case s.has("buckets") && s.isEmpty("buckets"):
		s.fail("buckets", "want at least one; without this key the token is for all buckets")
	}
}
