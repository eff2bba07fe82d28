package store

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"sync"
	"time"

	"rookery/internal/object"
)

// A segment is a sequence of records. A record consists of a header, the canonical key, a CRC32C for
// each block of the payload, and the payload. Numbers are little-endian.
//
//	 0  4  magic
//	 4  1  format
//	 5  1  kind
//	 6  2  length of the canonical key, in bytes
//	 8  8  number of the segment that the record was written to
//	16 16  version of the object
//	32  4  chunk number (0 for an info)
//	36  4  length of the payload, in bytes
//	40  8  size of the whole object, in bytes
//	48 24  purge index
//	72  8  time of writing, nanoseconds since 1970
//	80  4  CRC32C of everything before the payload, except these four bytes
//	84     canonical key, then the blocks' CRC32Cs, then the payload
//
// The header includes the segment's number because, after a power failure, a new segment file may contain bytes of a
// deleted file. The number keeps the old records in those bytes from being accepted as records of the new segment.
const (
	recordMagic  = 0x31524b52 // "RKR1"
	recordFormat = 1
	fixedBytes   = 84
	crcAt        = 80
	// maxKeyBytes is the maximum length of a canonical key: three strings of at most 4,096 bytes, a
	// part number, and the origin ID (object.Key.OriginID).
	maxKeyBytes = 3*(4096+2) + 2 + 8
	// maxHeaderBytes is the maximum length of a header, including the key and the blocks' CRC32Cs.
	maxHeaderBytes = fixedBytes + maxKeyBytes + 4*object.ChunkBytes/object.BlockBytes
)

type kind uint8

const (
	kindInfo  kind = 1
	kindChunk kind = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Errors for bytes that are not a valid record.
var (
	errNoRecord    = errors.New("no valid record at this position")
	errShortRecord = errors.New("record header is truncated")
)

// header is a record's header. The fields key and sums point into the buffer from which the header was parsed.
type header struct {
	kind       kind
	segment    uint64
	version    object.Version
	chunk      uint32
	payload    uint32 // the length of the payload in bytes
	size       int64  // the size of the whole object in bytes
	purgeIndex object.PurgeIndex
	written    time.Time
	key        []byte // the object's key in its canonical encoding
	sums       []byte // the CRC32C of each block of the payload, 4 bytes each
}

// blocks returns how many blocks a payload of n bytes has.
func blocks(n uint32) int { return (int(n) + object.BlockBytes - 1) / object.BlockBytes }

// headerBytes returns the length of a header with a key of keyBytes and a payload of n bytes.
func headerBytes(keyBytes int, n uint32) int { return fixedBytes + keyBytes + 4*blocks(n) }

func (h *header) bytes() int { return headerBytes(len(h.key), h.payload) }

// recordBytes returns the length of the whole record.
func (h *header) recordBytes() int64 { return int64(h.bytes()) + int64(h.payload) }

// sum returns the stored CRC32C of block n of the payload.
func (h *header) sum(n int) uint32 { return binary.LittleEndian.Uint32(h.sums[4*n:]) }

// matches reports whether every block of the payload matches its CRC32C in the header.
func (h *header) matches(payload []byte) bool {
	for n := range blocks(h.payload) {
		block := payload[n*object.BlockBytes : min((n+1)*object.BlockBytes, len(payload))]
		if crc32.Checksum(block, castagnoli) != h.sum(n) {
			return false
		}
	}
	return true
}

// append appends the encoded header to dst.
func (h *header) append(dst []byte) []byte {
	start := len(dst)
	le := binary.LittleEndian
	dst = le.AppendUint32(dst, recordMagic)
	dst = append(dst, recordFormat, byte(h.kind))
	dst = le.AppendUint16(dst, uint16(len(h.key)))
	dst = le.AppendUint64(dst, h.segment)
	dst = append(dst, h.version[:]...)
	dst = le.AppendUint32(dst, h.chunk)
	dst = le.AppendUint32(dst, h.payload)
	dst = le.AppendUint64(dst, uint64(h.size))
	dst = h.purgeIndex.Append(dst)
	dst = le.AppendUint64(dst, uint64(h.written.UnixNano()))
	dst = le.AppendUint32(dst, 0)
	dst = append(dst, h.key...)
	dst = append(dst, h.sums...)
	putSum(dst[start:])
	return dst
}

// putSum computes the CRC32C of the encoded header b, and writes it into the header's checksum field.
func putSum(b []byte) { binary.LittleEndian.PutUint32(b[crcAt:], headerSum(b)) }

// headerSum returns the CRC32C of a whole header, without the field for the CRC32C itself.
func headerSum(b []byte) uint32 {
	sum := crc32.Update(0, castagnoli, b[:crcAt])
	return crc32.Update(sum, castagnoli, b[fixedBytes:])
}

// parseFixed returns the lengths of the key and the payload from the fixed-size start of a header. It checks that both
// lengths are within their limits. It does not check the header's CRC32C, so the other fields cannot be trusted yet.
func parseFixed(b []byte) (keyBytes int, payload uint32, err error) {
	if len(b) < fixedBytes {
		return 0, 0, errShortRecord
	}
	le := binary.LittleEndian
	keyBytes, payload = int(le.Uint16(b[6:])), le.Uint32(b[36:])
	if le.Uint32(b) != recordMagic || b[4] != recordFormat || keyBytes > maxKeyBytes {
		return 0, 0, errNoRecord
	}
	k := kind(b[5])
	if (k != kindInfo || payload > object.MaxInfoBytes) && (k != kindChunk || payload > object.ChunkBytes) {
		return 0, 0, errNoRecord
	}
	return keyBytes, payload, nil
}

// parseHeader parses the header at the start of b; more bytes may follow it. The error is
// errShortRecord if b ends before the header does, and errNoRecord if b does not begin with a valid
// header.
func parseHeader(b []byte) (header, error) {
	keyBytes, payload, err := parseFixed(b)
	if err != nil {
		return header{}, err
	}
	n := headerBytes(keyBytes, payload)
	if len(b) < n {
		return header{}, errShortRecord
	}
	le := binary.LittleEndian
	if le.Uint32(b[crcAt:]) != headerSum(b[:n]) {
		return header{}, errNoRecord
	}
	h := header{
		kind:       kind(b[5]),
		segment:    le.Uint64(b[8:]),
		version:    object.Version(b[16:32]),
		chunk:      le.Uint32(b[32:]),
		payload:    payload,
		size:       int64(le.Uint64(b[40:])),
		purgeIndex: object.DecodePurgeIndex(b[48:]),
		written:    time.Unix(0, int64(le.Uint64(b[72:]))),
		key:        b[fixedBytes : fixedBytes+keyBytes : fixedBytes+keyBytes],
		sums:       b[fixedBytes+keyBytes : n : n],
	}
	if h.size < 0 {
		return header{}, errNoRecord
	}
	return h, nil
}

// appendSums appends the CRC32C of each block of payload to dst.
func appendSums(dst, payload []byte) []byte {
	for len(payload) > 0 {
		n := min(len(payload), object.BlockBytes)
		dst = binary.LittleEndian.AppendUint32(dst, crc32.Checksum(payload[:n], castagnoli))
		payload = payload[n:]
	}
	return dst
}

// bufferBytes is the size of the store's scratch buffers. Each has room for a block, or for the
// whole record of an info.
const bufferBytes = maxHeaderBytes + object.MaxInfoBytes

// buffers is the pool of scratch buffers.
var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

// getBuffer returns a scratch buffer. The caller puts it back into buffers.
func getBuffer() *[bufferBytes]byte { return buffers.Get().(*[bufferBytes]byte) }
