package secretfiles

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/config"
	"rookery/internal/testkit"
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
		"s3: {bucket: b}, auth: {enabled: false}, cache: {ttl: 1h}}]")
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

func TestAFileCountsAsDeletedOnlyAfterAnInterval(t *testing.T) {
	dir := t.TempDir()
	token, file := filepath.Join(dir, "token"), filepath.Join(dir, "rookery.yaml")
	testkit.Must(t, os.WriteFile(token, []byte("old"), 0o600))
	testkit.Must(t, os.WriteFile(file, []byte("node: {name: n}\nadmin: {token_file: "+token+"}\nbuckets: [{name: b, "+
		"s3: {bucket: b}, auth: {enabled: false}, cache: {ttl: 1h}}]"), 0o600))
	c, _, err := config.Load(file, os.LookupEnv)
	testkit.Must(t, err)
	synctest.Test(t, func(t *testing.T) {
		s := settling{deletedAfter: 2 * time.Second}
		isDeletedWithin := func(gap time.Duration) bool {
			testkit.Must(t, os.Rename(token, token+".away"))
			defer func() { testkit.Must(t, os.Rename(token+".away", token)) }()
			for start := time.Now(); time.Since(start) <= gap; time.Sleep(settleTime) {
				if now, ready, _ := s.next(c.SecretFiles()); ready {
					return len(now.Missing()) == 1
				}
			}
			return false
		}
		for _, gap := range []time.Duration{600 * time.Millisecond, 1900 * time.Millisecond, time.Second} {
			if isDeletedWithin(gap) {
				t.Errorf("a gap of %v counts as a deletion, want the former secret", gap)
			}
			s.next(c.SecretFiles())
		}
		if gap := s.deletedAfter + settleTime; !isDeletedWithin(gap) {
			t.Errorf("the secret stays after %v without its file, want a deletion", gap)
		}
	})
}
