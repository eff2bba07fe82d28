package apps

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/manual"
)

// siteLimit ends the programs of an application that hangs, so that the test can still unmount and stop the rest.
const siteLimit = 8 * time.Minute

// site is the machine of one application: its home, its user and its settings.
type site struct {
	*world
	t      *testing.T
	ctx    context.Context
	app    application
	home   string
	ca     string   // a copy of the certificate that every user may read
	prefix []string // the command that changes the user, if any
}

func newSite(t *testing.T, w *world, app application) *site {
	t.Helper()
	home, err := os.MkdirTemp("", "rookery-"+app.bucket) // other users cannot enter t.TempDir
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, os.RemoveAll(home)) })
	ctx, cancel := context.WithTimeout(context.Background(), siteLimit)
	t.Cleanup(cancel)
	s := &site{world: w, t: t, ctx: ctx, app: app, home: home}
	s.ca = s.file("ca.crt", string(testkit.ReadFile(t, w.certificate.Cert)))
	return s
}

// path returns the path of a name in the home.
func (s *site) path(name string) string { return filepath.Join(s.home, name) }

// file writes a file into the home, and returns its path.
func (s *site) file(name, text string) string {
	s.t.Helper()
	testkit.Must(s.t, os.MkdirAll(filepath.Dir(s.path(name)), 0o755), os.WriteFile(s.path(name), []byte(text), 0o644))
	return s.path(name)
}

// scratch returns a path in the home at which nothing exists. It deletes what an earlier caller has left there.
func (s *site) scratch(name string) string {
	s.t.Helper()
	testkit.Must(s.t, os.RemoveAll(s.path(name)))
	return s.path(name)
}

// codeBlock returns the first block in a language from a section of the manual.
func codeBlock(t *testing.T, page manual.Text, section, language string) string {
	t.Helper()
	text, err := page.Section(section)
	testkit.Must(t, err)
	_, rest, ok := strings.Cut(string(text), "```"+language+"\n")
	if !ok {
		t.Fatalf("the section %q of the manual has no block in %s", section, language)
	}
	block, _, _ := strings.Cut(rest, "```")
	return block
}

// settings returns a block of the application's section in the manual, with the test's endpoint, bucket and key.
func (s *site) settings(e endpoint, language string) string {
	s.t.Helper()
	return s.localize(e, codeBlock(s.t, s.page, s.app.section, language))
}

// printed returns the words of a text for a command line, like settings. The application's section must have the text.
func (s *site) printed(e endpoint, text string) []string {
	s.t.Helper()
	section, err := s.page.Section(s.app.section)
	testkit.Must(s.t, err)
	if !strings.Contains(string(section), text) {
		s.t.Fatalf("the section %q of the manual lacks %q", s.app.section, text)
	}
	return strings.Fields(s.localize(e, text))
}

func (s *site) localize(e endpoint, text string) string {
	return strings.NewReplacer(
		"cache.example.com", e.tls, "acme-apps", s.app.bucket, "rookery-client", e.access, "SECRET", e.secret).Replace(text)
}

// command prepares a program with the key of an endpoint. It inherits no variables, and so no credentials and no proxy.
func (s *site) command(e endpoint, words ...string) *exec.Cmd {
	words = append(s.prefix[:len(s.prefix):len(s.prefix)], words...)
	cmd := exec.CommandContext(s.ctx, words[0], words[1:]...)
	cmd.Dir, cmd.WaitDelay = s.home, 10*time.Second
	cmd.Env = []string{
		"HOME=" + s.home, "TMPDIR=" + s.home, "PATH=/usr/bin:/bin", "LANG=C.UTF-8", "PYTHONDONTWRITEBYTECODE=1",
		"AWS_ACCESS_KEY_ID=" + e.access, "AWS_SECRET_ACCESS_KEY=" + e.secret, "AWS_EC2_METADATA_DISABLED=true",
		"SSL_CERT_FILE=" + s.ca, "CURL_CA_BUNDLE=" + s.ca, "REQUESTS_CA_BUNDLE=" + s.ca,
	}
	return cmd
}

// run runs commands one after the other, and returns the output of the last. It ends the test if one fails.
func (s *site) run(commands ...*exec.Cmd) (stdout string) {
	s.t.Helper()
	for _, cmd := range commands {
		var err error
		stdout, err = testkit.Output(cmd)
		testkit.Must(s.t, err)
	}
	return stdout
}

// together runs several writers at once, and ends the test if one fails.
func (s *site) together(writers ...func() error) {
	s.t.Helper()
	errs := make([]error, len(writers))
	var all sync.WaitGroup
	for i, writer := range writers {
		all.Go(func() { errs[i] = writer() })
	}
	all.Wait()
	testkit.Must(s.t, errs...)
}

// inOrder returns a writer that runs commands one after the other.
func inOrder(commands ...*exec.Cmd) func() error {
	return func() error {
		for _, cmd := range commands {
			if _, err := testkit.Output(cmd); err != nil {
				return err
			}
		}
		return nil
	}
}
