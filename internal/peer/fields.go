package peer

import (
	"encoding/binary"
	"unicode/utf8"

	"rookery/internal/lib/wire"
	"rookery/internal/object"
)

// fields decodes the fields of a frame's payload. It extends wire.Reader with the field types of this protocol.
type fields struct{ wire.Reader }

func fieldsOf(payload []byte) fields { return fields{wire.NewReader(payload)} }

func (f *fields) u16() uint16 {
	if p := f.Next(2); p != nil {
		return binary.LittleEndian.Uint16(p)
	}
	return 0
}

func (f *fields) u32() uint32 {
	if p := f.Next(4); p != nil {
		return binary.LittleEndian.Uint32(p)
	}
	return 0
}

func (f *fields) i64() int64 { return int64(f.Uint64()) }

// size reads a length or position, which must not be negative.
func (f *fields) size() int64 {
	n := f.i64()
	if n < 0 {
		f.Fail()
	}
	return n
}

func (f *fields) id() (id [16]byte) {
	copy(id[:], f.Next(uint64(len(id))))
	return id
}

func (f *fields) purgeIndex() object.PurgeIndex {
	if p := f.Next(object.PurgeIndexBytes); p != nil {
		return object.DecodePurgeIndex(p)
	}
	return object.PurgeIndex{}
}

// bytes reads a length-prefixed field. A field longer than limit is invalid.
func (f *fields) bytes(limit int) []byte {
	n := f.u16()
	if int(n) > limit {
		f.Fail()
	}
	return f.Next(uint64(n))
}

func (f *fields) str(limit int) string { return string(f.bytes(limit)) }

// appendBytes encodes a length-prefixed field, which fields.bytes decodes. The caller must make sure that the field
// does not exceed the maximum length for that field. No maximum is above 65,535, the largest value of the prefix.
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
