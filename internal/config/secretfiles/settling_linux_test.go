package secretfiles

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/testkit"
)

// A part of credentials that is being written keeps its directory's former content, and holds up no other secret.
func TestOpenFileHoldsUpOnlyItsSecret(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) { testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	for _, name := range []string{"token", "aws_access_key_id", "aws_secret_access_key"} {
		write(name, "old")
	}
	write("rookery.yaml", strings.ReplaceAll(
		"node: {name: n}\nadmin: {token_file: DIR/token}\nbuckets: [{name: b, s3: {bucket: b, credentials_file: DIR}, "+
			"auth: {enabled: false}, cache: {ttl: 1h}}]", "DIR", dir))
	c, _, err := config.Load(filepath.Join(dir, "rookery.yaml"), os.LookupEnv)
	testkit.Must(t, err)
	expect := func(secretKey config.Secret, isUnfinished bool) {
		t.Helper()
		var s settling
		now, _, _ := s.next(c.SecretFiles())
		next, err := c.WithSecrets(now)
		testkit.Must(t, err)
		if got := next.Buckets[0].S3.SecretKey; got != secretKey || next.Admin.Token != "new" || (s.unfinished != nil) != isUnfinished {
			t.Errorf("secret key %s, token %s, %v", string(got), string(next.Admin.Token), s.unfinished)
		}
	}
	file, err := os.Create(filepath.Join(dir, "aws_secret_access_key"))
	testkit.Must(t, err)
	defer file.Close()
	_, err = file.WriteString("half")
	testkit.Must(t, err)
	write("token", "new")
	expect("old", true)
	testkit.Must(t, file.Close())
	expect("half", false)
}
