package main

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit"
)

// watched is a watched file.
type watched struct {
	t       *testing.T
	dir     string
	path    string
	changed chan struct{}
}

// watching starts to watch an existing file.
func watching(t *testing.T, dir, name string) *watched {
	t.Helper()
	w := &watched{t: t, dir: dir, path: filepath.Join(dir, name), changed: make(chan struct{}, 1)}
	w.begin(stateOf(w.path))
	return w
}

// begin watches the file until the test ends.
func (w *watched) begin(was state) {
	var running sync.WaitGroup
	running.Go(func() { watch(w.t.Context(), w.path, was, slog.New(slog.DiscardHandler), w.changed) })
	w.t.Cleanup(running.Wait)
}

// notices waits until watch reports a change.
func (w *watched) notices(what string) {
	w.t.Helper()
	select {
	case <-w.changed:
	case <-time.After(10 * time.Second):
		w.t.Fatalf("%s: not noticed", what)
	}
}

func (w *watched) write(path, text string) {
	w.t.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, path), []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

// Editors write in place, or write another file and rename it, or remove the file and write it again.
// watch reports each of these changes once, and ignores other files in the directory.
func TestWatchNoticesEditors(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "c.yaml"), []byte("one"), 0o600); err != nil {
		t.Fatal(err)
	}
	w := watching(t, dir, "c.yaml")
	w.write("c.yaml", "three")
	w.notices("written in place")
	w.write("c.yaml~", "fourth")
	testkit.Must(w.t, os.Rename(filepath.Join(dir, "c.yaml~"), w.path))
	w.notices("renamed over")
	testkit.Must(w.t, os.Remove(w.path))
	w.write("c.yaml", "the fifth")
	w.notices("removed and written")
	w.write("other.yaml", "x")
	testkit.Must(w.t, os.Remove(filepath.Join(dir, "other.yaml")))
	w.write("c.yaml", "a sixth one")
	w.notices("after others")
	select {
	case <-w.changed:
		t.Error("a change was reported twice")
	default:
	}
}

// Kubernetes shows a ConfigMap as c.yaml → ..data/c.yaml, ..data → ..version, and swaps
// ..data by a rename: the file's own name never changes.
func TestWatchNoticesKubernetes(t *testing.T) {
	dir := t.TempDir()
	version := func(name, text string) {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name, "c.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	link := func(to, from string) {
		if err := os.Symlink(to, filepath.Join(dir, from)); err != nil {
			t.Fatal(err)
		}
	}
	version("..1", "one")
	link("..1", "..data")
	link("..data/c.yaml", "c.yaml")
	w := watching(t, dir, "c.yaml")
	for i, next := range []string{"..2", "..3", "..4"} {
		version(next, "one") // same size, and maybe the same time, but another path
		link(next, "..data_tmp")
		testkit.Must(w.t, os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
		testkit.Must(w.t, os.RemoveAll(filepath.Join(dir, []string{"..1", "..2", "..3"}[i])))
		w.notices(next)
	}
}

// watch reports a change between the reading of the file and the start of the watch.
func TestWatchNoticesAnEarlierChange(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "c.yaml"), []byte("one"), 0o600); err != nil {
		t.Fatal(err)
	}
	w := &watched{t: t, path: filepath.Join(dir, "c.yaml"), changed: make(chan struct{}, 1)}
	w.begin(state{})
	w.notices("changed before the watch")
}

// The kernel gives no events for a directory that is missing when the watch begins, as it gives none to a user without
// a free instance of inotify.
func TestWatchPollsWithoutEvents(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "late")
	w := &watched{t: t, dir: dir, path: filepath.Join(dir, "c.yaml"), changed: make(chan struct{}, 1)}
	looked := make(chan struct{})
	first := sync.OnceFunc(func() { close(looked) })
	polling := watcher{
		path: w.path, log: slog.New(slog.DiscardHandler), changed: w.changed, poll: time.Tick(10 * time.Millisecond),
		look: func(path string) state { first(); return stateOf(path) },
	}
	var running sync.WaitGroup
	running.Go(func() { defer first(); polling.run(t.Context(), state{}) })
	t.Cleanup(running.Wait)
	<-looked
	testkit.Must(t, os.Mkdir(dir, 0o700))
	for _, text := range []string{"one", "a second", "and a third"} {
		w.write("next", text)
		testkit.Must(t, os.Rename(filepath.Join(dir, "next"), w.path))
		w.notices(text)
	}
}

// Writes to other files in the directory, such as a log, do not make the watch check the file.
func TestWatchIgnoresOtherFiles(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "c.yaml")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.Mkdir(filepath.Join(dir, "v1"), 0o700))
	must(os.WriteFile(filepath.Join(dir, "v1", "c.yaml"), []byte("one"), 0o600))
	must(os.Symlink("v1", filepath.Join(dir, "stable")))
	must(os.Symlink("stable", filepath.Join(dir, "current")))
	must(os.Symlink(filepath.Join(dir, "current", "c.yaml"), path))

	looks := make(chan state, 10_000)
	w := watcher{path: path, log: slog.New(slog.DiscardHandler), changed: make(chan struct{}, 1), look: func(path string) state {
		is := stateOf(path)
		looks <- is
		return is
	}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { w.run(ctx, stateOf(path)) })
	<-looks // the check at the start of a watch
	log, err := os.Create(filepath.Join(dir, "rookery.log"))
	must(err)
	for range 1000 {
		_, err := log.WriteString("level=INFO msg=request\n")
		must(err)
	}
	must(log.Close())
	must(os.Mkdir(filepath.Join(dir, "v2"), 0o700))
	must(os.WriteFile(filepath.Join(dir, "v2", "c.yaml"), []byte("two"), 0o600))
	must(os.Symlink("v2", filepath.Join(dir, "new")))
	must(os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, "stable"))) // events come in order
	if is := <-looks; filepath.Base(filepath.Dir(is.real)) != "v2" {
		t.Errorf("a check without a change: %+v", is)
	}
	cancel()
	running.Wait()
	if len(looks) != 0 {
		t.Errorf("%d more checks", len(looks))
	}
}
