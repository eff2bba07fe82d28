package raster

import (
	"encoding/binary"
	"image"
	"image/color"
	"image/draw"
)

// ToNRGBA returns img as NRGBA, with its origin at (0, 0) and no gaps between its rows. The result shares the pixels
// of img if they have that form already. CMYK is converted by the plain formula, without a profile.
func ToNRGBA(img image.Image) *image.NRGBA {
	view := viewNRGBA(img)
	size := view.Rect.Size()
	if view.Rect.Min == (image.Point{}) && view.Stride == 4*size.X && len(view.Pix) == 4*size.X*size.Y {
		return view
	}
	dst := image.NewNRGBA(image.Rectangle{Max: size})
	resizePlane(planeOf(dst), planeOf(view), Whole(view))
	return dst
}

// viewNRGBA is ToNRGBA for callers that accept any origin and stride.
func viewNRGBA(img image.Image) *image.NRGBA {
	if same, ok := img.(*image.NRGBA); ok {
		return same
	}
	if rgba, ok := img.(*image.RGBA); ok && isOpaque(planeOf((*image.NRGBA)(rgba))) {
		return (*image.NRGBA)(rgba)
	}
	dst := image.NewNRGBA(image.Rectangle{Max: img.Bounds().Size()})
	switch img := img.(type) {
	case *image.YCbCr:
		fromYCbCr(planeOf(dst), img)
	case *image.Paletted:
		fromPalette(planeOf(dst), img)
	case *image.Gray, *image.CMYK: // opaque, so the fast paths for RGBA give the same bytes
		draw.Draw((*image.RGBA)(dst), dst.Rect, img, img.Bounds().Min, draw.Src)
	default:
		draw.Draw(dst, dst.Rect, img, img.Bounds().Min, draw.Src)
	}
	return dst
}

// isOpaque is the Opaque method of NRGBA, four pixels at a time.
func isOpaque(img plane) bool {
	const alphas = 0xff000000_ff000000
	for y := range img.h {
		p, all := img.row(y), uint64(alphas)
		for ; len(p) >= 16; p = p[16:] {
			all &= binary.LittleEndian.Uint64(p) & binary.LittleEndian.Uint64(p[8:])
		}
		for ; len(p) >= 4; p = p[4:] {
			all &= uint64(p[3]) * 0x01000000_01000000
		}
		if all != alphas {
			return false
		}
	}
	return true
}

// fullChroma returns img with a chroma sample for each pixel.
func fullChroma(img *image.YCbCr) *image.YCbCr {
	if img.SubsampleRatio == image.YCbCrSubsampleRatio444 {
		return img
	}
	dst := image.NewYCbCr(image.Rectangle{Max: img.Rect.Size()}, image.YCbCrSubsampleRatio444)
	return resizeYCbCr(dst, img, Whole(img))
}

func fromYCbCr(dst plane, img *image.YCbCr) {
	src := planesOf(fullChroma(img))
	for y := range dst.h {
		out, blue, red := dst.row(y), src[1].row(y), src[2].row(y)
		for x, luma := range src[0].row(y) {
			// JFIF's equations, with 16 bits after the point.
			l, cb, cr := int32(luma)<<16+1<<15, int32(blue[x])-128, int32(red[x])-128
			p := out[4*x : 4*x+4 : 4*x+4]
			p[0] = clampByte((l + 91881*cr) >> 16)
			p[1] = clampByte((l - 22554*cb - 46802*cr) >> 16)
			p[2] = clampByte((l + 116130*cb) >> 16)
			p[3] = 255
		}
	}
}

func fromPalette(dst plane, img *image.Paletted) {
	var table [256][4]byte
	for i, entry := range img.Palette[:min(len(img.Palette), len(table))] {
		c := color.NRGBAModel.Convert(entry).(color.NRGBA)
		table[i] = [4]byte{c.R, c.G, c.B, c.A}
	}
	for y := range dst.h {
		out := dst.row(y)
		for x, index := range img.Pix[y*img.Stride:][:dst.w] {
			*(*[4]byte)(out[4*x:]) = table[index]
		}
	}
}

// ToGray returns the luma of img. It ignores alpha.
func ToGray(img *image.NRGBA) *image.Gray {
	dst := image.NewGray(image.Rectangle{Max: img.Rect.Size()})
	to, from := planeOf(dst), planeOf(img)
	for y := range to.h {
		in, out := from.row(y), to.row(y)
		for x := range out {
			out[x] = byte(luma(in[4*x:]))
		}
	}
	return dst
}

// luma returns the brightness of an RGB pixel by ITU-R BT.601.
func luma(p []byte) int32 {
	return (19595*int32(p[0]) + 38470*int32(p[1]) + 7471*int32(p[2]) + 1<<15) >> 16
}

func clampByte(v int32) byte {
	if uint32(v) > 255 {
		return byte(^v >> 31)
	}
	return byte(v)
}

// premultiplied is a pixel whose alpha is from 0 to 255, and whose colours are from 0 to 255 times that alpha.
type premultiplied struct{ r, g, b, a float32 }

func premultiply(p []byte) premultiplied {
	a := float32(p[3])
	return premultiplied{float32(p[0]) * a, float32(p[1]) * a, float32(p[2]) * a, a}
}

func (p premultiplied) plus(q premultiplied) premultiplied {
	return premultiplied{p.r + q.r, p.g + q.g, p.b + q.b, p.a + q.a}
}

func (p premultiplied) minus(q premultiplied) premultiplied {
	return premultiplied{p.r - q.r, p.g - q.g, p.b - q.b, p.a - q.a}
}

func (p premultiplied) times(f float32) premultiplied {
	return premultiplied{p.r * f, p.g * f, p.b * f, p.a * f}
}

// store writes p as an NRGBA pixel.
func (p premultiplied) store(dst []byte) {
	if p.a < 0.5 {
		*(*[4]byte)(dst) = [4]byte{}
		return
	}
	c := p.times(1 / p.a)
	*(*[4]byte)(dst) = [4]byte{
		clampByte(int32(c.r + 0.5)), clampByte(int32(c.g + 0.5)), clampByte(int32(c.b + 0.5)),
		clampByte(int32(p.a + 0.5)),
	}
}
