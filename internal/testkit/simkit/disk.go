package simkit

import (
	"bytes"
	"math/rand/v2"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Disk is a machine's disk. Crash and Wipe must not be called concurrently with other methods.
type Disk struct {
	files   *vfs.MemFS
	council *councilDisk
}

func newDisk() *Disk { return &Disk{files: vfs.NewCrashableMem(), council: newCouncilDisk()} }

// FS returns the file system for the store of the next process.
func (d *Disk) FS() vfs.FS { return carefulFS{d.files} }

// Crash keeps a random share of the unsynced data. What the running process writes later is lost.
func (d *Disk) Crash(r *rand.Rand) {
	d.files = d.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: r.IntN(101), RNG: r})
}

// Wipe replaces the disk by an empty one.
func (d *Disk) Wipe() { d.files, d.council = vfs.NewCrashableMem(), newCouncilDisk() }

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
