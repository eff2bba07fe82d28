package store

import (
	"bytes"
	"time"

	"rookery/internal/object"
)

// newRecord is a record that is about to be written, for the first time or as a copy.
type newRecord struct {
	h       header
	hash    object.Hash // the hash of the object's key
	payload []byte
	info    infoEntry // an info's index entry, without its location; unused for a chunk

	// Only the goroutine that writes the record uses the following fields.

	sums   [4 * HotMax / object.BlockBytes]byte // the memory of h.sums, unless the payload is larger
	lanes  *lanes                               // the streams that the record is meant for
	placed location                             // where the record was written
	err    error                                // the result of inserter.putAll
}

// newInfoRecord returns the record of an info. It shares no memory with its arguments.
func newInfoRecord(key object.Key, info *object.Info) (*newRecord, error) {
	buf := getBuffer()
	defer buffers.Put(buf)
	canonical, hash := appendKey(buf[:0], key)
	both, err := info.Append(canonical)
	if err != nil {
		return nil, err
	}
	both = append([]byte(nil), both...)
	r := &newRecord{hash: hash, payload: both[len(canonical):], info: entryOf(info)}
	r.h = header{
		kind: kindInfo, version: info.Version, size: info.Size, purgeIndex: info.PurgeIndex,
		payload: uint32(len(r.payload)), key: both[:len(canonical)],
	}
	return r, nil
}

// newBytesRecord returns the record of a chunk or block run. It refers to b.Data, and shares no other memory with b.
func newBytesRecord(b *Blocks, number uint32) *newRecord {
	r := &newRecord{payload: b.Data}
	r.h = header{
		kind: kindChunk, version: b.Version, chunk: number, size: b.Size, purgeIndex: b.PurgeIndex,
		payload: uint32(len(b.Data)),
	}
	key, hash := appendKey(make([]byte, 0, 512), b.Key)
	r.h.key, r.hash = bytes.Clone(key), hash
	return r
}

// complete adds the time and the checksums to the header.
func (r *newRecord) complete(now time.Time) {
	r.h.written, r.h.sums = now, appendSums(r.sums[:0], r.payload)
}

// bytesOf returns the total length of some records.
func bytesOf(records []*newRecord) (n int64) {
	for _, r := range records {
		n += r.h.recordBytes()
	}
	return n
}

// entryKey appends the record's index key to dst.
func (r *newRecord) entryKey(dst []byte) []byte { return r.h.entryKey(dst, r.hash) }

// follows reports whether the record holds bytes of the object whose info is in the record before.
func (r *newRecord) follows(before *newRecord) bool {
	isSameVersion := r.hash == before.hash && r.h.version == before.h.version
	return isSameVersion && r.h.kind == kindChunk && before.h.kind == kindInfo
}

// entryValue appends the index entry of a record that was written to dst.
func (r *newRecord) entryValue(dst []byte) []byte {
	if r.h.kind != kindInfo {
		return r.placed.append(dst)
	}
	e := r.info
	e.location = r.placed
	return e.append(dst)
}
