package main

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const (
	waitsForWriter = "not used until their writer closes them"
	denyAll        = "    hooks: {request: [{deny: true}]}\n"
)

// servingClosed starts a node whose bucket a is closed by the file's last line.
func servingClosed(t *testing.T, sections string) *served {
	t.Helper()
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: 10}, s3test.Meta{})
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	bucket := fmt.Sprintf("buckets:\n  - name: a\n    cache: {ttl: 1h}\n    s3: {bucket: b, endpoint: %q, anonymous: true}\n", s3.URL)
	return serving(t, sections+bucket+"    auth: {enabled: false}\n"+denyAll)
}

// beginWriting writes the beginning of a file, and leaves it open.
func beginWriting(t *testing.T, path, text string) *os.File {
	t.Helper()
	file, err := os.Create(path)
	testkit.Must(t, err)
	t.Cleanup(func() { file.Close() })
	_, err = file.WriteString(text)
	testkit.Must(t, err)
	return file
}

func finishWriting(t *testing.T, file *os.File, rest string) {
	t.Helper()
	_, err := file.WriteString(rest)
	testkit.Must(t, err)
	testkit.Must(t, file.Close())
}

// half returns a valid file, with a bucket c that is open.
func (s *served) half() string {
	return strings.Replace(strings.TrimSuffix(s.text, denyAll), "name: a", "name: c", 1)
}

// awaitWriter waits until the node has put a change off, and checks that it has applied and refused none.
func (s *served) awaitWriter(t *testing.T) {
	t.Helper()
	var log string
	decided := func() bool { return strings.Contains(log, " in use") }
	testkit.Until(t, "the change", func() bool {
		log = s.stderr.String()
		return strings.Contains(log, waitsForWriter) || decided()
	})
	if decided() {
		t.Fatalf("the node has not waited:\n%s", log)
	}
}

func TestReloadWaitsForTheWriter(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	for name, c := range map[string]struct {
		sections string
		begin    func(t *testing.T, s *served) *os.File
	}{
		"in place": {"", func(t *testing.T, s *served) *os.File { return beginWriting(t, s.file, s.half()) }},
		"removed first": {"", func(t *testing.T, s *served) *os.File {
			testkit.Must(t, os.Remove(s.file))
			return beginWriting(t, s.file, s.half())
		}},
		"behind a link": {"", func(t *testing.T, s *served) *os.File {
			target := writeConfig(t, s.text)
			testkit.Must(t, os.Symlink(target, s.file+".link"))
			testkit.Must(t, os.Rename(s.file+".link", s.file))
			testkit.Until(t, "the link", func() bool { return strings.Contains(s.stderr.String(), "configuration in use") })
			return beginWriting(t, target, s.half())
		}},
		"a missing secret arrives": {"reload: {watch: false}\n", func(t *testing.T, s *served) *os.File {
			s.rewrite(t, "token: t", "token_file: "+secret)
			s.signal(syscall.SIGHUP)
			testkit.Until(t, "the refusal", func() bool { return strings.Contains(s.stderr.String(), "configuration refused") })
			file := beginWriting(t, s.file, s.half())
			testkit.Must(t, os.WriteFile(secret, []byte("token"), 0o600))
			return file
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := servingClosed(t, c.sections)
			file := c.begin(t, s)
			testkit.Until(t, "the change", func() bool {
				if status, _ := s.get(t, "/c/k"); status != 404 {
					t.Fatalf("the bucket of the half-written file answers %d", status)
				}
				return strings.Contains(s.stderr.String(), waitsForWriter)
			})
			s.awaitStatus(t, "/a/k", 403)
			finishWriting(t, file, denyAll)
			s.awaitStatus(t, "/c/k", 403)
		})
	}
}

func TestSIGHUPAndRenamesDoNotWait(t *testing.T) {
	s := servingClosed(t, "")
	beginWriting(t, s.file, s.half())
	s.awaitWriter(t)
	s.signal(syscall.SIGHUP)
	s.awaitStatus(t, "/c/k", 200)
	testkit.Must(t, os.Rename(beginWriting(t, s.file+".new", s.text).Name(), s.file))
	s.awaitStatus(t, "/a/k", 403)
}

// A reload also reads the files that the configuration names, and a changed secret makes the node read its keys.
func TestReloadWaitsForNamedFiles(t *testing.T) {
	der, err := x509.MarshalPKIXPublicKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public())
	testkit.Must(t, err)
	public, secret := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})), strings.Repeat("s", 32)
	for _, c := range [][2]string{{"key", "configuration"}, {"key", "secret"}, {"secret", "configuration"}, {"secret", "nothing"}} {
		written, changed := c[0], c[1]
		t.Run(written+" while "+changed+" changes", func(t *testing.T) {
			t.Parallel()
			dir, texts := t.TempDir(), map[string]string{"key": public, "secret": secret}
			for name, text := range texts {
				testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
			}
			s := servingClosed(t, strings.ReplaceAll(`jwt:
  enabled: true
  issuers:
    - {issuer: a, audience: [], keys: [{id: a, algorithm: EdDSA, path: DIR/key}]}
    - {issuer: b, audience: [], keys: [{id: b, algorithm: HS256, secret_file: DIR/secret}]}
`, "DIR", dir))
			next := map[string]string{"key": public, "secret": strings.Repeat("n", 64)}[written]
			file := beginWriting(t, filepath.Join(dir, written), next[:40])
			switch changed {
			case "configuration":
				s.rewrite(t, "name: a", "name: c")
			case "secret":
				testkit.Must(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(secret+"new"), 0o600))
			}
			s.awaitWriter(t)
			finishWriting(t, file, next[40:])
			testkit.Until(t, "the reload", func() bool { return strings.Contains(s.stderr.String(), ` in use" node=`) })
			if log := s.stderr.String(); strings.Contains(log, "level=ERROR") {
				t.Fatal(log)
			}
			if changed == "configuration" {
				s.awaitStatus(t, "/c/k", 403)
			}
		})
	}
}
