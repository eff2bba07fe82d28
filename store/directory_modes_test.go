package store

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"rookery/internal/testkit"
)

// dataDirectories are the directories with objects and names, below the root of openAndClose.
var dataDirectories = []string{"data/cache/segments", "data/cache/index", "disk/rookery-segments/segments"}

// openAndClose runs a store with an extra disk below root.
func openAndClose(t *testing.T, root string) {
	t.Helper()
	s, err := Open(Options{
		Dir: filepath.Join(root, "data", "cache"), Capacity: 64 << 20, Log: slog.New(slog.DiscardHandler),
		Disks: []Disk{{Dir: filepath.Join(root, "disk"), Capacity: 64 << 20}},
	})
	testkit.Must(t, err)
	testkit.Must(t, s.Close())
}

func expectModes(t *testing.T, root string, want fs.FileMode, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		info, err := os.Stat(filepath.Join(root, dir))
		testkit.Must(t, err)
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has the mode %o, want %o", dir, got, want)
		}
	}
}

func TestDirectoriesAreClosedToOtherUsers(t *testing.T) {
	root := t.TempDir()
	above := []string{"data", "data/cache", "disk", "disk/rookery-segments"}
	openAndClose(t, root)
	expectModes(t, root, 0o700, append(above, dataDirectories...)...)

	for _, dir := range append(above, dataDirectories...) { // as 0.9.0 left them
		testkit.Must(t, os.Chmod(filepath.Join(root, dir), 0o755))
	}
	openAndClose(t, root)
	expectModes(t, root, 0o700, dataDirectories...)
	expectModes(t, root, 0o755, above...)
}

func TestDirectoriesOfAnotherUserKeepTheirModes(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a directory away")
	}
	root := t.TempDir()
	openAndClose(t, root)
	for _, dir := range dataDirectories {
		testkit.Must(t, os.Chown(filepath.Join(root, dir), 65532, 0))
		testkit.Must(t, os.Chmod(filepath.Join(root, dir), 0o770))
	}
	openAndClose(t, root)
	expectModes(t, root, 0o770, dataDirectories...)
}
