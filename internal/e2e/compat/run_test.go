package compat

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const (
	gossipKey  = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	longSecret = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
)

// environment is the whole environment of commands: the variables that the manual's examples use.
var environment = []string{
	"ADMIN_TOKEN=t0ken", "ACCESS_KEY=AKIA", "SECRET_KEY=s3cret", "GOSSIP_KEY=" + gossipKey, "JWT_SECRET=" + longSecret,
	"REDIS_PASSWORD=p", "REDIS_SECRET=" + longSecret, "SESSION_SECRET=sessions-" + longSecret,
	"SIGN_SECRET=" + longSecret, "CLIENT_SECRET=client-" + longSecret, "HF_TOKEN=hf_t0ken", "CI_TOKEN=c1-t0k3n",
	"ROOKERY_SIGN_SECRET=" + longSecret, "AWS_EC2_METADATA_DISABLED=true",
	"GOCOVERDIR=" + os.Getenv("GOCOVERDIR"), // for make cover
}

// output runs a command to its end and returns its exit code and what it printed.
func (b build) output(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), b.program, args...)
	var out, errs bytes.Buffer
	c.Stdout, c.Stderr, c.Env = &out, &errs, environment
	if err := c.Run(); c.ProcessState == nil {
		t.Errorf("%s does not start: %v", b.program, err)
		return -1, "", ""
	}
	return c.ProcessState.ExitCode(), out.String(), errs.String()
}

// run is like output, but combines stdout and stderr.
func (b build) run(t *testing.T, args ...string) (int, string) {
	t.Helper()
	code, stdout, stderr := b.output(t, args...)
	return code, strings.TrimSpace(stdout + stderr)
}
