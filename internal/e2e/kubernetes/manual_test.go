package kubernetes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
	docs "rookery/internal/testkit/manual"
)

// manual holds the shell commands of a section of the documentation.
type manual struct {
	commands map[string]bool // true for the commands that the test uses
	dir      string          // their working directory
	env      []string        // with KUBECONFIG
}

// readManual returns the commands of docs/guide/kubernetes.md.
func readManual(t *testing.T, dir string, env []string) *manual {
	t.Helper()
	page, err := docs.Read("../../../docs/guide/kubernetes.md")
	testkit.Must(t, err)
	m := &manual{commands: map[string]bool{}, dir: dir, env: env}
	for _, command := range page.Commands() {
		// Helm ignores the version of a chart in a folder. The tests of deploy/helm check its number.
		m.commands[strings.Replace(command, " --version "+chartVersion(t), "", 1)] = false
	}
	return m
}

// run runs a command of the manual as it is written there, and returns its output. Variables that it
// sets are there for all later commands.
func (m *manual) run(ctx context.Context, command string) (string, error) {
	if _, known := m.commands[command]; !known {
		return "", fmt.Errorf("docs/guide/kubernetes.md lacks the command %q", command)
	}
	return m.other(ctx, command+"\ncode=$?; declare -p $(compgen -v | grep -xE 'old|new|NODE|ACCESS_KEY|SECRET_KEY') >variables.new; "+
		"mv variables.new variables; exit $code")
}

// other runs a command that is not in the manual. Several may run at the same time.
func (m *manual) other(ctx context.Context, command string) (string, error) {
	c := exec.CommandContext(ctx, "bash", "-c", "[ ! -e variables ] || . ./variables; "+command)
	c.Dir, c.Env = m.dir, m.env
	text, err := c.CombinedOutput()
	if err != nil {
		first, _, _ := strings.Cut(command, "\n")
		return string(text), fmt.Errorf("%s: %w\n%s", first, err, text)
	}
	return string(text), nil
}

// set sets a variable for all later commands.
func (m *manual) set(t *testing.T, name, value string) {
	t.Helper()
	file, err := os.OpenFile(filepath.Join(m.dir, "variables"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = fmt.Fprintf(file, "%s='%s'\n", name, value)
	}
	testkit.Must(t, err)
	file.Close()
}

// This test needs no cluster. It finds commands that were changed only in the manual.
func TestCommandsAreThoseOfTheManual(t *testing.T) {
	m := readManual(t, "", nil)
	commands := []string{
		createSecret, newS3Key, newToken, newGossipKey, addGossipKey, useGossipKey,
		dropGossipKey, filesInUse, status, restart, drain, uncordon, copyExample,
	}
	commands = append(commands, addZones, restartByHelm, allReady, growClaims, showClaims, orphanPods, growVolume, newCouncil, localRollout)
	// make test-publish runs these two. Here, CHART names a copy of the checkout's chart.
	commands = append(commands, "make publish REGISTRY=registry.example.com", "CHART=oci://registry.example.com/charts/rookery")
	for _, tool := range tools() {
		commands = slices.Concat(commands, tool.install, tool.keep, tool.change, tool.back, tool.up, tool.down)
	}
	for _, command := range commands {
		if _, known := m.commands[command]; !known {
			t.Errorf("docs/guide/kubernetes.md lacks %q", command)
		}
		m.commands[command] = true
	}
	for command, has := range m.commands {
		if !has {
			t.Errorf("the test lacks %q of docs/guide/kubernetes.md", command)
		}
	}
}
