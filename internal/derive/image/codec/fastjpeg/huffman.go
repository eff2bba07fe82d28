package fastjpeg

import "encoding/binary"

// symbol is a decoded Huffman code. From the low byte up it has: the bits that the code and its value take together,
// how many coefficients it advances, the bits of the value, and the bits of a count of empty blocks.
type symbol uint32

// Two numbers of coefficients that no valid run reaches, so that one comparison ends a block.
const (
	endOfBlock = 128
	noSuchCode = 255
)

func (s symbol) length() uint    { return uint(s & 63) }
func (s symbol) advance() uint   { return uint(uint8(s >> 8)) }
func (s symbol) countBits() uint { return uint(s >> 24) }

// value returns the signed number that follows the code at the top of bits (T.81 §F.2.2.1).
func (s symbol) value(bits uint64) int64 {
	size := uint(s>>16) & 15
	mask := int64(1)<<size - 1
	v := int64(bits>>((64-s.length())&63)) & mask
	return v - mask&((2*v-mask)>>63) // A value in the lower half of the range is negative.
}

const shortBits = 10

// code looks up a symbol by the next 16 bits.
type code struct {
	short [1 << shortBits]symbol // 0 for a longer code
	// Longer codes have the highest values, so long covers only the values from firstLong on.
	long      []symbol
	firstLong uint64
}

// newCode returns nil if there are more codes than their lengths allow. counts is by length, from 1 to 16.
func newCode(counts, values []byte, isAC bool) *code {
	c, next := &code{}, 0
	for i, count := range counts {
		length := i + 1
		span := 1 << (16 - length)
		if next+int(count)*span > 1<<16 || len(c.long) > 1<<13 {
			return nil
		}
		for _, v := range values[:count] {
			s := newSymbol(v, length, isAC)
			for at := next; at < next+span; {
				if length > shortBits {
					c.long, at = append(c.long, s), at+1
				} else {
					c.short[at>>(16-shortBits)], at = s, at+1<<(16-shortBits)
					c.firstLong = uint64(at)
				}
			}
			next += span
		}
		values = values[count:]
	}
	return c
}

func newSymbol(v byte, length int, isAC bool) symbol {
	run, size := int(v>>4), int(v&15)
	advance := run + 1
	switch {
	case isAC && v == 0:
		advance = endOfBlock
	case size > 11, run > 0 && !isAC:
		return noSuchCode << 8
	case size == 0 && run > 0 && run < 15: // valid only in a progressive file
		return symbol(length | noSuchCode<<8 | run<<24)
	}
	return symbol((length + size) | advance<<8 | size<<16)
}

func (c *code) find(bits uint64) symbol {
	if s := c.short[bits>>(64-shortBits)]; s != 0 {
		return s
	}
	if i := bits>>48 - c.firstLong; i < uint64(len(c.long)) {
		return c.long[i]
	}
	return noSuchCode << 8
}

// padding follows the coded data, so that the end is checked only once for each block: 64 symbols of up to 27 bits.
const padding = 256

// bitReader is passed by value, which keeps it in registers.
type bitReader struct {
	bits  uint64 // the next bits, at the top
	count uint   // how many of them are valid
	next  uint   // the offset of the first byte that count does not include
}

// fill provides at least 56 bits, without a branch that depends on the data.
func (r bitReader) fill(data []byte) bitReader {
	word := binary.BigEndian.Uint64(data[r.next : r.next+8 : r.next+8])
	return bitReader{r.bits | word>>(r.count&63), r.count | 56, r.next + (63-r.count)>>3}
}

func (r bitReader) skip(s symbol) bitReader {
	return bitReader{r.bits << s.length(), r.count - s.length(), r.next}
}
