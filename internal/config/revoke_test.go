package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// withCredentials has two of each kind. Each ~ becomes a text that makes a secret long enough.
const withCredentials = `
node: {name: n}
server: {trusted_proxies: [], ip_filter: {blocklist: [192.0.2.1]}}
admin:
  token: all
  tokens:
    - {name: ci, token: ci, actions: [view, purge], buckets: [b, c]}
    - {name: ops, token: ops, actions: [view]}
jwt:
  enabled: true
  admin_claims: [{claim: iss, operator: equals, value: one}, {claim: admin, operator: exists}]
  claims: [{claim: iss, operator: equals, value: one}, {claim: all, operator: exists}]
  issuers:
    - {issuer: one, audience: [a, z], algorithm: HS256, secret: one~}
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
cache: {ttl: 1h}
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
          - {access_key: CAT, secret_key: cat~}
      signed_urls:
        keys:
          - {id: u1, secret: u1~}
          - {id: u2, secret: u2~}
  - name: c
    s3: {bucket: c}
    auth:
      enabled: true
      jwt: {enabled: true, issuers: [{issuer: own, audience: a, algorithm: HS256, secret: own~}]}
  - name: open
    s3: {bucket: open}
    anonymous_lists: true
    anonymous_versions: true
    ip_filter: {allowlist: [10.0.0.0/8]}
    auth: {enabled: false}
  - name: written
    s3: {bucket: written}
    writes: true
    auth:
      enabled: true
      public: true
      jwt:
        claims: [{claim: iss, operator: equals, value: one}, {claim: reader, operator: exists}]
        write_claims: [{claim: iss, operator: equals, value: one}, {claim: writer, operator: exists}]
        delete_claims: [{claim: iss, operator: equals, value: one}, {claim: deleter, operator: exists}]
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
		{"cat~}", "cat~, actions: [read]}"},
		{"[a, z]", "[z]"},
		{"admin_claims", ""},
		{"delete_claims", ""},
		{"writes: true", ""},
		{"public: true", ""},
		{"anonymous_lists", ""},
		{"anonymous_versions", ""},
		{"10.0.0.0/8", "10.1.0.0/16"},
		{"[192.0.2.1]", "[192.0.2.1, 192.0.2.2]"},
		{"{blocklist", "{allowlist: [10.0.0.0/8], blocklist"},
		{"auth: {enabled: false}", "auth: {enabled: true, sigv4: {keys: [{access_key: NEW, secret_key: new~}]}, jwt: {enabled: true}}"},
	}
	for _, claim := range []string{"admin", "all", "reader", "writer", "deleter"} {
		one := "{claim: " + claim + ", operator: exists}"
		revoking = append(revoking, []string{one, one + ", {claim: more, operator: exists}"})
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
		{"[a, z]", "[a, y, z]"},
		{"claim: reader", "", "claim: all", ""},
		{"10.0.0.0/8", "0.0.0.0/0"},
		{"blocklist: [192.0.2.1]", "blocklist: []"},
		{"cat~}", "cat~, actions: [read, list, original]}"},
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
	expect([]string{"[a, z]", "[y]"}, editedCredentials(t, "issuer: one", ""))
	expect([]string{"10.0.0.0/8", "11.0.0.0/8"}, editedCredentials(t, "[10.0.0.0/8]", "[10.0.0.0/8], blocklist: [10.0.0.0/8]"))

	if !running.RevokedBy(editedCredentials(t, "name: open", "name: d")).Buckets[2].Auth.isRequired() {
		t.Error("a removed bucket is still public")
	}
	if running.RevokedBy(editedCredentials(t, "issuer: own", "issuer: new")).Buckets[1].Auth.JWT.Enabled {
		t.Error("a bucket that has lost its own issuer accepts the tokens of the jwt section")
	}
	if got := running.RevokedBy(editedCredentials(t, "name: b", "name: d")).Buckets[0].Auth; !got.Enabled || got.SigV4 != nil {
		t.Errorf("a removed bucket has %+v, want it closed and without keys", got)
	}
}

func TestRevocationsSpareClientsThatBothFilesAdmit(t *testing.T) {
	parse := func(server, bucket string) *Config {
		text := "node: {name: n}\ncache: {ttl: 1h}\nserver: {" + server + "}\n" +
			"buckets: [{s3: {bucket: b}, " + bucket + "}]"
		if strings.Contains(bucket, "s3:") {
			text = strings.Replace(text, "s3: {bucket: b}, ", "", 1)
		}
		c, _, err := Parse("c.yaml", []byte(text), environment())
		testkit.Must(t, err)
		return c
	}
	keys := func(actions string) string {
		return "auth: {enabled: true, sigv4: {keys: [{access_key: ANN, secret_key: " + longSecret + actions + "}]}}"
	}
	const open, office = "auth: {enabled: false}", ", ip_filter: {allowlist: [10.0.0.0/8]}"
	const proxy = "trusted_proxies: [127.0.0.1]"
	const direct = "trusted_proxies: []"
	const blocking = direct + ", ip_filter: {blocklist: [192.0.2.1]}"
	const hook = ", hooks: {request: [{match: 'old/*', deny: true}]}"
	private := parse("", "name: b, "+keys(""))
	for name, c := range map[string]struct{ running, waiting, want *Config }{
		"an allowlist with its proxy": {
			parse("", "name: b, "+open), parse(proxy, "name: b, "+open+office), parse(proxy, "name: b, "+open+office),
		},
		"a proxy that could bypass the running allowlist": {
			parse("trusted_proxies: []", "name: b, "+open+office), parse(proxy, "name: b, "+open+office),
			parse("trusted_proxies: []", "name: b, "+open+office),
		},
		"an allowlist whose proxy waits": {
			parse(blocking, "name: b, "+open), parse(proxy+office, "name: b, "+open+office),
			parse(blocking, "name: b, "+open),
		},
		"an allowlist whose PROXY protocol waits": {
			parse(direct, "name: b, "+open), parse(direct+", proxy_protocol: [127.0.0.1]", "name: b, "+open+office),
			parse(direct, "name: b, "+open),
		},
		"an allowlist beside a hook for keys": {
			parse("", "name: b, "+open+hook), parse(proxy, "name: b, "+open+hook+office),
			parse(proxy, "name: b, "+open+hook+office),
		},
		"a new name and endpoint": {
			private, parse("", "name: c, path_prefix: /b, s3: {bucket: b, endpoint: 'https://s3.test'}, "+keys("")),
			private,
		},
		"a new name":        {private, parse("", "name: c, path_prefix: /b, "+keys("")), private},
		"opened":            {private, parse("", "name: b, "+open), parse("", "name: b, "+keys(", actions: [read]"))},
		"opened with lists": {private, parse("", "name: b, anonymous_lists: true, "+open), private},
	} {
		if changed, _ := Compare(c.running.RevokedBy(c.waiting), c.want); len(changed) > 0 {
			t.Errorf("%s: %v differ from what should run", name, changed)
		}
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
		if keys := len(c.Buckets[0].Auth.SigV4); keys != 2 || string(c.Admin.Token) != token {
			t.Errorf("got %d keys and the token %q, want 2 and %q", keys, string(c.Admin.Token), token)
		}
	}
}

func TestAnEmptyOrDeletedFileRevokesItsSecret(t *testing.T) {
	for _, c := range []struct{ inline, key, line string }{
		{"token: all", "token_file", "token: all"},
		{"secret_key: cat~", "secret_key_file", "CAT"},
		{"secret: u1~", "secret_file", "id: u1"},
		{"secret: s1~", "secret_file", "id: s1"},
		{"secret: two~", "secret_file", "issuer: two"},
		{"secret: first~", "secret_file", "first~"},
	} {
		path := filepath.Join(t.TempDir(), "secret")
		edit := []string{c.inline, fmt.Sprintf("%s: %q", c.key, path)}
		write := func(text string) { testkit.Must(t, os.WriteFile(path, []byte(text), 0o600)) }
		expect := func(when string, got, want *Config) {
			t.Helper()
			changed, _ := Compare(got, want)
			if changed = slices.DeleteFunc(changed, func(k string) bool { return k == "admin.token_file" }); len(changed) > 0 {
				t.Errorf("%s, %s: %v differ from what should run", c.inline, when, changed)
			}
		}
		write(longSecret)
		whole := editedCredentials(t, edit...)

		write("\n")
		emptied, err := whole.WithSecrets(whole.SecretFiles().Read())
		testkit.Must(t, err)
		expect("emptied", emptied, editedCredentials(t, c.line, ""))
		expect("another removal", editedCredentials(t, append(edit, "BOB", "")...), editedCredentials(t, c.line, "", "BOB", ""))

		write(longSecret)
		filled, err := emptied.WithSecrets(emptied.SecretFiles().Read())
		testkit.Must(t, err)
		expect("filled again", filled, whole)

		testkit.Must(t, os.Remove(path))
		deleted, err := filled.WithSecrets(filled.SecretFiles().Read())
		testkit.Must(t, err)
		expect("deleted", deleted, editedCredentials(t, c.line, ""))

		edited := *whole.source
		edited.text, edited.secrets = []byte(strings.Replace(string(edited.text), "name: ops", "name: new", 1)), nil
		reloaded, _, err := deleted.DespiteMissing(edited.load(false))
		testkit.Must(t, err)
		expect("reloaded without the file", reloaded, editedCredentials(t, c.line, "", "name: ops", "name: new"))
		reloaded, _, err = filled.DespiteMissing(edited.load(false))
		testkit.Must(t, err)
		if changed, _ := Compare(filled, reloaded); !slices.Equal(changed, []string{"admin.tokens"}) {
			t.Errorf("%s: a reload during a gap changes %v, want only admin.tokens", c.inline, changed)
		}
		if _, _, err := editedCredentials(t).DespiteMissing(edited.load(false)); err == nil {
			t.Errorf("%s: a reload accepts the new path of a missing file, want an error", c.inline)
		}

		write(longSecret)
		restored, err := deleted.WithSecrets(deleted.SecretFiles().Read())
		testkit.Must(t, err)
		expect("restored", restored, whole)
	}
}
