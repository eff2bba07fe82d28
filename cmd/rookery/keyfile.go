package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"

	"rookery/internal/object"
	"rookery/internal/prewarm"
)

// checkedLines is how many lines of a list are compared with the output of programs.
const checkedLines = 1000

// keyFile is the list of --keys.
type keyFile struct {
	path     string // "-" for stdin
	stdin    io.Reader
	outdated bool // see prewarm.ListReader.Outdated

	s3Bucket string // set by read: the bucket at S3 that the list names; "" for none
	warning  string // set by read if the list looks like a program's output
}

// read passes the objects to add. An empty list is an error.
func (f *keyFile) read(ctx context.Context, add func(object.Listed) error) error {
	empty, checked := true, 0
	reader := prewarm.ListReader{
		Open: f.open, Outdated: f.outdated,
		IsSource: func(bucket string) bool { // the node decides whether it is the right one
			if f.s3Bucket == "" {
				f.s3Bucket = bucket
			}
			return bucket != "" && bucket == f.s3Bucket
		},
		Add: func(o object.Listed) error {
			empty = false
			if checked++; f.warning == "" && checked <= checkedLines {
				f.warning = outputWarning(o.Name)
			}
			return add(o)
		},
	}
	err := reader.Read(ctx, f.path)
	if err == nil && empty {
		return errors.New("there are no keys in it")
	}
	if err != nil && f.warning != "" {
		return fmt.Errorf("%w; also, %s", err, f.warning)
	}
	return err
}

// open opens the list, or a file that it names with its key at S3: that is in the folder of the list, or in the
// folder data beside it, as at S3.
func (f *keyFile) open(name string) (io.ReadCloser, error) {
	switch {
	case f.path == "-":
		return io.NopCloser(f.stdin), nil
	case name == f.path:
		return os.Open(name)
	}
	folder, file := filepath.Dir(f.path), path.Base(name)
	part, err := os.Open(filepath.Join(folder, file))
	if errors.Is(err, os.ErrNotExist) {
		part, err = os.Open(filepath.Join(folder, "..", "data", file))
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s is neither in %s nor in the directory data beside it: "+
			"download it too, or give warm its location at S3 with --manifest", file, folder)
	}
	return part, err
}
