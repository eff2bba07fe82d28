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

// adding returns the edit that adds a line at the top of withCredentials.
func adding(line string) []string { return []string{"node: {", line + "\nnode: {"} }

func TestAWaitingFileAppliesUnlessItsRulesMayRelyOnTheRestart(t *testing.T) {
	server := func(key string) []string { return []string{"server: {", "server: {" + key + ", "} }
	cache := func(key string) []string { return []string{"cache: {", "cache: {" + key + ", "} }
	others := []string{
		"BOB", "EVE", "name: open", "name: present\n    path_prefix: /open", "proxies: []", "proxies: [10.0.0.1]",
	}
	running, want := editedCredentials(t), editedCredentials(t, others...)
	for _, edit := range [][]string{
		cache("memory: 1GiB"), cache("disk: 20GiB"), cache("finish_abandoned: 0"),
		{"{name: n}", "{name: m, zone: z}"},
		server("min_rate: 0"), server("timeouts: {idle: 5s}"), adding("log: {format: json}"),
		adding("cluster: {weight: 2}"), adding("reload: {watch: false}"), adding("savings: {prefix_depth: 2}"),
	} {
		got := running.UntilRestart(editedCredentials(t, slices.Concat(others, edit)...))
		if got == nil {
			t.Errorf("after the edit %q all changes wait, want only that one", edit)
		} else if changed, fixed := Compare(got, want); len(changed)+len(fixed) > 0 {
			t.Errorf("after the edit %q, %v and %v differ from what should run", edit, changed, fixed)
		}
	}
	for _, edit := range [][]string{
		server("address: 127.0.0.1"), server("port: 81"), server("proxy_protocol: [10.0.0.1]"),
		server("tls: {cert: c, key: k}"),
		{"admin:\n", "admin:\n  port: 81\n"},
		{"admin:\n", "admin:\n  address: 10.0.0.1\n"},
		adding("cluster: {peer_bind: '127.0.0.1:81'}"), adding("cluster: {gossip_key_file: /key}"),
		adding("network: {allow_link_local: true}"), adding("audit_log: {enabled: true, outputs: [stderr]}"),
		append(cache("disk: 100GiB"),
			"s3: {bucket: c}", "s3: {bucket: c}\n    cache: {reserves: [{match: '*', size: 50GiB}]}"),
	} {
		if running.UntilRestart(editedCredentials(t, slices.Concat(others, edit)...)) != nil {
			t.Errorf("after the edit %q the other changes apply, want them to wait", edit)
		}
	}
}

func TestAFirstAuditLogHoldsBackOnlyRightsThatItWouldRecord(t *testing.T) {
	readOnly := []string{"writes: true", "", "write_claims", "", "delete_claims", ""}
	audited := slices.Concat(readOnly, adding("audit_log: {enabled: true, outputs: [stderr]}"))
	running := editedCredentials(t, readOnly...)
	for _, c := range []struct {
		from, to string
		applies  bool
	}{
		{"BOB", "EVE", true},
		{"proxies: []", "proxies: [10.0.0.1]", true},
		{"s3: {bucket: c}", "s3: {bucket: c}\n    audit: reads", false},
		{"actions: [read]}", "actions: [read, write]}", false},
		{"name: ops", "name: new", false},
		{"claim: admin,", "claim: other,", false},
	} {
		edit := append(slices.Clone(audited), c.from, c.to)
		if strings.Contains(c.to, "write") {
			edit = append(edit, "s3: {bucket: b}", "s3: {bucket: b}\n    writes: true")
		}
		got := running.UntilRestart(editedCredentials(t, edit...))
		if applies := got != nil; applies != c.applies {
			t.Errorf("%q applies: got %v, want %v", c.to, applies, c.applies)
		}
	}
}

func TestNewSecretsApplyNoKeyThatWaits(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	testkit.Must(t, os.WriteFile(path, []byte("first"), 0o600))
	running := editedCredentials(t)
	waiting := editedCredentials(t, "{name: n}", "{name: m}", "token: all", fmt.Sprintf("token_file: %q", path))
	c := running.UntilRestart(waiting)
	for _, token := range []string{"second", "third"} {
		testkit.Must(t, os.WriteFile(path, []byte(token), 0o600))
		var err error
		c, err = c.WithSecrets(c.SecretFiles().Read())
		testkit.Must(t, err)
		if c.Node.Name != "n" || string(c.Admin.Token) != token {
			t.Errorf("got the name %s and the token %q, want n and %q", c.Node.Name, string(c.Admin.Token), token)
		}
	}
}
