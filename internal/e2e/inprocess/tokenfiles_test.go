package inprocess

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
)

// startWithTokenFile starts a node whose limited token ci has a file that cannot be used.
func startWithTokenFile(t *testing.T, file string) *testCluster {
	path := filepath.Join(t.TempDir(), "rookery.yaml")
	var c *testCluster
	c = newStoppedCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		tokens := fmt.Sprintf("token: %s, tokens: [{name: ci, token_file: %q, actions: [view]}]", token, file)
		writeFile(t, path, []byte(strings.Replace(c.configText(0), "token: "+token, tokens, 1)))
		o.FileInterval = 20 * time.Millisecond
		o.Load = func() (*config.Config, []config.Warning, error) {
			next, warnings, err := config.Load(path, os.LookupEnv)
			if err == nil { // the test has chosen the ports
				running := c.Nodes[0].Config()
				next.Server.Port, next.Admin.Port, next.Cluster = running.Server.Port, running.Admin.Port, running.Cluster
			}
			return next, warnings, err
		}
		loaded, warnings, err := config.Load(path, os.LookupEnv)
		if err != nil || !strings.Contains(fmt.Sprint(warnings), "matches nothing") {
			t.Fatalf("got %v and the warnings %v, want only a warning", err, warnings)
		}
		*cfg = *loaded
	})
	c.startAll()
	return c
}

// awaitTeamToken waits until the token "secret" gets a status, and /health and the metric show a reason, or none. That must
// also hold after a reload.
func (c *testCluster) awaitTeamToken(t *testing.T, want int, reason string) {
	t.Helper()
	problem := func() string {
		status := c.withToken("secret", http.MethodGet, "/admin/token", "").Status
		health := c.withToken(token, http.MethodGet, "/health", "").Text()
		isCounted := strings.Contains(c.withToken(token, http.MethodGet, "/metrics", "").Text(), "token_files_unusable 1")
		isNamed := strings.Contains(health, "limited token is "+reason) && strings.Contains(health, ": ci")
		if hasFault := reason != ""; status == want && isCounted == hasFault && isNamed == hasFault {
			return ""
		}
		return fmt.Sprintf("got %d, %s and a count of 1: %v; want %d and the reason %q", status, health, isCounted, want, reason)
	}
	testkit.Wait{}.UntilNoProblem(t, "the node has noticed the file", problem)
	testkit.Until(t, "a reload succeeds", func() bool { // the watch of the files may still have its turn
		return c.withToken(token, http.MethodPost, "/admin/reload", "").Status == http.StatusOK
	})
	if got := problem(); got != "" {
		t.Errorf("after a reload: %s", got)
	}
	if status := c.withToken("", http.MethodGet, "/admin/token", "").Status; status != http.StatusUnauthorized {
		t.Errorf("an empty token gets %d, want 401", status)
	}
}

func TestATokenWithoutItsFileMatchesNothing(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ci-token")
	c := startWithTokenFile(t, file)
	c.awaitTeamToken(t, http.StatusUnauthorized, "missing")
	writeFile(t, file, []byte("secret\n"))
	c.awaitTeamToken(t, http.StatusOK, "")
	testkit.Must(t, os.Remove(file))
	c.awaitTeamToken(t, http.StatusUnauthorized, "missing")
	for _, blank := range []string{"", "\r\n"} {
		writeFile(t, file, []byte("secret\n"))
		c.awaitTeamToken(t, http.StatusOK, "")
		writeFile(t, file, []byte(blank))
		c.awaitTeamToken(t, http.StatusUnauthorized, "missing or empty")
	}
}

func TestAnUnusableTokenFileStopsNoNodeAndKeepsTheFormerToken(t *testing.T) {
	for name, spoil := range map[string]func(path string) error{
		"two words":       func(path string) error { return os.WriteFile(path, []byte("no secret"), 0o600) },
		"not a file":      func(path string) error { return os.Symlink(os.DevNull, path) },
		"a loop of links": func(path string) error { return os.Symlink("ci-token", path) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "ci-token")
			testkit.Must(t, spoil(file+".new"), os.Rename(file+".new", file))
			c := startWithTokenFile(t, file)
			c.awaitTeamToken(t, http.StatusUnauthorized, "unreadable")
			testkit.Must(t, os.WriteFile(file+".new", []byte("secret"), 0o600), os.Rename(file+".new", file))
			c.awaitTeamToken(t, http.StatusOK, "")
			testkit.Must(t, spoil(file+".new"), os.Rename(file+".new", file))
			c.awaitTeamToken(t, http.StatusOK, "unreadable")
		})
	}
}

func TestALostFileOfTheMainTokenIsCounted(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(string) error{
		"deleted": os.Remove,
		"emptied": func(file string) error { return os.Truncate(file, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file, path := filepath.Join(t.TempDir(), "token"), filepath.Join(t.TempDir(), "rookery.yaml")
			writeFile(t, file, []byte(token))
			var c *testCluster
			c = newStoppedCluster(t, 1, func(cfg *config.Config, o *run.Options) {
				writeFile(t, path, []byte(strings.Replace(c.configText(0), "token: "+token, "token_file: "+file, 1)))
				loaded, _, err := config.Load(path, os.LookupEnv)
				testkit.Must(t, err)
				*cfg, o.FileInterval = *loaded, 20*time.Millisecond
			})
			c.startAll()
			testkit.Must(t, lose(file))
			testkit.Until(t, "the metric counts the file", func() bool {
				return c.metrics(0)["rookery_admin_token_files_unusable"] == 1
			})
		})
	}
}
