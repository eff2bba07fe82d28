package store

import (
	"fmt"
	"strconv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// indexFormat is the Pebble format in which the index is written. Raise it only by hand, and only when the previous
// release can read the new format. If Pebble raised the format automatically, a rollback could not read the index.
const indexFormat = pebble.FormatValueSeparation

// formatMarker is the name of the marker file in which Pebble records the format.
const formatMarker = "format-version"

// IndexFormatError means that another release wrote the index, in a format that this release cannot
// read. The index is intact and was not changed.
type IndexFormatError struct {
	Dir            string
	Format         uint64
	Oldest, Newest uint64 // the range of formats that this program can read
}

func (e *IndexFormatError) Error() string {
	return fmt.Sprintf("index %s has format %d, and this program reads formats %d to %d: "+
		"start the release that wrote it, or remove the store's directory to start with an empty store",
		e.Dir, e.Format, e.Oldest, e.Newest)
}

// checkFormat returns an *IndexFormatError if Pebble cannot read the format of the index in dir. It
// ignores all other errors, because Pebble reports them when it opens the index.
func checkFormat(fs vfs.FS, dir string) error {
	marker, err := atomicfs.ReadMarker(fs, dir, formatMarker)
	if err != nil {
		return nil
	}
	e := IndexFormatError{Dir: dir, Oldest: uint64(pebble.FormatMinSupported), Newest: uint64(pebble.FormatNewest)}
	e.Format, err = strconv.ParseUint(marker, 10, 64)
	isSupported := e.Oldest <= e.Format && e.Format <= e.Newest
	if err != nil || isSupported {
		return nil
	}
	return &e
}
