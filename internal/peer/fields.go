package peer

import (
	"encoding/binary"
	"unicode/utf8"

	"rookery/internal/object"
)

// fields decodes a payload. It sets bad if a field is missing or too long, and returns
// empty values from then on. It never allocates more than the payload has.
type fields struct {
	b   []byte
	bad bool
}

// next returns the next n bytes of the payload, without a copy, or nil.
func (f *fields) next(n int) []byte {
	if n > len(f.b) {
		f.bad, f.b = true, nil
		return nil
	}
	p := f.b[:n]
	f.b = f.b[n:]
	return p
}

func (f *fields) u8() uint8 {
	if p := f.next(1); p != nil {
		return p[0]
	}
	return 0
}

func (f *fields) u16() uint16 {
	if p := f.next(2); p != nil {
		return binary.LittleEndian.Uint16(p)
	}
	return 0
}

func (f *fields) u32() uint32 {
	if p := f.next(4); p != nil {
		return binary.LittleEndian.Uint32(p)
	}
	return 0
}

func (f *fields) i64() int64 {
	if p := f.next(8); p != nil {
		return int64(binary.LittleEndian.Uint64(p))
	}
	return 0
}

// size reads a length or position, which must not be negative.
func (f *fields) size() int64 {
	n := f.i64()
	f.bad = f.bad || n < 0
	return n
}

func (f *fields) id() (id [16]byte) {
	copy(id[:], f.next(len(id)))
	return id
}

func (f *fields) note() object.PurgeIndex {
	if p := f.next(object.PurgeIndexBytes); p != nil {
		return object.DecodePurgeIndex(p)
	}
	return object.PurgeIndex{}
}

// bytes reads a field that follows its length. A field longer than limit is bad.
func (f *fields) bytes(limit int) []byte {
	n := int(f.u16())
	if n > limit {
		f.bad, f.b = true, nil
		return nil
	}
	return f.next(n)
}

func (f *fields) str(limit int) string { return string(f.bytes(limit)) }

// appendBytes encodes a field for fields.bytes. The caller has checked that it is within
// its limit, which is never above 65,535.
func appendBytes[T string | []byte](dst []byte, field T) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(field)))
	return append(dst, field...)
}

func appendInt(dst []byte, n int64) []byte {
	return binary.LittleEndian.AppendUint64(dst, uint64(n))
}

// cut shortens a text to at most limit bytes, at a character boundary.
func cut(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return s[:limit]
}
