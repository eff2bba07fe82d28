package raster

import (
	"image/color"
	"math"
	"testing"
)

// A red edge runs down the image and a green one across it.
func TestBlurAndSharpenFollowAGaussian(t *testing.T) {
	const side, low, high = 120, 80, 170
	step := func(i int) float64 { return low + (high-low)*float64(min(max(i, 0), side-1)/(side/2)) }
	edges := func(x, y int) color.NRGBA { return color.NRGBA{byte(step(x)), byte(step(y)), 255, 255} }
	for _, sigma := range []float64{0.6, 1, 2.5, 10, 100} {
		blurred, sharp := paint(side, side, edges), paint(side, side, edges)
		Blur(blurred, sigma)
		Sharpen(sharp, sigma)
		for i := range side {
			var sum, total float64
			for d := -500; d <= 500; d++ {
				w := math.Exp(-float64(d*d) / (2 * sigma * sigma))
				sum, total = sum+w*step(i+d), total+w
			}
			soft, hard := byte(math.Round(sum/total)), byte(math.Round(2*step(i)-sum/total))
			if got := blurred.At(i, i); !near(got, color.NRGBA{soft, soft, 255, 255}, 2) {
				t.Errorf("blur %v: pixel %d is %v, want %d", sigma, i, got, soft)
			}
			if got := sharp.At(i, i); !near(got, color.NRGBA{hard, hard, 255, 255}, 2) {
				t.Errorf("sharpen %v: pixel %d is %v, want %d", sigma, i, got, hard)
			}
		}
	}
}

func TestBlurKeepsAFlatColor(t *testing.T) {
	for _, c := range []color.NRGBA{{255, 0, 77, 255}, {255, 0, 77, 1}, {}} {
		for _, size := range [][2]int{{1, 1}, {1, 9}, {3000, 2}} {
			img := paint(size[0], size[1], func(int, int) color.NRGBA { return c })
			Blur(img, 100)
			if got := img.NRGBAAt(size[0]-1, size[1]-1); got != c {
				t.Errorf("%v: %v became %v", size, c, got)
			}
		}
	}
}
