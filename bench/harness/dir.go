package harness

import (
	"errors"
	"os"
)

// InTempDir calls use with a new directory in TMPDIR, and removes the directory afterwards.
func InTempDir(use func(dir string) error) (err error) {
	dir, err := os.MkdirTemp("", "rookery-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	return use(dir)
}
