package fastjpeg

import (
	"bytes"
	"encoding/binary"
	"image"
	"slices"
)

// DecodeProgressive is Decode for a whole progressive file. It needs two bytes for each sample of the full size.
func DecodeProgressive(file []byte, shrink int) (image.Image, error) {
	rest, ok := bytes.CutPrefix(file, []byte("\xff\xd8\xff"))
	if !ok || len(rest) == 0 {
		return nil, errHeader
	}
	var f frame
	buffer := make([]byte, 0, len(file)+padding)
	for marker, rest := rest[0], rest[1:]; marker != markerEOI; {
		if len(rest) < 2 {
			return nil, errHeader
		}
		end := int(binary.BigEndian.Uint16(rest))
		if end < 2 || end > len(rest) {
			return nil, errHeader
		}
		if marker, rest = f.readProgressiveSegment(marker, rest[2:end], rest[end:], buffer); marker == 0 {
			return nil, errScan
		}
	}
	if f.components == nil || slices.ContainsFunc(f.components, func(c component) bool { return c.blocks == nil }) {
		return nil, errScan
	}
	f.allocatePlanes(8 / shrink)
	d := newBlockDecoder(8 / shrink)
	for i := range f.components {
		f.components[i].transformBlocks(d)
	}
	return f.image(shrink), nil
}

// readProgressiveSegment returns the next marker and what follows it. The marker is 0 after an error.
func (f *frame) readProgressiveSegment(marker byte, segment, rest, buffer []byte) (byte, []byte) {
	ok := false
	switch marker {
	case markerSOS:
		if p := f.newPass(segment); p != nil {
			return p.decode(rest, buffer)
		}
	case markerSOF2:
		ok = f.components == nil && f.readFrameHeader(segment)
	case markerSOF0, markerSOF1:
	default:
		ok = f.readSegment(marker, segment)
	}
	if !ok || len(rest) < 2 || rest[0] != 0xff {
		return 0, nil
	}
	return rest[1], rest[2:]
}

// newPass returns nil unless the scan's header is valid (T.81 §G.1.1.1).
func (f *frame) newPass(b []byte) *pass {
	if len(b) < 6 || len(b) != 4+2*int(b[0]) || int(b[0]) > len(f.components) {
		return nil
	}
	band := b[len(b)-3:]
	p := &pass{frame: f, first: uint(band[0]), last: uint(band[1]), refines: band[2]>>4 != 0, bit: 1 << (band[2] & 15)}
	if p.first > p.last || p.last > 63 || (p.first == 0) != (p.last == 0) || p.first > 0 && b[0] > 1 {
		return nil
	}
	for selector := range slices.Chunk(b[1:len(b)-3], 2) {
		if !p.addComponent(selector[0], selector[1]) {
			return nil
		}
	}
	return p
}

func (p *pass) addComponent(id, tables byte) bool {
	f := p.frame
	i := slices.IndexFunc(f.components, func(c component) bool { return c.id == id })
	if i < 0 || tables&^0x33 != 0 || f.components[i].quantizerID > 3 {
		return false
	}
	c := &f.components[i]
	if c.blocks == nil {
		across, down := f.units()
		c.quantizer, c.blocks = f.quantizers[c.quantizerID], make([][64]int16, across*c.across*down*c.down)
	}
	c.dc, c.ac = f.codes[0][tables>>4], f.codes[1][tables&15]
	p.components = append(p.components, c)
	if p.first > 0 {
		return c.quantizer != nil && c.ac != nil
	}
	return c.quantizer != nil && (c.dc != nil || p.refines)
}

func (c *component) transformBlocks(d *blockDecoder) {
	columns := c.stride / d.side
	for n := range c.blocks {
		for k, value := range c.blocks[n][:d.needed] {
			d.block[zigzag[k]] = int64(value) * c.quantizer[k]
		}
		d.transform(c.pix[(n/columns*c.stride+n%columns)*d.side:], c.stride)
	}
}
