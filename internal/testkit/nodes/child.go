package nodes

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
)

const (
	listenWithin = 2 * time.Minute
	logTail      = 3000 // the bytes of a log that a failure shows
)

// Child is a process that this program has started: a node, or a server that a test needs. On Linux, the system kills
// it if this program is killed.
type Child struct {
	// Cmd has been started. Its ProcessState is valid once Ended is closed.
	Cmd *exec.Cmd
	// Ended is closed when the process has ended.
	Ended  <-chan struct{}
	result error       // of Cmd.Wait; valid once Ended is closed
	killed atomic.Bool // Kill has ended the process
}

// Launch starts a command in a process group of its own, so that Ctrl-C reaches only this program. The output is
// appended to the file log, or goes to this program's standard error if log is "". The caller ends the process.
func Launch(cmd *exec.Cmd, log string) (*Child, error) {
	out := os.Stderr
	if log != "" {
		var err error
		if out, err = os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
			return nil, err
		}
		defer out.Close()
	}
	cmd.Stdout, cmd.Stderr = out, out
	return launch(cmd, ownGroup)
}

func launch(cmd *exec.Cmd, attr syscall.SysProcAttr) (*Child, error) {
	cmd.SysProcAttr = &attr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	c := &Child{Cmd: cmd, Ended: ended}
	go func() {
		defer close(ended)
		c.result = cmd.Wait()
	}()
	return c, nil
}

// Background starts a command, and kills its process when the test ends. If the command has neither Stdout nor Stderr,
// a failed test shows the end of its output.
func Background(t testing.TB, cmd *exec.Cmd) *Child {
	t.Helper()
	if cmd.Stdout == nil && cmd.Stderr == nil {
		log, err := os.Create(filepath.Join(t.TempDir(), filepath.Base(cmd.Path)+".log"))
		testkit.Must(t, err)
		defer log.Close()
		cmd.Stdout, cmd.Stderr = log, log
		t.Cleanup(func() { ShowIfFailed(t, log.Name()) })
	}
	attr := ownGroup
	attr.Setpgid = false // Ctrl-C ends a test without its cleanups, so it must reach the child too
	c, err := launch(cmd, attr)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = c.Kill() }) // fails if the process has ended already
	return c
}

// Signal sends a signal. It fails if the process has ended.
func (c *Child) Signal(s syscall.Signal) error { return c.Cmd.Process.Signal(s) }

// Kill kills the process, and returns when it has ended. It fails if the process had ended before.
func (c *Child) Kill() error {
	err := c.Cmd.Process.Kill()
	if err == nil {
		c.killed.Store(true)
	}
	<-c.Ended
	return err
}

// Terminate sends SIGTERM. It fails unless the process then ends within a minute, and with the exit code 0.
func (c *Child) Terminate(ctx context.Context) error {
	if err := c.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	select {
	case <-c.Ended:
		return c.result
	case <-ctx.Done():
		return fmt.Errorf("the process does not end: %w", ctx.Err())
	}
}

// Running reports whether the process has not ended yet.
func (c *Child) Running() bool {
	select {
	case <-c.Ended:
		return false
	default:
		return true
	}
}

// Until is testkit.Until for a condition that needs the process. It ends the test at once if the process has ended.
func (c *Child) Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	c.until(t, testkit.Patience, what, holds)
}

func (c *Child) until(t testing.TB, patience time.Duration, what string, holds func() bool) {
	t.Helper()
	testkit.Wait{Patience: patience, Every: 20 * time.Millisecond}.Until(t, what, func() bool {
		isMet := holds()
		if !isMet && !c.Running() {
			t.Fatalf("%s ended while the test waited for %q: %v", c.Cmd.Path, what, c.Cmd.ProcessState)
		}
		return isMet
	})
}

// AwaitListener waits until a TCP address accepts connections. It ends the test if the process ends first.
func (c *Child) AwaitListener(t testing.TB, address string) {
	t.Helper()
	c.until(t, listenWithin, c.Cmd.Path+" listens on "+address, func() bool {
		conn, err := (&net.Dialer{Timeout: listenWithin}).DialContext(t.Context(), "tcp", address)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
}

// ShowIfFailed logs the end of a log file if the test has failed.
func ShowIfFailed(t testing.TB, log string) {
	t.Helper()
	if t.Failed() {
		t.Logf("%s:\n%s", filepath.Base(log), endOf(log))
	}
}

// endOf returns the end of a log file; "" if there is none.
func endOf(log string) string {
	text, err := os.ReadFile(log)
	if err != nil {
		return ""
	}
	return string(text[max(0, len(text)-logTail):])
}
