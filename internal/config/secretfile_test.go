package config

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// inUTF16 returns a text as Notepad saves it as "Unicode".
func inUTF16(text string) string {
	saved := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = binary.LittleEndian.AppendUint16(saved, unit)
	}
	return string(saved)
}

// loadWith loads a file in which FILE stands for a file with this text.
func loadWith(t *testing.T, yaml, text string) (*Config, string, error) {
	t.Helper()
	secret, path := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "c.yaml")
	for name, text := range map[string]string{secret: text, path: strings.ReplaceAll(yaml, "FILE", secret)} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, _, err := Load(path, environment())
	return c, secret, err
}

const (
	withTokenFile       = "node: {name: n}\nadmin: {token_file: FILE}" + oneBucket
	withCredentialsFile = "node: {name: n}\nbuckets: [{name: b, s3: {bucket: o, credentials_file: FILE}, " +
		"auth: {enabled: false}}]" + ttlLine
)

func TestTokenFile(t *testing.T) {
	for name, text := range map[string]string{
		"alone": "t0ken", "a line": "t0ken\n", "CRLF and blanks": " t0ken \r\n\r\n",
		"a byte order mark": "\ufefft0ken", "UTF-16": inUTF16("t0ken\r\n"),
	} {
		c, path, err := loadWith(t, withTokenFile, text)
		if err != nil || c.Admin.Token != "t0ken" {
			t.Errorf("%s: %v", name, err)
			continue
		}
		shown := string(c.Effective())
		if !strings.Contains(shown, "token_file: "+path) || strings.Contains(shown, "token:") || strings.Contains(shown, "t0ken") {
			t.Errorf("%s: printed as %s", name, shown)
		}
	}
	for text, want := range map[string]string{
		"t0k en": "want visible ASCII", "t0ken\nt0ken": "line break",
		"***": "mask", strings.Repeat("x", maxSecretBytes+1): "larger than",
	} {
		_, path, err := loadWith(t, withTokenFile, text)
		if err == nil || !strings.Contains(err.Error(), "c.yaml:2:21: admin.token_file: "+path+": ") ||
			!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "t0k") {
			t.Errorf("%.20q: %v, want %s", text, err, want)
		}
	}
}

func TestCredentialsFile(t *testing.T) {
	const plain = "[default]\naws_access_key_id = AKIA\naws_secret_access_key = a/b+c=\naws_session_token = s3ssion\n"
	for name, text := range map[string]string{
		"plain": plain, "CRLF": strings.ReplaceAll(plain, "\n", "\r\n"), "CR": strings.ReplaceAll(plain,
			"\n", "\r"), "blanks": strings.ReplaceAll(plain, "\n", " \t\n\n "),
		"a byte order mark": "\ufeff" + plain, "UTF-16": inUTF16(plain), "comments": "# mine\n; of 2026\n" +
			strings.ReplaceAll(plain, "\n", " # a comment\n"),
		"other profiles": "[old]\naws_access_key_id = OLD\n" + plain + "[profile next]\nregion = eu-1\n",
		"another name":   strings.Replace(plain, "default", "rookery", 1), "no section": strings.Replace(plain, "[default]", "", 1),
		"capitals": strings.ReplaceAll(plain, "aws_access_key_id", "AWS_ACCESS_KEY_ID"),
		"quotes":   strings.Replace(plain, "AKIA", `"AKIA"`, 1),
	} {
		c, path, err := loadWith(t, withCredentialsFile, text)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		got := &c.Buckets[0].S3
		if got.AccessKey != "AKIA" || got.SecretKey != "a/b+c=" || got.Credentials != (CredentialsFile{path, "s3ssion"}) {
			t.Errorf("%s: %q, %q, %q", name, string(got.AccessKey), string(got.SecretKey), string(got.Credentials.SessionToken))
		}
		if shown := string(c.Effective()); !strings.Contains(shown, "credentials_file: "+path) || strings.Contains(shown, mask) {
			t.Errorf("%s: printed as %s", name, shown)
		}
	}
	for text, want := range map[string]string{
		"": "is empty", "[default]": "has no aws_access_key_id", "[default]\naws_access_key_id = a": "has no aws_secret_access_key",
		"[a]\nx = 1\n[b]\nx = 1": "has several profiles, but not [default]",
		"[default]\n\ns3cret":    "line 3: want name = value", "[default": "line 1: want a ]",
	} {
		_, path, err := loadWith(t, withCredentialsFile, text)
		if err == nil || !strings.Contains(err.Error(), "buckets[0].s3.credentials_file: "+path+": "+want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

// A Secret that Kubernetes mounts is a directory of links.
func TestCredentialsDirectory(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, "..1", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(dir, "..1"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("..1", filepath.Join(dir, "..data")); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "c.yaml")
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(withCredentialsFile, "FILE", dir)), 0o600); err != nil {
		t.Fatal(err)
	}
	write("other", "not for Rookery")
	if _, _, err := Load(path, environment()); err == nil || !strings.Contains(err.Error(), "has no aws_access_key_id") {
		t.Errorf("without keys: %v", err)
	}
	write("AWS_ACCESS_KEY_ID", "AKIA\n")
	write("aws_secret_access_key", "s3cret")
	c, _, err := Load(path, environment())
	if err != nil || c.Buckets[0].S3.AccessKey != "AKIA" || c.Buckets[0].S3.SecretKey != "s3cret" {
		t.Errorf("%v", err)
	}
}

func TestSecretFilesThatCannotBeRead(t *testing.T) {
	for yaml, want := range map[string]string{
		strings.ReplaceAll(withTokenFile, "FILE",
			"/no/such/file"): "admin.token_file: /no/such/file: no such file or directory",
		strings.ReplaceAll(withTokenFile, "FILE", t.TempDir()): "is a directory",
		strings.ReplaceAll(withTokenFile, "FILE", os.DevNull):  "is not a regular file",
		strings.ReplaceAll(withTokenFile, "FILE",
			"FILE, token: t"): "admin.token_file: give token or token_file, not both",
		strings.ReplaceAll(withCredentialsFile, "FILE",
			"FILE, access_key: a"): "give access_key and secret_key, or credentials_file, not both",
		strings.ReplaceAll(withCredentialsFile, "FILE", "FILE, anonymous: true"):         "anonymous: true contradict each other",
		strings.ReplaceAll(withCredentialsFile, "FILE", "FILE, credential_file: /other"): "unknown key",
	} {
		_, _, err := loadWith(t, yaml, "[default]\naws_access_key_id = a\naws_secret_access_key = b")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s:\n%v, want %s", yaml, err, want)
		}
	}
}
