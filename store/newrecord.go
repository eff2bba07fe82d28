package store

import (
	"time"

	"rookery/internal/object"
)

// newRecord is a record that is about to be written, for the first time or as a copy.
type newRecord struct {
	h       header
	hash    object.Hash // the hash of the object's key
	payload []byte
	info    infoEntry // an info's index entry, without its location; unused for a chunk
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
	r.h.key, r.hash = appendKey(nil, b.Key)
	return r
}

// complete adds the time and the checksums to the header.
func (r *newRecord) complete(now time.Time) {
	r.h.written, r.h.sums = now, appendSums(nil, r.payload)
}

// entryKey appends the record's index key to dst.
func (r *newRecord) entryKey(dst []byte) []byte { return r.h.entryKey(dst, r.hash) }

// entry appends the record's index entry to dst.
func (r *newRecord) entry(dst []byte, at location) []byte {
	if r.h.kind != kindInfo {
		return at.append(dst)
	}
	e := r.info
	e.location = at
	return e.append(dst)
}
