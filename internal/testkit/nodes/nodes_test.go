package nodes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

func TestAFailedStartShowsTheLog(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "program")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho the port is in use >&2\nexit 3\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	started, err := Start(t.Context(), Options{Program: program, Nodes: 1, Dir: dir})
	if err == nil {
		t.Fatal("Start succeeded with a program that ends at once")
	}
	for _, want := range []string{"rook-0", "exit status 3", "the port is in use"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%v lacks %q", err, want)
		}
	}
	if err := Stop(started); err == nil {
		t.Error("the program's exit code is lost")
	}
}

func TestAKilledNodeHidesNoCrashOfAnother(t *testing.T) {
	start := func(name, script string) *Process {
		n := Custom(t, name, "", "")
		testkit.Must(t, n.Exec(exec.Command("sh", "-c", script)))
		return n
	}
	killed, crashed, survivor := start("killed", "exec sleep 600"), start("crashed", "exit 3"), start("survivor", "exec sleep 600")
	testkit.Must(t, killed.Kill())
	<-crashed.Ended
	const want = "crashed: exit status 3"
	if err := stopOrKill([]*Process{killed, crashed, survivor}); err == nil || err.Error() != want {
		t.Errorf("got the error %v, want only %q", err, want)
	}
}
