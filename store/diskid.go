package store

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// extraID is the random id of an extra disk. The id is stored in a file on that disk, and the index lists the ids of
// all disks whose records are indexed.
//
// If a disk's id is not in that list, the store deletes the disk's segments. Those segments may belong to another
// index, or their segment ids may have been reused. If they were kept, recovery would index their old records in place
// of newer ones.
type extraID [16]byte

func (d *directory) idFile() string { return d.fs.PathJoin(d.path, "ID") }

// readID returns the id of an extra disk, or zero if it has none.
func (d *directory) readID() (extraID, error) {
	file, err := d.fs.Open(d.idFile())
	if errors.Is(err, fs.ErrNotExist) {
		return extraID{}, nil
	}
	if err != nil {
		return extraID{}, err
	}
	var id extraID
	if err = readFull(file, id[:], 0); errors.Is(err, io.ErrUnexpectedEOF) {
		id, err = extraID{}, nil
	}
	return id, errors.Join(err, file.Close())
}

// renewID gives a new id to an extra disk whose segments were deleted. It syncs the deletion first, so that the
// segments cannot reappear under the new id after a power failure.
func (d *directory) renewID() (id extraID, _ error) {
	if err := d.sync(d.segmentDir()); err != nil {
		return id, err
	}
	rand.Read(id[:])
	file, err := d.fs.Create(d.idFile(), vfs.WriteCategoryUnspecified)
	if err != nil {
		return id, err
	}
	_, err = file.Write(id[:])
	return id, errors.Join(err, file.Sync(), file.Close(), d.sync(d.path))
}

// extraIDs returns the ids of the extra disks whose records are in the index.
func (ix *index) extraIDs() ([]extraID, error) {
	value, err := ix.get(nil, []byte(extraDisksKey))
	if errors.Is(err, errAbsent) {
		return nil, nil
	}
	var ids []extraID
	for b := range slices.Chunk(value, len(extraID{})) {
		if len(b) == len(extraID{}) {
			ids = append(ids, extraID(b))
		}
	}
	return ids, err
}

// setExtraIDs replaces the ids of the extra disks, and syncs them to the disk.
func (ix *index) setExtraIDs(ids []extraID) error {
	var value []byte
	for _, id := range ids {
		value = append(value, id[:]...)
	}
	return ix.write(func(b batch) error { return b.Set([]byte(extraDisksKey), value, nil) }, pebble.Sync)
}
