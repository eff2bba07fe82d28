package compose

import (
	"bytes"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// project runs docker compose with a project of its own, so that its volumes are not the user's.
type project struct {
	t       *testing.T
	program []string
}

// open finds Docker and Compose, or skips the test.
func open(t *testing.T) *project {
	t.Helper()
	testkit.Env(t, "ROOKERY_COMPOSE", "test-compose")
	if text, err := exec.Command("docker", "version").CombinedOutput(); err != nil {
		t.Skipf("no Docker engine runs: %.200q", text)
	}
	p := &project{t: t, program: []string{"docker", "compose"}}
	if exec.Command("docker", "compose", "version").Run() != nil {
		p.program = []string{"docker-compose"}
	}
	if _, err := exec.LookPath(p.program[0]); err != nil {
		t.Skip("docker compose is not installed")
	}
	p.program = append(p.program, "--project-name", "rookery-test", "--file", "../../../docker-compose.cluster.yml")
	return p
}

// compose runs a command of docker compose, which must succeed, and returns its output.
func (p *project) compose(arguments ...string) string {
	p.t.Helper()
	return run(p.t, nil, slices.Concat(p.program, arguments)...)
}

func docker(t *testing.T, arguments ...string) string {
	t.Helper()
	return run(t, nil, append([]string{"docker"}, arguments...)...)
}

// run runs a command, which must succeed, and returns its output without the line's end.
func run(t *testing.T, input io.Reader, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	var complaints bytes.Buffer
	cmd.Stdin, cmd.Stderr = input, &complaints
	out, err := cmd.Output()
	if err != nil {
		text := complaints.String()
		t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, text[max(0, len(text)-3000):])
	}
	return strings.TrimSpace(string(out))
}
