package mp4

import "encoding/binary"

var be = binary.BigEndian

// fields reads big-endian fields. Past the end it returns zeros and sets short.
type fields struct {
	rest  []byte
	short bool
}

func (f *fields) take(n int) []byte {
	if n < 0 || n > len(f.rest) {
		f.rest, f.short = nil, true
		return nil
	}
	b := f.rest[:n:n]
	f.rest = f.rest[n:]
	return b
}

// uint reads an unsigned number of n bytes.
func (f *fields) uint(n int) (v uint64) {
	for _, b := range f.take(n) {
		v = v<<8 | uint64(b)
	}
	return v
}

func (f *fields) u32() uint32 { return uint32(f.uint(4)) }

// timeWidth reads a full box's version and flags, and returns how many bytes its times have.
func (f *fields) timeWidth() (width int, flags uint32) {
	v := f.u32()
	if v>>24 == 1 {
		return 8, v & 0xffffff
	}
	return 4, v & 0xffffff
}

// table reads a count, and returns that many entries of width bytes.
func (f *fields) table(width int) []byte {
	size := int64(f.u32()) * int64(width)
	return f.take(int(min(size, int64(len(f.rest))+1)))
}

// boxHeader reads the header at the start of b. room is the number of bytes
// from there to the parent's end. ok is false if the box does not fit.
func boxHeader(b []byte, room int64) (kind string, header, size int64, ok bool) {
	f := fields{rest: b}
	size, kind, header = int64(f.u32()), string(f.take(4)), 8
	switch size {
	case 0:
		size = room
	case 1:
		size, header = int64(f.uint(8)), 16
	}
	return kind, header, size, !f.short && size >= header && size <= room
}

type box struct {
	kind string
	body []byte
}

type boxes []box

// parseBoxes lists the boxes in b. With an error it returns those before the damage.
// It ignores fewer than 8 bytes at the end, because QuickTime ends some lists with zeros.
func parseBoxes(b []byte) (boxes, error) {
	var list boxes
	for len(b) >= 8 {
		kind, header, size, ok := boxHeader(b, int64(len(b)))
		if !ok {
			return list, refuse(ErrMalformed, "box %+q does not fit its parent", kind)
		}
		if len(list) == maxBoxes {
			return list, refuse(ErrTooLarge, "a box has more than %d children", maxBoxes)
		}
		list = append(list, box{kind, b[header:size:size]})
		b = b[size:]
	}
	return list, nil
}

// get returns the body of the first box of a kind, or nil.
func (l boxes) get(kind string) []byte {
	for _, b := range l {
		if b.kind == kind {
			return b.body
		}
	}
	return nil
}

// open returns the children of the box at a path. A missing box has none.
func (l boxes) open(path ...string) (_ boxes, err error) {
	for _, kind := range path {
		if l, err = parseBoxes(l.get(kind)); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// newBox returns a box whose body is the parts.
func newBox(kind string, parts ...[]byte) []byte {
	b := append(make([]byte, 4, 64), kind...)
	for _, p := range parts {
		b = append(b, p...)
	}
	be.PutUint32(b, uint32(len(b)))
	return b
}

// words returns the values as 32-bit fields.
func words(values ...uint32) []byte {
	b := make([]byte, 0, 4*len(values))
	for _, v := range values {
		b = be.AppendUint32(b, v)
	}
	return b
}
