// Package wire reads the fields of binary records and messages: bytes, fixed-size numbers, varints,
// and strings with a length prefix. The formats belong to the packages that write them.
package wire

import "encoding/binary"

// Reader reads fields from the start of a byte slice. After the first invalid field it has failed
// and returns only zero values, so a decoder checks once, at its end. It allocates only for Text.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a Reader of b.
func NewReader(b []byte) Reader { return Reader{rest: b} }

// Fail marks the input as invalid. A decoder calls it for a value that its format forbids.
func (r *Reader) Fail() { r.rest, r.failed = nil, true }

// Failed reports whether a field was invalid.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether all fields were valid and the whole input has been read.
func (r *Reader) Done() bool { return !r.failed && len(r.rest) == 0 }

// Rest returns the unread input without consuming it.
func (r *Reader) Rest() []byte { return r.rest }

// Next returns the next n bytes. They are a part of the input, not a copy.
func (r *Reader) Next(n uint64) []byte {
	if n > uint64(len(r.rest)) {
		r.Fail()
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Next(1); len(b) == 1 {
		return b[0]
	}
	return 0
}

// Uint64 reads eight bytes in little-endian order.
func (r *Reader) Uint64() uint64 {
	if b := r.Next(8); len(b) == 8 {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// Uvarint reads an unsigned varint.
func (r *Reader) Uvarint() uint64 {
	n, width := binary.Uvarint(r.rest)
	if width <= 0 {
		r.Fail()
		return 0
	}
	r.rest = r.rest[width:]
	return n
}

// UpTo reads an unsigned varint that must not exceed limit.
func (r *Reader) UpTo(limit uint64) uint64 {
	n := r.Uvarint()
	if n > limit {
		r.Fail()
		return 0
	}
	return n
}

// Varint reads a signed varint, which has its sign in the lowest bit.
func (r *Reader) Varint() int64 {
	n := r.Uvarint()
	return int64(n>>1) ^ -int64(n&1)
}

// Count reads the number of the elements that follow. Each takes at least one byte, so the count
// cannot exceed the input's length, and a decoder may allocate for it.
func (r *Reader) Count() int { return int(r.UpTo(uint64(len(r.rest)))) }

// Bytes reads bytes after their length as a varint. They are a part of the input, not a copy.
func (r *Reader) Bytes() []byte { return r.Next(r.Uvarint()) }

// Text reads a string after its length as a varint. It is a copy, so it does not keep the input alive.
func (r *Reader) Text() string { return string(r.Bytes()) }

// AppendText appends s as Text and Bytes read it.
func AppendText(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}
