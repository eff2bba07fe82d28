package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyUnchangedPagesAreReleased(t *testing.T) {
	for name, c := range map[string]struct {
		release    string
		protection int
		changed    bool
		resident   string
	}{
		"read-only":    {"a program", unix.PROT_READ, false, "0"},
		"changed":      {"a program", unix.PROT_READ, true, "1024"},
		"writable":     {"a program", unix.PROT_READ | unix.PROT_WRITE, false, "1024"},
		"another file": {"a", unix.PROT_READ, false, "1024"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, want := t.TempDir(), bytes.Repeat([]byte("code"), 1<<18)
			path := filepath.Join(dir, "a program")
			mapped := mapFile(t, path, want)
			if c.changed {
				mapped[0], want[0] = 'x', 'x'
			}
			if err := unix.Mprotect(mapped, c.protection); err != nil || !bytes.Equal(mapped, want) { // reads all pages
				t.Fatal("the file is not mapped", err)
			}
			if err := releasePages(filepath.Join(dir, c.release)); err != nil {
				t.Fatal(err)
			}
			if got := residentKiB(t, path); got != c.resident {
				t.Errorf("%s KiB are resident, want %s", got, c.resident)
			}
			if !bytes.Equal(mapped, want) {
				t.Error("the bytes have changed")
			}
		})
	}
}

// mapFile writes a file, and maps a private copy of it until the test ends.
func mapFile(t *testing.T, path string, content []byte) []byte {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	mapped, err := unix.Mmap(int(file.Fd()), 0, len(content), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Munmap(mapped) })
	return mapped
}

// residentKiB returns how much of a file's mapping is resident.
func residentKiB(t *testing.T, path string) string {
	t.Helper()
	mappings, err := os.ReadFile("/proc/self/smaps")
	found := regexp.MustCompile(`(?s)` + regexp.QuoteMeta(path) + `.*?\nRss: +(\d+)`).FindSubmatch(mappings)
	if found == nil {
		t.Fatalf("no mapping of %s: %v", path, err)
	}
	return string(found[1])
}
