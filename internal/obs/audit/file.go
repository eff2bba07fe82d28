package audit

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// FileOptions configure the files of the log.
type FileOptions struct {
	Path     string
	MaxBytes int64 // size at which a file is rotated
	Backups  int   // number of rotated files to keep
	Daily    bool  // also rotate at the start of each day (UTC)
	Now      func() time.Time
}

// File is a file with rotation. If another program has moved or removed it, the next
// Write creates it again. A File is not safe for concurrent use.
type File struct {
	o     FileOptions
	file  *os.File // nil until the next write opens it
	size  int64
	begun time.Time
}

// FileOutputs opens two files that rotate apart, so that strangers cannot push other entries out of the log. Refusals
// go to a file with ".denied" after o.Path, and all other entries to o.Path.
func FileOutputs(o FileOptions) ([]Output, error) {
	admitted, err := OpenFile(o)
	if err != nil {
		return nil, err
	}
	o.Path += ".denied"
	denied, err := OpenFile(o)
	if err != nil {
		return nil, errors.Join(err, admitted.Close())
	}
	return []Output{
		{Name: "file", To: admitted, Blocking: true, Accepts: func(e Entry) bool { return !e.isRefusal() }},
		{Name: "file of refusals", To: denied, Blocking: true, Accepts: func(e Entry) bool { return e.isRefusal() }},
	}, nil
}

// OpenFile opens the file, or creates it with access only for its owner. The directory
// must exist.
func OpenFile(o FileOptions) (*File, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	f := &File{o: o}
	return f, f.open()
}

func (f *File) open() error {
	// Without O_NONBLOCK, a named pipe would not be refused before it has a reader.
	file, err := os.OpenFile(f.o.Path, os.O_APPEND|os.O_CREATE|os.O_WRONLY|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return fmt.Errorf("audit log: %w", err)
	}
	is, err := file.Stat()
	if err == nil && !is.Mode().IsRegular() {
		err = errors.New("not a regular file")
	}
	if err != nil {
		file.Close()
		return fmt.Errorf("audit log %s: %w", f.o.Path, err)
	}
	f.file, f.size, f.begun = file, is.Size(), f.o.Now()
	if f.size > 0 {
		f.begun = is.ModTime()
	}
	return nil
}

// Write appends whole lines. After an error it removes any part of them that was written.
func (f *File) Write(lines []byte) (int, error) {
	if err := f.prepare(int64(len(lines))); err != nil {
		return 0, err
	}
	n, err := f.file.Write(lines)
	if err != nil {
		err = errors.Join(err, f.file.Truncate(f.size))
		return 0, fmt.Errorf("audit log: %w", err)
	}
	f.size += int64(n)
	return n, nil
}

// prepare opens, reopens or rotates the file as needed before more bytes are written.
func (f *File) prepare(more int64) error {
	if f.file != nil && f.moved() {
		_ = f.Close() // the other program has the file now
	}
	if f.file == nil {
		if err := f.open(); err != nil {
			return err
		}
	}
	full := f.size > 0 && f.size+more > f.o.MaxBytes
	old := f.o.Daily && f.size > 0 && day(f.begun) != day(f.o.Now())
	if !full && !old {
		return nil
	}
	return f.rotate()
}

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// moved reports whether the path no longer refers to the open file.
func (f *File) moved() bool {
	now, err := os.Stat(f.o.Path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	open, err := f.file.Stat()
	return err != nil || !os.SameFile(now, open)
}

// stamp is the time format in the names of rotated files, which therefore sort by age.
const stamp = "20060102T150405.000000000Z"

// rotate renames the file and creates a new one.
func (f *File) rotate() error {
	_ = f.Close() // write errors were already returned by Write
	at := f.o.Now().UTC()
	name := f.o.Path + "." + at.Format(stamp)
	for exists(name) {
		at = at.Add(time.Nanosecond)
		name = f.o.Path + "." + at.Format(stamp)
	}
	if err := os.Rename(f.o.Path, name); err != nil {
		return fmt.Errorf("rotate audit log: %w", err)
	}
	if err := f.open(); err != nil {
		return err
	}
	return f.prune()
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// prune removes the oldest rotated files.
func (f *File) prune() error {
	all, err := os.ReadDir(filepath.Dir(f.o.Path))
	if err != nil {
		return fmt.Errorf("prune audit log: %w", err)
	}
	var renamed []string
	for _, e := range all {
		suffix, ours := strings.CutPrefix(e.Name(), filepath.Base(f.o.Path)+".")
		if _, err := time.Parse(stamp, suffix); ours && err == nil {
			renamed = append(renamed, e.Name())
		}
	}
	slices.Sort(renamed)
	for _, name := range renamed[:max(0, len(renamed)-f.o.Backups)] {
		if err := os.Remove(filepath.Join(filepath.Dir(f.o.Path), name)); err != nil {
			return fmt.Errorf("prune audit log: %w", err)
		}
	}
	return nil
}

// Close closes the file. A later Write opens it again.
func (f *File) Close() error {
	if f.file == nil {
		return nil
	}
	err := f.file.Close()
	f.file = nil
	return err
}
