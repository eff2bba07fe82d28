package raster

import (
	"image"
	"image/color"
	"math"
)

// Orient returns img as it looks after an EXIF orientation is applied: 2 mirrors left and right, 4 top and bottom,
// and 6, 3 and 8 turn it clockwise by 90, 180 and 270 degrees. For 1 and for unknown values it returns img itself.
// Otherwise the result has the type that Resize gives.
func Orient(img image.Image, orientation int) image.Image {
	if orientation < 2 || orientation > 8 {
		return img
	}
	rect := image.Rectangle{Max: img.Bounds().Size()}
	if orientation >= 5 {
		rect.Max.X, rect.Max.Y = rect.Max.Y, rect.Max.X
	}
	var dst image.Image
	switch src := img.(type) {
	case *image.YCbCr:
		turned := image.NewYCbCr(rect, image.YCbCrSubsampleRatio444)
		for i, from := range planesOf(fullChroma(src)) {
			orientPlane(planesOf(turned)[i], from, orientation)
		}
		return turned
	case *image.Gray:
		dst = image.NewGray(rect)
	case *image.CMYK:
		dst = image.NewCMYK(rect)
	default:
		dst, img = image.NewNRGBA(rect), viewNRGBA(img)
	}
	orientPlane(planeOf(dst), planeOf(img), orientation)
	return dst
}

// walk returns the offset in src of the result's first pixel, and the steps to its right and its lower neighbour.
func walk(src plane, orientation int) (start, right, down int) {
	right, down = src.channels, src.stride
	switch orientation {
	case 2, 3, 7, 8:
		start, right = start+(src.w-1)*right, -right
	}
	switch orientation {
	case 3, 4, 6, 7:
		start, down = start+(src.h-1)*down, -down
	}
	if orientation >= 5 {
		return start, down, right
	}
	return start, right, down
}

func orientPlane(dst, src plane, orientation int) {
	const band = 128 // columns at a time, so that the rows which a turn reads stay in the CPU's cache
	start, right, down := walk(src, orientation)
	for left := 0; left < dst.w; left += band {
		for y := range dst.h {
			out := dst.row(y)[left*dst.channels : min(left+band, dst.w)*dst.channels]
			gather(out, src, start+y*down+left*right, right)
		}
	}
}

// gather fills dst with the pixels of src that lie step bytes apart.
func gather(dst []byte, src plane, at, step int) {
	if src.channels == 1 {
		for x := range dst {
			dst[x] = src.pix[at+x*step]
		}
		return
	}
	for ; len(dst) >= 4; dst, at = dst[4:], at+step {
		*(*[4]byte)(dst) = [4]byte(src.pix[at:])
	}
}

// Pad returns a canvas of w by h pixels in the colour bg, with the top left corner of img at a point. The pixels of
// img replace the background, so they keep their alpha.
func Pad(img *image.NRGBA, w, h int, at image.Point, bg color.NRGBA) *image.NRGBA {
	dst := image.NewNRGBA(image.Rect(0, 0, w, h))
	for done := copy(dst.Pix, []byte{bg.R, bg.G, bg.B, bg.A}); done < len(dst.Pix); {
		done += copy(dst.Pix[done:], dst.Pix[:done])
	}
	shown := dst.Rect.Intersect(image.Rectangle{at, at.Add(img.Rect.Size())})
	for y := shown.Min.Y; y < shown.Max.Y; y++ {
		copy(dst.Pix[dst.PixOffset(shown.Min.X, y):][:4*shown.Dx()], planeOf(img).row(y - at.Y)[4*(shown.Min.X-at.X):])
	}
	return dst
}

// SmartWindow returns the part of within, width by height in size, whose brightness varies most. Among parts that
// are about equal it prefers the centre. It looks at a small copy, so its position is exact to 1/128 of within.
func SmartWindow(src image.Image, within Window, width, height float64) Window {
	const side = 128
	width, height = min(width, within.Width), min(height, within.Height)
	w, h := min(int(math.Ceil(within.Width)), side), min(int(math.Ceil(within.Height)), side)
	sums := newAreaSums(planeOf(viewNRGBA(Resize(src, within, w, h))))
	part := image.Pt(
		max(int(math.Round(width/within.Width*float64(w))), 1),
		max(int(math.Round(height/within.Height*float64(h))), 1),
	)

	// Positions are shares of the free room, so the first and the last touch the edges exactly.
	free := image.Pt(w, h).Sub(part)
	bestX, bestY := 0.5, 0.5
	best := sums.variance(free.Div(2), part) + 0.5 // rounding errors must not move a flat image's window
	for y := 0; y <= free.Y; y++ {
		for x := 0; x <= free.X; x++ {
			if v := sums.variance(image.Pt(x, y), part); v > best {
				best, bestX, bestY = v, share(x, free.X), share(y, free.Y)
			}
		}
	}
	return Window{within.X + bestX*(within.Width-width), within.Y + bestY*(within.Height-height), width, height}
}

func share(part, whole int) float64 {
	if whole == 0 {
		return 0.5
	}
	return float64(part) / float64(whole)
}

// areaSums has, for each point, the sums of the brightness and of its square over all pixels above and left of it.
type areaSums [][][2]float64

func newAreaSums(img plane) areaSums {
	sums := make(areaSums, img.h+1)
	sums[0] = make([][2]float64, img.w+1)
	for y := range img.h {
		sums[y+1] = make([][2]float64, img.w+1)
		var plain, squared float64
		for x := range img.w {
			p := img.row(y)[4*x:]
			v := float64(luma(p)-128) * float64(p[3]) / 255 // as if on grey, where black and white both show
			plain, squared = plain+v, squared+v*v
			sums[y+1][x+1] = [2]float64{sums[y][x+1][0] + plain, sums[y][x+1][1] + squared}
		}
	}
	return sums
}

func (s areaSums) variance(at, size image.Point) float64 {
	end := at.Add(size)
	mean := func(i int) float64 {
		return (s[end.Y][end.X][i] - s[end.Y][at.X][i] - s[at.Y][end.X][i] + s[at.Y][at.X][i]) / float64(size.X*size.Y)
	}
	return mean(1) - mean(0)*mean(0)
}
