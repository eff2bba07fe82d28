package store

import (
	"bytes"
	"errors"
	"io"
)

// sectorBytes is the unit in which a disk writes.
const sectorBytes = 512

// wasLost reports whether a bad record was probably lost in a power cut. Segments are not synced, so an index entry may
// reach the disk before its record. After a power cut the file then ends early, or some of the record's sectors contain
// only zeros.
func (g *segment) wasLost(at location) bool {
	if !g.isInherited {
		return false
	}
	head := make([]byte, fixedBytes)
	from, to := int64(at.offset), int64(at.offset)+fixedBytes+int64(at.payload)
	if g.readCached(head, from) == nil {
		if keyBytes, _, err := parseFixed(head); err == nil {
			to = from + int64(headerBytes(keyBytes, at.payload)) + int64(at.payload)
		}
	}
	record := make([]byte, to-from)
	if err := g.readCached(record, from); err != nil {
		return errors.Is(err, io.ErrUnexpectedEOF)
	}
	var zeros [sectorBytes]byte
	for n := sectorBytes - int(from%sectorBytes); len(record) > 0; n = sectorBytes {
		n = min(n, len(record))
		if bytes.Equal(record[:n], zeros[:n]) {
			return true
		}
		record = record[n:]
	}
	return false
}
