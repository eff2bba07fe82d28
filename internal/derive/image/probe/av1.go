package probe

import (
	"encoding/binary"
	"image"
)

const (
	obuSequenceHeader = 1
	// av1Padding is how far an encoder may round a side up: to a whole superblock.
	av1Padding = 128
)

// av1Fits reports whether all sequence headers stay within sides. The decoder
// allocates what they state, and then scales the frame to the container's size.
func av1Fits(bitstream []byte, sides image.Point) bool {
	f := fields{data: bitstream}
	for len(f.data) > 0 {
		head := f.bits(8)
		if head&4 != 0 {
			f.bits(8) // the extension
		}
		size := uint64(len(f.data))
		if head&2 != 0 {
			var n int
			if size, n = binary.Uvarint(f.data); n <= 0 {
				return false
			}
			f.bytes(uint64(n))
		}
		unit := fields{data: f.bytes(size)}
		if head>>3&15 != obuSequenceHeader {
			continue
		}
		if width, height := av1Sides(&unit); width > sides.X+av1Padding || height > sides.Y+av1Padding {
			return false
		}
	}
	return true
}

// av1Sides reads a sequence header up to the largest frame's size (AV1 §5.5.1).
func av1Sides(f *fields) (width, height int) {
	f.bits(4) // profile, still picture
	if reduced := f.flag(); reduced {
		f.bits(5)
	} else {
		skipOperatingPoints(f)
	}
	widthBits, heightBits := int(f.bits(4))+1, int(f.bits(4))+1
	return int(f.bits(widthBits)) + 1, int(f.bits(heightBits)) + 1
}

func skipOperatingPoints(f *fields) {
	delayBits := 0 // 0 without a decoder model
	if timing := f.flag(); timing {
		f.bits(64)
		if equalIntervals := f.flag(); equalIntervals {
			zeros := 0
			for zeros < 32 && !f.flag() {
				zeros++
			}
			f.bits(zeros % 32)
		}
		if model := f.flag(); model {
			delayBits = int(f.bits(5)) + 1
			f.bits(42)
		}
	}
	displayDelays := f.flag()
	for range f.bits(5) + 1 {
		f.bits(12)
		if level := f.bits(5); level > 7 {
			f.flag()
		}
		if delayBits > 0 && f.flag() {
			f.bits(2*delayBits + 1)
		}
		if displayDelays && f.flag() {
			f.bits(4)
		}
	}
}
