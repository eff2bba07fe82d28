// Package wholefile tells whether files were complete when they were read: no program was still writing them. A file
// that is cut after any line may be valid, and lack the line that closes a bucket.
//
// It reads no contents and does not wait. Callers call Note, read the files, and call Check before they use them.
// Linux reports writers; on other systems, Check only finds changes since Note.
//
// It uses inotify itself, because fsnotify does not report that a file was closed.
package wholefile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// ErrUnfinished means that a file is being written. The caller should read it again later.
var ErrUnfinished = errors.New("the file is still being written")

// Versions are the states of files at one time.
type Versions []version

type version struct {
	path string
	info fs.FileInfo // nil unless the path leads to a regular file
}

// Note returns the present states of files. It ignores empty paths. It also starts to watch the files, which Check
// needs for those that the process does not own: so call it early, and every few seconds, for all files that will be
// checked. Safe for concurrent use.
func Note(paths ...string) Versions {
	all := make(Versions, 0, len(paths))
	for _, path := range paths {
		if path != "" {
			watch(path)
			all = append(all, version{path, stat(path)})
		}
	}
	return all
}

// Check returns an error that wraps ErrUnfinished if a file has changed since Note, or if its writer has neither
// closed nor renamed it. A missing file is no error.
func (all Versions) Check() error {
	for _, v := range all {
		// In this order, a writer that finishes between the two steps is still found.
		if v.info != nil && hasWriter(v.path) || !isSame(v.info, stat(v.path)) {
			return fmt.Errorf("%s: %w", v.path, ErrUnfinished)
		}
	}
	return nil
}

func stat(path string) fs.FileInfo {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		return info
	}
	return nil
}

func isSame(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
