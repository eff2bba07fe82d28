package object

import "encoding/binary"

// PurgeIndex is the state of purges before a request to the origin: the council's id, and the number of
// the last purge that the node had applied. A purge invalidates every entry in its scope whose purge index
// is below the purge's number. The zero value means that the node had no contact with a council.
type PurgeIndex struct {
	Council [16]byte
	Applied uint64
}

// PurgeIndexBytes is the encoded size of a PurgeIndex.
const PurgeIndexBytes = 24

// Append appends the PurgeIndexBytes bytes of the purge index to dst.
func (p PurgeIndex) Append(dst []byte) []byte {
	dst = append(dst, p.Council[:]...)
	return binary.LittleEndian.AppendUint64(dst, p.Applied)
}

// DecodePurgeIndex decodes a purge index from the first PurgeIndexBytes of b, which must be at least as long.
func DecodePurgeIndex(b []byte) PurgeIndex {
	return PurgeIndex{Council: [16]byte(b[:16]), Applied: binary.LittleEndian.Uint64(b[16:24])}
}
