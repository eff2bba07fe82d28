package raster

import (
	"image"
	"math"
)

// Blur applies a Gaussian blur to img, weighting each colour by its alpha. The time for a pixel does not depend on
// sigma. It allocates 8 bytes for each pixel.
func Blur(img *image.NRGBA, sigma float64) {
	blurPixels(planeOf(img), sigma, premultiplied.store)
}

// Sharpen applies an unsharp mask to img: it doubles each colour's distance from the blurred image. Alpha stays.
// It allocates 8 bytes for each pixel.
func Sharpen(img *image.NRGBA, sigma float64) {
	blurPixels(planeOf(img), sigma, func(blurred premultiplied, p []byte) {
		if p[3] == 0 || blurred.a < 0.5 {
			return
		}
		soft := blurred.times(1 / blurred.a)
		for i, v := range [3]float32{soft.r, soft.g, soft.b} {
			p[i] = clampByte(int32(2*float32(p[i]) - v + 0.5))
		}
	})
}

// blurPixels calls put with each blurred pixel and its place in img, after it has read all of img.
func blurPixels(img plane, sigma float64, put func(blurred premultiplied, p []byte)) {
	if sigma <= 0 {
		return
	}
	filter := newBoxFilter(sigma, max(img.w, img.h))
	columns := make([][4]uint16, img.w*img.h)
	for y := range img.h {
		row := img.row(y)
		for x, p := range filter.run(img.w, func(x int) premultiplied { return premultiply(row[4*x:]) }) {
			columns[x*img.h+y] = [4]uint16{toUint16(p.r), toUint16(p.g), toUint16(p.b), toUint16(p.a * 255)}
		}
	}
	for x := range img.w {
		column := columns[x*img.h:]
		blurred := filter.run(img.h, func(y int) premultiplied {
			p := &column[y]
			return premultiplied{float32(p[0]), float32(p[1]), float32(p[2]), float32(p[3]) * (1.0 / 255)}
		})
		for y, p := range blurred {
			put(p, img.pix[y*img.stride+4*x:])
		}
	}
}

func toUint16(v float32) uint16 {
	return uint16(max(int32(v+0.5), 0))
}

// boxPasses box filters in a row are within 1 % of a Gaussian at an edge.
const boxPasses = 3

// boxFilter blurs lines with running sums. The two pixels beside its box count in part, so that any variance can be
// met (Gwosdek and others, "Theoretical foundations of Gaussian convolution by extended box filtering", 2011).
type boxFilter struct {
	radius       int
	inner, outer float32 // the weights of a pixel in the box and beside it
	line         []premultiplied
}

func newBoxFilter(sigma float64, longest int) *boxFilter {
	variance := sigma * sigma / boxPasses
	r := math.Floor((math.Sqrt(12*variance+1) - 1) / 2)
	part := (2*r + 1) * (variance - r*(r+1)/3) / (2 * ((r+1)*(r+1) - variance))
	total := 2*r + 1 + 2*part
	return &boxFilter{
		radius: int(r), inner: float32(1 / total), outer: float32(part / total),
		line: make([]premultiplied, longest+2*boxPasses*(int(r)+1)),
	}
}

// run blurs a line of n pixels, whose ends repeat. The result is valid until the next call.
func (f *boxFilter) run(n int, pixel func(i int) premultiplied) []premultiplied {
	if n == 1 {
		return append(f.line[:0], pixel(0))
	}
	margin := boxPasses * (f.radius + 1)
	line := f.line[:n+2*margin]
	for i := range n {
		line[margin+i] = pixel(i)
	}
	for i := range margin {
		line[i], line[margin+n+i] = line[margin], line[margin+n-1]
	}
	for range boxPasses {
		line = f.pass(line)
	}
	return line
}

// pass filters line in place, and returns it without the pixels at both ends that lack neighbours.
func (f *boxFilter) pass(line []premultiplied) []premultiplied {
	reach := 2*f.radius + 2
	var sum premultiplied
	for _, p := range line[1:reach] {
		sum = sum.plus(p)
	}
	for i, ahead := range line[reach:] {
		line[i] = sum.times(f.inner).plus(line[i].plus(ahead).times(f.outer))
		sum = sum.plus(ahead.minus(line[i+1]))
	}
	return line[:len(line)-reach]
}
