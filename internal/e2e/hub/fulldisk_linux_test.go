package hub

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"rookery/internal/testkit"
)

func TestAMirrorWithAFullDiskServesAndRecovers(t *testing.T) {
	testkit.Env(t, "ROOKERY_HUB", "test-hub")
	const size = 256 * mib
	w := prepare(t, open)
	if err := syscall.Mount("tmpfs", w.Dir, "tmpfs", 0, "size=256m"); err != nil {
		t.Skipf("a mount needs root: %v", err)
	}
	t.Cleanup(func() { testkit.Must(t, syscall.Unmount(w.Dir, syscall.MNT_DETACH)) })
	w.disk = size / 2
	w.startNode()
	w.loadModel("acme/tiny", tiny)

	filler := filepath.Join(w.Dir, "filler")
	if err := os.WriteFile(filler, make([]byte, size), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	files := w.addModel("acme/new", 12)
	testkit.Until(t, "the node reports the full disk", func() bool {
		w.loadModel("acme/new", files)
		return w.stats().Disk.Full
	})
	for range 2 {
		w.loadModel("acme/new", files)
		w.loadModel("acme/tiny", tiny)
	}
	w.Get("/hf/acme/new/resolve/main/none").RequireStatus(404).FirstHeaderIs("X-Error-Code", "EntryNotFound")

	testkit.Must(t, os.Remove(filler))
	testkit.Until(t, "the model is cached", func() bool {
		before := len(w.hub.Requests())
		w.loadModel("acme/new", files)
		return len(w.hub.Requests()) == before
	})
}
