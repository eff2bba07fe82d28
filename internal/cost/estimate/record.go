package estimate

import (
	"encoding/binary"

	"rookery/internal/cost/estimate/logs"
)

// record is a request without its names.
type record struct {
	time        int64  // in milliseconds since 1970
	key, prefix uint64 // hashes
	from, to    int64  // the bytes [from, to) that a Get needs
	size        int64  // of the object, or logs.Unknown
	sent        int64
	order       uint32 // in its run of the spool
	policy      uint16 // an index
	kind        logs.Kind
	flags       flags
}

type flags uint8

const (
	partial   flags = 1 << iota // the request was for a range
	guessed                     // the log does not say which
	uncached                    // the configuration does not let the nodes cache the answer
	looseSize                   // the size may be that of a compressed form, so another size is no other version
	versioned                   // the request names a version, which never changes
	strong                      // the object has no TTL, so the read costs a request even if it is cached
)

func (r *record) is(f flags) bool { return r.flags&f != 0 }

// The encoding of a record has fixedBytes, and then varints.
const (
	fixedBytes     = 20
	maxRecordBytes = fixedBytes + 5*binary.MaxVarintLen64
)

// append encodes the record. earlier is the time of the record before it.
func (r *record) append(dst []byte, earlier int64) []byte {
	dst = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(dst, r.key), r.prefix)
	dst = append(binary.LittleEndian.AppendUint16(dst, r.policy), byte(r.kind), byte(r.flags))
	for _, n := range [...]int64{r.time - earlier, r.from, r.to - r.from, r.size - r.to, r.to - r.from - r.sent} {
		dst = binary.AppendVarint(dst, n)
	}
	return dst
}

// decode replaces the record with the next one, and returns the length of its encoding. It does not use
// wire.Reader: this process wrote the input, and the checks of that reader make decoding about 70 % slower.
func (r *record) decode(b []byte) int {
	r.key, r.prefix = binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
	r.policy = binary.LittleEndian.Uint16(b[16:])
	r.kind, r.flags = logs.Kind(b[18]), flags(b[19])
	at := fixedBytes
	var n [5]int64
	for i := range n {
		value, length := binary.Varint(b[at:])
		n[i], at = value, at+length
	}
	r.time, r.from, r.to = r.time+n[0], n[1], n[1]+n[2]
	r.size, r.sent = r.to+n[3], n[2]-n[4]
	return at
}
