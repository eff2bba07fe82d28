package purgesim

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// carefulFS does not modify the buffers that are written to it. The store requires that, but a MemFS modifies them
// under the race detector.
type carefulFS struct{ vfs.FS }

func (f carefulFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	return carefulFile{file}, nil
}

type carefulFile struct{ vfs.File }

func (f carefulFile) Write(p []byte) (int, error) { return f.File.Write(bytes.Clone(p)) }
