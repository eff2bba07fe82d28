package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/fsnotify/fsnotify"

	"rookery/internal/lib/wakeup"
)

// settleTime is how long a file must be unchanged before it is read, because editors and copy programs
// write in several steps.
const settleTime = 250 * time.Millisecond

// pollTime is the time between checks for the changes that cause no event in the file's directory: writes to the
// target of a symbolic link, or through a bind mount. Without events, these checks find every change.
const pollTime = 2 * time.Second

// watch sends on changed when the file has changed, until ctx ends. If the reader is late, several
// changes are one value. watch watches the file's directory, because editors replace the file instead of
// writing to it, and Kubernetes replaces a symbolic link in its path.
func watch(ctx context.Context, path string, was state, log *slog.Logger, changed chan<- struct{}) {
	w := watcher{path: path, log: log, changed: changed, settles: settleTime, look: stateOf, poll: time.Tick(pollTime)}
	w.run(ctx, was)
}

// watcher has the parameters of watch.
type watcher struct {
	path    string
	log     *slog.Logger
	changed chan<- struct{}
	settles time.Duration
	look    func(path string) state
	poll    <-chan time.Time
}

// watchDirectory asks the kernel for the events of a directory.
func watchDirectory(dir string) (*fsnotify.Watcher, error) {
	w, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	if err := w.Add(dir); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

func (f watcher) run(ctx context.Context, was state) {
	path, settles := f.path, f.settles
	var events <-chan fsnotify.Event
	var failures <-chan error
	if w, err := watchDirectory(filepath.Dir(path)); err != nil {
		f.log.Info("watching the configuration's directory failed, so the node only polls the file", "err", err)
	} else {
		defer w.Close()
		events, failures = w.Events, w.Errors
	}
	names := leadsTo(path)
	quiet := time.NewTimer(settles) // fires once without an event, for a change before the watch began
	defer quiet.Stop()
	for {
		select {
		case event, ok := <-events:
			if !ok {
				events, failures = nil, nil
			}
			if names[filepath.Base(event.Name)] { // there may be other files, such as a growing log
				quiet.Reset(settles)
			}
		case err := <-failures:
			f.log.Warn("watching the configuration's directory failed, so a change may be noticed later", "err", err)
			quiet.Reset(settles)
		case <-f.poll:
			if f.look(path) != was {
				quiet.Reset(settles)
			}
		case <-quiet.C:
			names = leadsTo(path) // before look, so that a later change causes an event
			is := f.look(path)
			if is == was || is == (state{}) {
				continue // the file has not changed, or it is being replaced and missing for a moment
			}
			was = is
			wakeup.Send(f.changed)
		case <-ctx.Done():
			return
		}
	}
}

// leadsTo returns the names in the file's directory that decide which file the path leads to: its own
// name and, if that is a symbolic link within the directory, the names of its targets.
func leadsTo(path string) map[string]bool {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	dir, name := filepath.Split(path)
	names := map[string]bool{}
	for !names[name] {
		names[name] = true
		to, err := os.Readlink(filepath.Join(dir, name))
		if err != nil {
			break
		}
		if !filepath.IsAbs(to) {
			to = filepath.Join(dir, to)
		}
		within, err := filepath.Rel(dir, to)
		if err != nil {
			break
		}
		name, _, _ = strings.Cut(within, string(filepath.Separator)) // ".." if the target is elsewhere
	}
	return names
}

// state identifies the content of a file, to detect changes.
type state struct {
	real     string // the path without symbolic links
	size     int64
	modified time.Time
}

// stateOf returns the state of the file at path, and the zero state if there is none.
func stateOf(path string) state {
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return state{}
	}
	info, err := os.Stat(real)
	if err != nil {
		return state{}
	}
	return state{real, info.Size(), info.ModTime()}
}
