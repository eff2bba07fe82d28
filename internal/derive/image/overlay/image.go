package overlay

import (
	"errors"
	"image"
	"image/color"
	"math"

	"golang.org/x/image/draw"
	"golang.org/x/image/math/f64"

	"rookery/internal/derive/image/mark"
	"rookery/internal/derive/image/raster"
)

// imageStamp returns a copy of img with the size and the rotation that it has on the output.
func imageStamp(m mark.Mark, img image.Image, output image.Point) (*image.NRGBA, error) {
	if img == nil || img.Bounds().Empty() {
		return nil, errors.New("the image has no pixels")
	}
	w, h := wantedSize(m, img.Bounds().Size(), output)
	sin, cos := math.Sincos(m.Rotation * math.Pi / 180)
	turned := func(w, h float64) (float64, float64) {
		return w*math.Abs(cos) + h*math.Abs(sin), w*math.Abs(sin) + h*math.Abs(cos)
	}
	boxW, boxH := turned(w, h)
	factor := fit(m, boxW, boxH, output)
	size := wholePixels(math.Round(w*factor), math.Round(h*factor))
	stamp := raster.ToNRGBA(raster.Resize(img, raster.Whole(img), size.X, size.Y))
	if m.Rotation == 0 || min(size.X, size.Y) == 1 { // turning a line of pixels would only fade it
		return stamp, nil
	}
	box := wholePixels(turned(float64(size.X), float64(size.Y)))
	return rotate(stamp, sin, cos, image.Pt(min(box.X, output.X), min(box.Y, output.Y))), nil
}

func wantedSize(m mark.Mark, own, output image.Point) (w, h float64) {
	ratio := float64(own.X) / float64(own.Y)
	w, h = float64(m.Width), float64(m.Height)
	switch {
	case m.Scale > 0:
		w = m.Scale * float64(output.X)
		return w, w / ratio
	case w == 0 && h == 0:
		return float64(own.X), float64(own.Y)
	case w == 0:
		return h * ratio, h
	case h == 0:
		return w, w / ratio
	}
	return w, h
}

// rotate turns img about its centre, which becomes the centre of a new image of the given size.
func rotate(img *image.NRGBA, sin, cos float64, size image.Point) *image.NRGBA {
	// A transparent border makes the edges smooth.
	src := raster.Pad(img, img.Rect.Dx()+2, img.Rect.Dy()+2, image.Pt(1, 1), color.NRGBA{})
	x, y := float64(src.Rect.Dx())/2, float64(src.Rect.Dy())/2
	dst := image.NewRGBA(image.Rectangle{Max: size})
	draw.ApproxBiLinear.Transform(dst, f64.Aff3{
		cos, -sin, float64(size.X)/2 - x*cos + y*sin,
		sin, cos, float64(size.Y)/2 - x*sin - y*cos,
	}, src, src.Rect, draw.Src, nil)
	return raster.ToNRGBA(dst)
}
