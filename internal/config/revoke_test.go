package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// withCredentials has two of each kind. Each ~ becomes a text that makes a secret long enough.
const withCredentials = `
node: {name: n}
admin:
  token: all
  tokens:
    - {name: ci, token: ci, actions: [view, purge], buckets: [b, c]}
    - {name: ops, token: ops, actions: [view]}
jwt:
  enabled: true
  issuers:
    - {issuer: one, audience: a, algorithm: HS256, secret: one~}
    - {issuer: two, audience: a, algorithm: HS256, secret: two~}
    - issuer: several
      audience: a
      keys:
        - {algorithm: HS256, secret: first~}
        - {algorithm: HS256, secret: second~}
    - {issuer: far, audience: a, algorithm: RS256, jwks_url: "https://old.example.com/keys"}
sessions:
  keys:
    - {id: s1, secret: s1~}
    - {id: s2, secret: s2~}
buckets:
  - name: b
    s3: {bucket: b}
    auth:
      enabled: true
      jwt: {enabled: true}
      sigv4:
        keys:
          - {access_key: ANN, secret_key: ann~, actions: [read, list]}
          - {access_key: BOB, secret_key: bob~, actions: [read]}
      signed_urls:
        keys:
          - {id: u1, secret: u1~}
          - {id: u2, secret: u2~}
  - name: c
    s3: {bucket: c}
    auth:
      enabled: true
      jwt: {enabled: true, issuers: [{issuer: own, audience: a, algorithm: HS256, secret: own~}]}
`

// editedCredentials parses withCredentials after replacing pairs of texts. An empty replacement deletes the line.
func editedCredentials(t *testing.T, pairs ...string) *Config {
	t.Helper()
	text := withCredentials
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("the file lacks %q", pair[0])
		}
		lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
			return pair[1] == "" && strings.Contains(line, pair[0])
		})
		text = strings.Replace(strings.Join(lines, "\n"), pair[0], pair[1], 1)
	}
	from := source{name: "c.yaml", text: []byte(strings.ReplaceAll(text, "~", strings.Repeat("x", 32))), getenv: environment()}
	c, _, err := from.load(false)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestAWaitingFileOnlyRevokes(t *testing.T) {
	revoking := [][]string{
		{"token: all", ""},
		{"token: all", "token: new"},
		{"name: ops", ""},
		{"token: ops", "token: new"},
		{"[view, purge]", "[view]"},
		{"[b, c]", "[c]"},
		{"ops, actions", "ops, buckets: [b], actions"},
		{"first~", ""},
		{"second~", ""},
		{"issuer: two", ""},
		{"one~", "new~"},
		{"id: s1", ""},
		{"id: u1", ""},
		{"u2~", "new~"},
		{"BOB", ""},
		{"bob~", "new~"},
		{"[read, list]", "[list]"},
		{"jwt: {enabled: true}", "jwt: {enabled: false}"},
	}
	running := editedCredentials(t)
	expect := func(edit []string, want *Config) {
		t.Helper()
		waiting := editedCredentials(t, append(edit, "{name: n}", "{name: other}")...)
		if changed, fixed := Compare(running.RevokedBy(waiting), want); len(changed)+len(fixed) > 0 {
			t.Errorf("after the edit %q, %v and %v differ from what should run", edit, changed, fixed)
		}
	}
	for _, edit := range revoking {
		expect(edit, editedCredentials(t, edit...))
	}
	for _, granting := range [][]string{
		nil,
		{"[view, purge]", "[view, purge, warm]"},
		{", buckets: [b, c]}", "}"},
		{"[read]", "[read, list]"},
		{"- {id: u1", "- {id: u0, secret: u0~}\n          - {id: u1"},
		{"      signed_urls:", "      public: true\n      signed_urls:"},
	} {
		expect(granting, editedCredentials(t))
	}
	expect([]string{"old.example", "new.example"}, editedCredentials(t, "issuer: far", ""))
	expect([]string{"BOB", "EVE"}, editedCredentials(t, "BOB", ""))
	expect([]string{"[read]", "[list]"}, editedCredentials(t, "BOB", ""))
	expect([]string{"[b, c]", "[d]"}, editedCredentials(t, "name: ci", ""))

	if running.RevokedBy(editedCredentials(t, "issuer: own", "issuer: new")).Buckets[1].Auth.JWT.Enabled {
		t.Error("a bucket that has lost its own issuer accepts the tokens of the jwt section")
	}
	if got := running.RevokedBy(editedCredentials(t, "name: b", "name: d")).Buckets[0].Auth; !got.Enabled || got.SigV4 != nil {
		t.Errorf("a removed bucket has %+v, want it closed and without keys", got)
	}
}

func TestNewSecretsRestoreNoRevokedKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	write := func(token string) {
		if err := os.WriteFile(path, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("first")
	c := editedCredentials(t).RevokedBy(editedCredentials(t, "BOB", "", "token: all", fmt.Sprintf("token_file: %q", path)))
	for _, token := range []string{"second", "third"} {
		write(token)
		var err error
		if c, err = c.WithSecrets(c.SecretFiles().Read()); err != nil {
			t.Fatal(err)
		}
		if keys := len(c.Buckets[0].Auth.SigV4); keys != 1 || string(c.Admin.Token) != token {
			t.Errorf("got %d keys and the token %q, want 1 and %q", keys, string(c.Admin.Token), token)
		}
	}
}
