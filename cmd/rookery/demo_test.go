package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

// The commands that the demo prints work. Ctrl-C stops the demo, and no files remain.
func TestDemoUntilCtrlC(t *testing.T) {
	testkit.Slow(t)
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	first := demoPort(t)
	c := begin(t, "demo", "--port", fmt.Sprint(first))
	testkit.Until(t, "the greeting is complete", func() bool {
		c.mustRun()
		return strings.Contains(c.stdout.String(), "Press Ctrl-C to stop.\n")
	})
	t.Run("curl", func(t *testing.T) { pasteCurlLines(t, c.stdout.String()) })
	c.signal(syscall.SIGINT)
	c.exits(exitDone)
	for _, port := range demoPorts(first) {
		if !ports.IsFree(port) {
			t.Errorf("the demo has ended, but port %d is still in use", port)
		}
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) != 0 {
		t.Errorf("files in TMPDIR at the end: %v, %v", left, err)
	}
	_, err := exec.LookPath("ffmpeg") // it is optional, and the nodes say so if it is missing
	for line := range strings.Lines(c.stderr.String()) {
		if err == nil || !strings.Contains(line, "cannot use ffmpeg") {
			t.Errorf("got %q on stderr, want nothing", line)
		}
	}
}

// demoPorts returns the documented ports of a demo with three nodes.
func demoPorts(first int) []int {
	return []int{first, first + 1, first + 2, first + 1000, first + 1001, first + 1002, first + 920}
}

func demoPort(t *testing.T) int {
	t.Helper()
	for range 100 {
		first := freePorts(t, 1)[0]
		if !slices.ContainsFunc(demoPorts(first), func(port int) bool { return !ports.IsFree(port) }) {
			return first
		}
	}
	t.Fatal("no free ports")
	return 0
}

func pasteCurlLines(t *testing.T, greeting string) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	want := []string{
		"X-Cache: MISS", "X-Cache: HIT", "HTTP/1.1 206", "HTTP/1.1 403", "HTTP/1.1 200",
		"HTTP/1.1 403", "Content-Type: image/webp", "X-Cache: HIT", "Vary: Accept", "Content-Type: image/jpeg",
		"#EXTM3U", "assets", `"owner"`, `"chunks"`, "rookery_origin_requests_total",
	}
	for line := range strings.Lines(greeting) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "curl ") {
			continue
		}
		out, err := exec.Command("sh", "-c", line).CombinedOutput()
		if err != nil || len(want) == 0 || !strings.Contains(string(out), want[0]) {
			t.Errorf("%s\n%v, want %v\n%s", line, err, want, out)
		}
		want = want[min(1, len(want)):]
	}
	if len(want) != 0 {
		t.Errorf("no line for %v", want)
	}
}

func TestDemoRefusesInvalidFlags(t *testing.T) {
	r := rookery(t, nil, "demo", "--port", "0")
	if r.code != exitUsage || !strings.Contains(r.stderr, "--port 0") {
		t.Errorf("%+v", r)
	}
	for _, flag := range []string{"--check", "--dir=" + t.TempDir()} {
		if r = rookery(t, nil, "demo", "--month", flag); r.code != exitUsage || !strings.Contains(r.stderr, "--month cannot") {
			t.Errorf("%+v", r)
		}
	}
	if r = rookery(t, nil, "demo", "--nodes", "10"); r.code != exitUsage || !strings.Contains(r.stderr, "--nodes 10") {
		t.Errorf("%+v", r)
	}
}
