package probe

import (
	"bytes"
	"math"
)

// The bits of a PNG's colour type.
const (
	pngPalette = 1 << iota
	pngColor
	pngAlpha
)

func (p *parser) readPNG() {
	p.skip(8)
	p.readIHDR()
	for p.err == nil {
		head := p.take(8)
		size, kind := int64(be.Uint32(head)), string(head[4:])
		end := p.offset + size + 4 // with the checksum
		switch kind {
		case "IHDR":
			p.damaged("the PNG has several headers")
		case "IDAT":
			p.Frames = 1
		case "tRNS":
			p.Alpha = true
		case "eXIf":
			p.readEXIF(size)
		case "cICP":
			if size == 4 {
				p.Primaries, p.Transfer = int(p.next()), int(p.next())
			}
		case "iCCP":
			p.HasProfile = true
			// A name and the number of a compression method precede the profile.
			_, p.Profile, _ = bytes.Cut(p.span(size), []byte{0, 0})
		case "PLTE", "IEND", "gAMA", "cHRM", "sRGB", "sBIT", "bKGD", "pHYs", "acTL", "fcTL", "fdAT":
		default:
			p.HasMetadata = true
		}
		p.skip(end - p.offset)
		if kind == "IEND" {
			return
		}
	}
}

func (p *parser) readIHDR() {
	chunk := p.take(8 + 13 + 4)
	width, height := be.Uint32(chunk[8:]), be.Uint32(chunk[12:])
	depth, colorType := chunk[16], chunk[17]
	validDepth := depth != 0 && depth <= 16 && depth&(depth-1) == 0
	if string(chunk[:8]) != "\x00\x00\x00\x0dIHDR" || max(width, height) > math.MaxInt32 || !validDepth {
		p.damaged("the PNG's header is invalid")
		return
	}
	p.Width, p.Height, p.Depth = int(width), int(height), int(depth)
	p.Gray, p.Paletted, p.Alpha = colorType&pngColor == 0, colorType&pngPalette != 0, colorType&pngAlpha != 0
	p.Progressive, p.Lossless = chunk[20] != 0, true
}
