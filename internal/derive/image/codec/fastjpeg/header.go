package fastjpeg

import (
	"bytes"
	"encoding/binary"
	"image"
)

const (
	markerSOF0 = 0xc0
	markerSOF1 = 0xc1
	markerSOF2 = 0xc2
	markerDHT  = 0xc4
	markerRST0 = 0xd0
	markerEOI  = 0xd9
	markerSOS  = 0xda
	markerDQT  = 0xdb
	markerDRI  = 0xdd
	markerAPP0 = 0xe0
)

// subsamplings maps the blocks of Y in a unit, beside one block each of Cb and Cr, to Go's name for that.
var subsamplings = map[image.Point]image.YCbCrSubsampleRatio{
	{1, 1}: image.YCbCrSubsampleRatio444, {2, 1}: image.YCbCrSubsampleRatio422, {4, 1}: image.YCbCrSubsampleRatio411,
	{1, 2}: image.YCbCrSubsampleRatio440, {2, 2}: image.YCbCrSubsampleRatio420, {4, 2}: image.YCbCrSubsampleRatio410,
}

type frame struct {
	width, height   int
	components      []component
	restartInterval int

	quantizers [4]*quantizer
	codes      [2][4]*code // for DC, and for AC
}

type component struct {
	id, quantizerID byte
	across, down    int // blocks in a unit

	quantizer *quantizer
	dc, ac    *code

	blocks [][64]int16 // of a progressive file, in coded order

	pix    []byte
	stride int
}

// readSegments reports whether head describes a file that this package can decode.
func (f *frame) readSegments(head []byte) bool {
	head, ok := bytes.CutPrefix(head, []byte("\xff\xd8"))
	for ok && len(head) >= 4 && head[0] == 0xff {
		marker, end := head[1], 2+int(binary.BigEndian.Uint16(head[2:]))
		if end < 4 || end > len(head) {
			return false
		}
		if marker == markerSOS {
			return end == len(head) && f.readScanHeader(head[4:end])
		}
		ok, head = f.readSegment(marker, head[4:end]), head[end:]
	}
	return false
}

func (f *frame) readSegment(marker byte, b []byte) bool {
	switch marker {
	case markerSOF0, markerSOF1:
		return f.components == nil && f.readFrameHeader(b)
	case markerDQT:
		return f.readQuantizers(b)
	case markerDHT:
		return f.readCodes(b)
	case markerDRI:
		if len(b) != 2 {
			return false
		}
		f.restartInterval = int(binary.BigEndian.Uint16(b))
		return true
	}
	return marker >= markerAPP0 && marker != 0xff
}

func (f *frame) readFrameHeader(b []byte) bool {
	if len(b) != 9 && len(b) != 15 || b[0] != 8 || len(b) != 6+3*int(b[5]) {
		return false
	}
	f.height, f.width = int(binary.BigEndian.Uint16(b[1:])), int(binary.BigEndian.Uint16(b[3:]))
	f.components = []component{{id: b[6], across: 1, down: 1, quantizerID: b[8]}}
	if len(b) == 15 { // A component that is alone has units of one block, whatever its header says.
		blocks := image.Pt(int(b[7]>>4), int(b[7]&15))
		if _, ok := subsamplings[blocks]; !ok || b[10] != 0x11 || b[13] != 0x11 {
			return false
		}
		f.components[0].across, f.components[0].down = blocks.X, blocks.Y
		f.components = append(f.components,
			component{id: b[9], across: 1, down: 1, quantizerID: b[11]},
			component{id: b[12], across: 1, down: 1, quantizerID: b[14]})
	}
	return f.width > 0 && f.height > 0
}

func (f *frame) readQuantizers(b []byte) bool {
	for len(b) > 0 {
		width, id := 1+int(b[0]>>4), b[0]&15
		if width > 2 || id > 3 || len(b) < 1+64*width {
			return false
		}
		f.quantizers[id], b = newQuantizer(b[1:], width), b[1+64*width:]
	}
	return true
}

func (f *frame) readCodes(b []byte) bool {
	for len(b) > 17 {
		class, id, end := b[0]>>4, b[0]&15, 17
		for _, count := range b[1:17] {
			end += int(count)
		}
		if class > 1 || id > 3 || end > len(b) {
			return false
		}
		f.codes[class][id], b = newCode(b[1:17], b[17:end], class == 1), b[end:]
	}
	return len(b) == 0
}

func (f *frame) readScanHeader(b []byte) bool {
	n := len(f.components)
	if n == 0 || len(b) != 4+2*n || int(b[0]) != n {
		return false
	}
	for i := range f.components {
		c, tables := &f.components[i], b[2+2*i]
		if b[1+2*i] != c.id || tables&^0x33 != 0 || c.quantizerID > 3 {
			return false
		}
		c.quantizer, c.dc, c.ac = f.quantizers[c.quantizerID], f.codes[0][tables>>4], f.codes[1][tables&15]
		if c.quantizer == nil || c.dc == nil || c.ac == nil {
			return false
		}
	}
	return true
}
