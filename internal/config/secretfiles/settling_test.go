package secretfiles

import (
	"os"
	"path/filepath"
	"testing"

	"rookery/internal/config"
)

// TestHalfWrittenSecretsWait writes a file in two steps. Its content is used when two checks have found the same.
func TestHalfWrittenSecretsWait(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("token", "old")
	write("rookery.yaml", "node: {name: n}\nadmin: {token_file: "+filepath.Join(dir, "token")+"}\nbuckets: [{name: b, "+
		"s3: {bucket: b}, auth: {enabled: false}}]")
	c, _, err := config.Load(filepath.Join(dir, "rookery.yaml"), os.LookupEnv)
	if err != nil {
		t.Fatal(err)
	}
	var s settling
	for i, check := range []struct {
		text        string
		ready, soon bool
	}{
		{"old", false, false},
		{"ne", false, true},
		{"new-token", false, true},
		{"new-token", true, false},
		{"new-token", false, false}, // it was tried, and refused
		{"old", false, false},
		{"new-token", false, true},
		{"new-token", true, false},
	} {
		write("token", check.text)
		if _, ready, soon := s.next(c.SecretFiles()); ready != check.ready || soon != check.soon {
			t.Errorf("check %d: ready %v, soon %v", i, ready, soon)
		}
	}
	for range retryChecks - 1 {
		if _, ready, _ := s.next(c.SecretFiles()); ready {
			t.Fatal("refused files are tried again too early")
		}
	}
	if _, ready, _ := s.next(c.SecretFiles()); !ready {
		t.Error("refused files are not tried again")
	}
}
