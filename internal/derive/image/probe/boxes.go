package probe

import "iter"

// fields reads the big-endian fields of an ISO base media box or an AV1 header.
// Reading past the end gives zeros and sets short.
type fields struct {
	data  []byte
	bit   int // bits already read of data[0]
	short bool
}

func (f *fields) bits(n int) (v uint64) {
	for ; n > 0; n-- {
		if len(f.data) == 0 {
			f.short = true
			return 0
		}
		v = v<<1 | uint64(f.data[0]>>(7-f.bit)&1)
		if f.bit++; f.bit == 8 {
			f.data, f.bit = f.data[1:], 0
		}
	}
	return v
}

func (f *fields) flag() bool { return f.bits(1) == 1 }

// bytes must begin at a whole byte.
func (f *fields) bytes(n uint64) []byte {
	if n > uint64(len(f.data)) {
		f.data, f.short = nil, true
		return nil
	}
	b := f.data[:n]
	f.data = f.data[n:]
	return b
}

// version reads the version and flags that begin a full box.
func (f *fields) version() (version, flags uint64) { return f.bits(8), f.bits(24) }

// id reads an item's number or a count of items, which later versions of a box have widened.
func (f *fields) id(wide bool) uint64 {
	if wide {
		return f.bits(32)
	}
	return f.bits(16)
}

// boxes yields the type and content of each box in the remaining bytes.
// If the caller reads past a box's end, f is short too.
func (f *fields) boxes() iter.Seq2[string, *fields] {
	return func(yield func(string, *fields) bool) {
		for len(f.data) > 0 && !f.short {
			size, kind := f.bits(32), string(f.bytes(4))
			switch size {
			case 0:
				size = uint64(len(f.data))
			case 1:
				size = f.bits(64) - 16
			default:
				size -= 8
			}
			box := fields{data: f.bytes(size)}
			if f.short || !yield(kind, &box) {
				return
			}
			f.short = box.short
		}
	}
}
