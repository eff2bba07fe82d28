package raster

import (
	"image"
	"image/color"
	"math"
)

// Flatten makes img opaque, as it looks on the background bg. A translucent background lies on white.
func Flatten(img *image.NRGBA, bg color.NRGBA) {
	under := [3]byte{blend(bg.R, 255, bg.A), blend(bg.G, 255, bg.A), blend(bg.B, 255, bg.A)}
	eachRow(img, func(row []byte) {
		for p := row; len(p) >= 4; p = p[4:] {
			if a := p[3]; a != 255 {
				p[0], p[1], p[2] = blend(p[0], under[0], a), blend(p[1], under[1], a), blend(p[2], under[2], a)
				p[3] = 255
			}
		}
	})
}

func blend(over, under, alpha byte) byte {
	return byte((uint32(over)*uint32(alpha) + uint32(under)*uint32(255-alpha) + 127) / 255)
}

// Brightness adds percent of the full range, from -100 to 100, to each colour of img.
func Brightness(img *image.NRGBA, percent int) {
	mapColors(img, func(v float64) float64 { return v + 255*float64(percent)/100 })
}

// Contrast changes each colour's distance from middle grey by percent: -100 gives grey, and 100 doubles it.
func Contrast(img *image.NRGBA, percent int) {
	mapColors(img, func(v float64) float64 { return (v-127.5)*(1+float64(percent)/100) + 127.5 })
}

// Saturation changes each colour's distance from its pixel's luma by percent: -100 gives grey, and 100 doubles it.
func Saturation(img *image.NRGBA, percent int) {
	factor := int32((100 + percent) << 16 / 100)
	eachRow(img, func(row []byte) {
		for p := row; len(p) >= 4; p = p[4:] {
			grey := luma(p)
			for i, v := range p[:3] {
				p[i] = clampByte(grey + ((int32(v)-grey)*factor+1<<15)>>16)
			}
		}
	})
}

// Grayscale replaces each colour of img by its luma.
func Grayscale(img *image.NRGBA) {
	Saturation(img, -100)
}

func mapColors(img *image.NRGBA, f func(float64) float64) {
	var table [256]byte
	for v := range table {
		table[v] = clampByte(int32(math.Round(f(float64(v)))))
	}
	eachRow(img, func(row []byte) {
		for p := row; len(p) >= 4; p = p[4:] {
			p[0], p[1], p[2] = table[p[0]], table[p[1]], table[p[2]]
		}
	})
}

func eachRow(img *image.NRGBA, f func(row []byte)) {
	pixels := planeOf(img)
	for y := range pixels.h {
		f(pixels.row(y))
	}
}
