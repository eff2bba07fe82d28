package certs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/lib/wholefile"
)

// maxFileBytes is the largest file that is accepted.
const maxFileBytes = 1 << 20

// Followed is a value that is built from files, and rebuilt when they change. It is safe
// for concurrent use.
type Followed[T any] struct {
	paths []string
	parse func(contents [][]byte) (T, error)
	value atomic.Pointer[T]

	mu  sync.Mutex
	of  digest // digest of the files behind the current value
	bad digest // digest of the files of the last failed attempt
}

// digest identifies the contents of all files, or the error of reading them.
type digest [sha256.Size]byte

// Follow builds the first value. parse gets the contents of the files in the order of
// paths. It must not retain them after it has returned an error.
func Follow[T any](paths []string, parse func(contents [][]byte) (T, error)) (*Followed[T], error) {
	f := &Followed[T]{paths: paths, parse: parse}
	wholefile.Note(paths...)
	contents, of, err := f.read()
	if err != nil {
		return nil, err
	}
	v, err := parse(contents)
	if err != nil {
		return nil, err
	}
	f.of = of
	f.value.Store(&v)
	return f, nil
}

// Value returns the latest valid value.
func (f *Followed[T]) Value() T { return *f.value.Load() }

// Check rebuilds the value if the files have changed. After an error it keeps the old
// value. again reports that the last Check failed with the same files; if it is false,
// the files may still be in the process of being written. While a program has one of them
// open for writing, the error wraps wholefile.ErrUnfinished.
func (f *Followed[T]) Check() (changed, again bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	noted := wholefile.Note(f.paths...)
	contents, now, err := f.read()
	if err == nil && now == f.of {
		f.bad = digest{}
		return false, false, nil
	}
	if unfinished := noted.Check(); unfinished != nil {
		now, err = sha256.Sum256([]byte(unfinished.Error())), unfinished
	}
	var v T
	if err == nil {
		v, err = f.parse(contents)
	}
	if err != nil {
		again, f.bad = f.bad == now, now
		return false, again, err
	}
	f.of, f.bad = now, digest{}
	f.value.Store(&v)
	return true, false, nil
}

// Run calls Check periodically until ctx ends. It calls changed with each new value. It
// calls failed once for each invalid set of files, after the files have stayed the same
// for two checks. Run compares contents, not modification times, so it also detects a
// symbolic link with a new target, as Kubernetes uses them.
func (f *Followed[T]) Run(ctx context.Context, every time.Duration, changed func(T), failed func(error)) {
	reported := false
	for pause.For(ctx, every) == nil {
		isNew, again, err := f.Check()
		switch {
		case isNew:
			changed(f.Value())
			reported = false
		case err == nil || !again:
			reported = false
		case !reported:
			failed(err)
			reported = true
		}
	}
}

// read returns a consistent set of files: it repeats the reading until two in a row
// agree, at most a few times.
func (f *Followed[T]) read() ([][]byte, digest, error) {
	const tries = 4
	contents, before, err := f.readOnce()
	for range tries {
		var now digest
		contents, now, err = f.readOnce()
		if now == before {
			break
		}
		before = now
	}
	return contents, before, err
}

func (f *Followed[T]) readOnce() ([][]byte, digest, error) {
	h := sha256.New()
	contents := make([][]byte, len(f.paths))
	for i, path := range f.paths {
		text, err := readFile(path)
		if err != nil {
			return nil, sha256.Sum256([]byte(err.Error())), err
		}
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(text))))
		h.Write(text)
		contents[i] = text
	}
	return contents, digest(h.Sum(nil)), nil
}

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var text bytes.Buffer
	if _, err := io.Copy(&text, io.LimitReader(file, maxFileBytes+1)); err != nil {
		return nil, err
	}
	if text.Len() > maxFileBytes {
		return nil, fmt.Errorf("%s: larger than %d bytes", path, maxFileBytes)
	}
	return text.Bytes(), nil
}
