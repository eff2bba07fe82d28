package store

import (
	"encoding/binary"
	"errors"
	"time"

	"rookery/internal/object"
)

// The index maps the hash of a key to the location of a record. Its keys:
//
//	i hash           the info of a key, and for most small objects also its chunk (joint.go)
//	c hash ver chunk one chunk of one version of a key (chunk big-endian), or a block run
//	m tail           the position up to which the segments are indexed
//	m disk           the random id of the database (16 bytes, no format byte)
//	m extra          the random ids of the extra disks (16 bytes each, no format byte)
//	r NAME 0 key     the data of a Durable, with values in its own format
//
// The values of the keys i, c and "m tail" begin with a format byte. Before a lookup uses an entry, it compares the
// requested object key with the key in the record.
const (
	entryFormat = 1
	infoFormat  = 2 // the format of an info's entry, which adds the purge index to format 1
	// partialFormat has the same layout as infoFormat, and is used for an info with Partial set.
	partialFormat     = 3
	jointFormat       = 4 // infoFormat, followed by the entry of the object's only chunk (see joint.go)
	infoKeyBytes      = 1 + 16
	chunkKeyBytes     = 1 + 16 + 16 + 4
	locationBytes     = 1 + 8 + 4 + 4
	oldInfoEntryBytes = locationBytes + 16 + 8 // the size of an info's entry in format 1
	infoEntryBytes    = oldInfoEntryBytes + object.PurgeIndexBytes
	maxEntryKey       = chunkKeyBytes
	jointEntryBytes   = infoEntryBytes + locationBytes
	maxEntryBytes     = jointEntryBytes
	infoPrefix        = 'i'
	chunkPrefix       = 'c'
	durablePrefix     = 'r'
	tailKey           = "m tail"
	diskKey           = "m disk"
	extraDisksKey     = "m extra"
	maxChunksStored   = blockRunFlag
)

var errEntry = errors.New("malformed index entry")

// indexEntry is an encoded index entry.
type indexEntry struct{ key, value []byte }

// location is the position of a record in the segments.
type location struct {
	segment uint64
	offset  uint32 // where the record's header begins in the segment
	payload uint32 // the length of the record's payload in bytes
}

// same reports whether two locations point to the same record.
func (l location) same(o location) bool { return l.segment == o.segment && l.offset == o.offset }

// infoEntry is the index entry of an info. It repeats the record's validation time and purge index, so that a
// revalidation rewrites only this entry (65 bytes), and writes nothing to a segment.
type infoEntry struct {
	location
	version    object.Version
	validated  time.Time
	purgeIndex object.PurgeIndex
	partial    bool // a copy of object.Info.Partial
}

// entryOf returns the index entry of an info, without a location.
func entryOf(info *object.Info) infoEntry {
	return infoEntry{
		version: info.Version, validated: info.Validated, purgeIndex: info.PurgeIndex, partial: info.Partial,
	}
}

// confirm stores the time and the purge index of a revalidation in the entry. Revalidations may be recorded out of
// order, so confirm keeps the stored purge index if it is newer than the given one. That comparison applies only if
// both come from the same council (the group of nodes that keeps the log of purges).
func (e *infoEntry) confirm(validated time.Time, purgeIndex object.PurgeIndex) {
	e.validated = validated
	if purgeIndex.Council != e.purgeIndex.Council || purgeIndex.Applied > e.purgeIndex.Applied {
		e.purgeIndex = purgeIndex
	}
}

func infoKey(dst []byte, hash object.Hash) []byte {
	return append(append(dst, infoPrefix), hash[:]...)
}

func chunkKey(dst []byte, hash object.Hash, v object.Version, chunk uint32) []byte {
	dst = append(append(dst, chunkPrefix), hash[:]...)
	return binary.BigEndian.AppendUint32(append(dst, v[:]...), chunk)
}

// parseChunkKey returns the version and the chunk number in the index key of a chunk.
func parseChunkKey(key []byte) (object.Version, uint32) {
	return object.Version(key[infoKeyBytes:][:16]), binary.BigEndian.Uint32(key[chunkKeyBytes-4:])
}

// entryKey appends the index key of the header's record to dst.
func (h *header) entryKey(dst []byte, hash object.Hash) []byte {
	if h.kind == kindInfo {
		return infoKey(dst, hash)
	}
	return chunkKey(dst, hash, h.version, h.chunk)
}

func (l location) append(dst []byte) []byte {
	dst = append(dst, entryFormat)
	dst = binary.LittleEndian.AppendUint64(dst, l.segment)
	dst = binary.LittleEndian.AppendUint32(dst, l.offset)
	return binary.LittleEndian.AppendUint32(dst, l.payload)
}

// parseLocation reads the location from the entry of an info or a chunk.
func parseLocation(b []byte) (location, error) {
	if len(b) < locationBytes || b[0] < entryFormat || b[0] > jointFormat {
		return location{}, errEntry
	}
	le := binary.LittleEndian
	return location{segment: le.Uint64(b[1:]), offset: le.Uint32(b[9:]), payload: le.Uint32(b[13:])}, nil
}

func (e *infoEntry) append(dst []byte) []byte {
	start := len(dst)
	dst = append(e.location.append(dst), e.version[:]...)
	dst[start] = infoFormat
	if e.partial {
		dst[start] = partialFormat
	}
	var ns int64
	if !e.validated.IsZero() {
		ns = e.validated.UnixNano()
	}
	return e.purgeIndex.Append(binary.LittleEndian.AppendUint64(dst, uint64(ns)))
}

func parseInfoEntry(b []byte) (infoEntry, error) {
	loc, err := parseLocation(b)
	if err != nil {
		return infoEntry{}, errEntry
	}
	hasPurgeIndex := b[0] != entryFormat
	isWholeOldEntry := !hasPurgeIndex && len(b) >= oldInfoEntryBytes
	if len(b) < infoEntryBytes && !isWholeOldEntry {
		return infoEntry{}, errEntry
	}
	e := infoEntry{
		location: loc, version: object.Version(b[locationBytes : locationBytes+16]), partial: b[0] == partialFormat,
	}
	if ns := int64(binary.LittleEndian.Uint64(b[locationBytes+16:])); ns != 0 {
		e.validated = time.Unix(0, ns).UTC()
	}
	if hasPurgeIndex {
		e.purgeIndex = object.DecodePurgeIndex(b[oldInfoEntryBytes:])
	}
	return e, nil
}

// tail is the position up to which the records of the active stream (see writer) have been indexed. The tail is written
// in the same batch as each index entry of that stream. If the process is killed and Pebble's buffered entries are
// lost, the stored tail therefore still lies before the records of those entries. The next start indexes the records
// after the stored tail again. The tail also records the highest segment id that was ever used.
type tail struct {
	segment uint64
	end     uint32
}

func (t tail) append(dst []byte) []byte {
	return location{segment: t.segment, offset: t.end}.append(dst)
}

func parseTail(b []byte) (tail, error) {
	l, err := parseLocation(b)
	return tail{segment: l.segment, end: l.offset}, err
}
