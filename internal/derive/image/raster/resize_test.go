package raster

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"
)

// noise fills pix with values from low to high.
func noise(random *rand.Rand, pix []byte, low, high int) {
	for i := range pix {
		pix[i] = byte(low + random.IntN(high-low+1))
	}
}

func paint(w, h int, at func(x, y int) color.NRGBA) *image.NRGBA {
	img := image.NewNRGBA(image.Rect(0, 0, w, h))
	for y := range h {
		for x := range w {
			img.SetNRGBA(x, y, at(x, y))
		}
	}
	return img
}

// reference is Lanczos3 by its definition, for the pixel i of n that cover a span.
func reference(sample func(int) float64, start, length float64, i, n int) float64 {
	sinc := func(x float64) float64 {
		if x == 0 {
			return 1
		}
		return math.Sin(math.Pi*x) / (math.Pi * x)
	}
	scale, centre := max(length/float64(n), 1), start+(float64(i)+0.5)*length/float64(n)
	var sum, total float64
	for x := int(centre-3*scale) - 1; x <= int(centre+3*scale)+1; x++ {
		if d := (float64(x) + 0.5 - centre) / scale; math.Abs(d) < 3 {
			sum += sinc(d) * sinc(d/3) * sample(min(max(x, int(start)), int(math.Ceil(start+length))-1))
			total += sinc(d) * sinc(d/3)
		}
	}
	return sum / total
}

func TestResizeMatchesTheDefinition(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for round := range 240 {
		rect := image.Rect(3, 2, 4+random.IntN(30), 3+random.IntN(30))
		whole, kind := rect.Union(image.Rect(0, 0, 1, 1)), round%3
		var src image.Image
		switch kind {
		case 0:
			src = image.NewGray(whole).SubImage(rect)
		case 1:
			src = image.NewCMYK(whole).SubImage(rect)
		default:
			src = image.NewNRGBA(whole).SubImage(rect)
		}
		in := planeOf(src)
		noise(random, in.pix, 70, 185) // no overshoot, which would be clamped between the passes
		win := Whole(src)
		if round%2 == 0 {
			win.X, win.Y = random.Float64()*win.Width/2, random.Float64()*win.Height/2
			win.Width, win.Height = (win.Width-win.X)*(1-random.Float64()/2), (win.Height-win.Y)*(1-random.Float64()/2)
		}
		out := planeOf(Resize(src, win, 1+random.IntN(20), 1+random.IntN(20)))
		for y := range out.h {
			for i, got := range out.row(y) {
				filtered := func(value func(p []byte) float64) float64 {
					return reference(func(sy int) float64 {
						return reference(func(sx int) float64 { return value(in.row(sy)[sx*in.channels:]) }, win.X, win.Width, i/in.channels, out.w)
					}, win.Y, win.Height, y, out.h)
				}
				if (i+y)%3 != 0 {
					continue
				}
				c := i % in.channels
				want := filtered(func(p []byte) float64 { return float64(p[c]) })
				if kind == 2 && c < 3 {
					want = filtered(func(p []byte) float64 { return float64(p[c]) * float64(p[3]) }) /
						filtered(func(p []byte) float64 { return float64(p[3]) })
				}
				if math.Abs(float64(got)-want) > 1.3 {
					t.Fatalf("%T %v, %v to %dx%d: byte %d of row %d is %d, want %.2f", src, rect, win, out.w, out.h, i, y, got, want)
				}
			}
		}
	}
}

func TestOvershootIsClamped(t *testing.T) {
	src := image.NewGray(image.Rect(0, 0, 24, 1))
	for x := range src.Pix {
		src.Pix[x] = byte(255 * (x / 3 % 2))
	}
	for x, got := range Resize(src, Whole(src), 100, 1).(*image.Gray).Pix {
		want := min(max(reference(func(x int) float64 { return float64(src.Pix[x]) }, 0, 24, x, 100), 0), 255)
		if math.Abs(float64(got)-want) > 0.51 {
			t.Errorf("pixel %d is %d, want %.2f", x, got, want)
		}
	}
}

func TestHiddenColorsLeaveNoHalo(t *testing.T) {
	ink := color.NRGBA{200, 100, 30, 255}
	src := paint(40, 40, func(x, y int) color.NRGBA {
		if math.Hypot(float64(x-20), float64(y-20)) < 12 {
			return ink
		}
		return color.NRGBA{0, 255, 255, 0}
	})
	blurred := Pad(src, 40, 40, image.Point{}, color.NRGBA{})
	Blur(blurred, 3)
	down, up := Resize(src, Whole(src), 17, 17), Resize(src, Whole(src), 93, 93)
	for name, img := range map[string]image.Image{"down": down, "up": up, "blur": blurred} {
		translucent := 0
		for p := planeOf(img).pix; len(p) > 0; p = p[4:] {
			if p[3] > 0 && !bytes.Equal(p[:3], []byte{ink.R, ink.G, ink.B}) {
				t.Fatalf("%s: a pixel is %v", name, p[:4])
			}
			if p[3] > 0 && p[3] < 255 {
				translucent++
			}
		}
		if translucent == 0 {
			t.Errorf("%s: the edge is hard", name)
		}
	}
}

// Each chroma sample holds the position of its centre, so a shift shows as a wrong value.
func TestChromaStaysInPlace(t *testing.T) {
	for ratio, step := range []image.Point{{1, 1}, {2, 1}, {2, 2}, {1, 2}, {4, 1}, {4, 2}} {
		whole := image.NewYCbCr(image.Rect(0, 0, 47, 47), image.YCbCrSubsampleRatio(ratio))
		for y := range 47 {
			for x := range 47 {
				at := whole.COffset(x, y)
				whole.Cb[at], whole.Cr[at] = byte(4*(x-x%step.X)+2*step.X), byte(4*(y-y%step.Y)+2*step.Y)
			}
		}
		src, win := whole.SubImage(image.Rect(3, 1, 47, 47)).(*image.YCbCr), Window{0.5, 1, 42, 42}
		for _, dst := range []*image.YCbCr{Resize(src, win, 21, 21).(*image.YCbCr), Resize420(src, win, 21, 21)} {
			block := subsampling(dst).X
			for i := 6; i < 16; i += block {
				centre := 2 * (float64(i) + float64(block)/2)
				got := dst.YCbCrAt(i, i)
				if math.Abs(float64(got.Cb)-4*(3.5+centre)) > 1 || math.Abs(float64(got.Cr)-4*(2+centre)) > 1 {
					t.Errorf("%v to %v: pixel %d is %v", src.SubsampleRatio, dst.SubsampleRatio, i, got)
				}
			}
		}
	}
}

func TestWholePixelsAreCopied(t *testing.T) {
	src := image.NewNRGBA(image.Rect(0, 0, 20, 20))
	noise(rand.New(rand.NewPCG(2, 2)), src.Pix, 0, 255)
	got, want := Resize(src, Window{3, 5, 11, 7}, 11, 7), paint(11, 7, func(x, y int) color.NRGBA { return src.NRGBAAt(x+3, y+5) })
	if !bytes.Equal(planeOf(got).pix, want.Pix) {
		t.Error("the crop differs from the source")
	}
}

func TestExtremeSizesKeepAFlatColorInBoundedMemory(t *testing.T) {
	for _, s := range [][4]int{
		{1, 1, 1, 1}, {1, 1, 300, 300}, {65535, 1, 1, 1}, {1, 65535, 1, 1}, {30000, 2, 2, 8000}, {2, 30000, 8000, 2}, {900, 40, 800, 300},
	} {
		for _, c := range []color.NRGBA{{255, 1, 128, 255}, {255, 1, 128, 3}} {
			src := paint(s[0], s[1], func(int, int) color.NRGBA { return c })
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			got := planeOf(Resize(src, Whole(src), s[2], s[3])).pix
			runtime.ReadMemStats(&after)
			if !bytes.Equal(got, bytes.Repeat(src.Pix[:4], s[2]*s[3])) {
				t.Errorf("%v: %v has changed", s, c)
			}
			if used, limit := int64(after.TotalAlloc-before.TotalAlloc), ResizeMemory(s[0], s[1], s[2], s[3]); used > limit {
				t.Errorf("%v: %d bytes, but ResizeMemory gives %d", s, used, limit)
			}
		}
	}
}

func BenchmarkResize(b *testing.B) {
	random := rand.New(rand.NewPCG(3, 3))
	photo := image.NewYCbCr(image.Rect(0, 0, 1000, 750), image.YCbCrSubsampleRatio420)
	noise(random, photo.Y, 0, 255)
	translucent := image.NewNRGBA(image.Rect(0, 0, 1632, 1224))
	noise(random, translucent.Pix, 1, 255)
	opaque := Pad(translucent, 1632, 1224, image.Point{}, color.NRGBA{})
	Flatten(opaque, color.NRGBA{})
	for name, src := range map[string]image.Image{"photo": photo, "opaque": opaque, "translucent": translucent} {
		for _, w := range []int{400, 800} {
			b.Run(fmt.Sprint(name, w), func(b *testing.B) {
				for b.Loop() {
					Resize(src, Whole(src), w, w*3/4)
				}
			})
		}
	}
}
