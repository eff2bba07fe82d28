package raster

import (
	"image"
	"image/color"
	"math/rand/v2"
	"testing"
)

// samples returns a sub-image of 131 by 5 random pixels in each type.
func samples() []image.Image {
	random, whole := rand.New(rand.NewPCG(4, 4)), image.Rect(0, 0, 140, 9)
	gray, cmyk, nrgba, deep := image.NewGray(whole), image.NewCMYK(whole), image.NewNRGBA(whole), image.NewGray16(whole)
	ycc := image.NewYCbCr(whole, image.YCbCrSubsampleRatio444)
	paletted := image.NewPaletted(whole, color.Palette{color.NRGBA{200, 9, 70, 2}, color.RGBA{1, 2, 3, 255}})
	for _, pix := range [][]byte{gray.Pix, cmyk.Pix, nrgba.Pix, deep.Pix, ycc.Y, ycc.Cb, ycc.Cr} {
		noise(random, pix, 0, 255)
	}
	noise(random, paletted.Pix, 0, 1)
	opaque, faint := image.NewRGBA(whole), image.NewRGBA(whole)
	for i, v := range nrgba.Pix {
		opaque.Pix[i], faint.Pix[i] = v, v/2
		if i%4 == 3 {
			opaque.Pix[i], faint.Pix[i] = 255, 128
		}
	}
	part := image.Rect(2, 1, 133, 6)
	return []image.Image{
		gray.SubImage(part), cmyk.SubImage(part), nrgba.SubImage(part), deep.SubImage(part), ycc.SubImage(part),
		paletted.SubImage(part), opaque.SubImage(part), faint.SubImage(part),
	}
}

func near(a, b color.Color, tolerance int) bool {
	p, q := color.NRGBAModel.Convert(a).(color.NRGBA), color.NRGBAModel.Convert(b).(color.NRGBA)
	for _, d := range []int{int(p.R) - int(q.R), int(p.G) - int(q.G), int(p.B) - int(q.B), int(p.A) - int(q.A)} {
		if max(d, -d) > tolerance {
			return false
		}
	}
	return true
}

func TestToNRGBA(t *testing.T) {
	for _, src := range samples() {
		got := ToNRGBA(src)
		if got.Rect != image.Rect(0, 0, 131, 5) || len(got.Pix) != 4*131*5 {
			t.Fatalf("%T: %v with %d bytes", src, got.Rect, len(got.Pix))
		}
		for i := range 131 * 5 {
			if x, y := i%131, i/131; !near(got.At(x, y), src.At(x+2, y+1), 1) {
				t.Fatalf("%T: (%d, %d) is %v, want %v", src, x, y, got.At(x, y), src.At(x+2, y+1))
			}
		}
	}
}
