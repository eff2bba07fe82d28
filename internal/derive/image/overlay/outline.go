package overlay

import (
	"image"
	"image/color"
	"math"
	"slices"

	"golang.org/x/image/font/sfnt"
	"golang.org/x/image/math/fixed"
	"golang.org/x/image/vector"
)

// The size of a character's cell in Go Mono, in ems.
const (
	cellWidth  = 0.6
	cellHeight = 1.2
)

type point struct{ x, y float64 }

// curve is a quadratic Bézier curve from the end of the curve before it, or the start of a new contour.
type curve struct {
	control, end point
	starts       bool
}

// outline is the shape of a text, in ems. It is rotated and scaled before it is filled, so its edges stay sharp.
type outline []curve

// appendText adds lines, one below the other, to shape.
func appendText(shape outline, font *sfnt.Font, lines [][]rune) (outline, error) {
	const em = 256 << 6 // outlines come in 64ths of a pixel, at this size
	var buffer sfnt.Buffer
	for row, line := range lines {
		for column, r := range line {
			glyph, err := font.GlyphIndex(&buffer, r)
			if err != nil {
				return nil, err
			}
			segments, err := font.LoadGlyph(&buffer, glyph, em, nil)
			if err != nil {
				return nil, err
			}
			at := func(p fixed.Point26_6) point {
				return point{float64(column)*cellWidth + float64(p.X)/em, float64(row)*cellHeight + float64(p.Y)/em}
			}
			if cap(shape)-len(shape) < len(segments) {
				shape = slices.Grow(shape, 2*len(shape)) // append would copy a long text far more often
			}
			for _, s := range segments { // TrueType has no cubic curves
				c := curve{at(s.Args[0]), at(s.Args[0]), s.Op == sfnt.SegmentOpMoveTo}
				if s.Op == sfnt.SegmentOpQuadTo {
					c.end = at(s.Args[1])
				}
				shape = append(shape, c)
			}
		}
	}
	return shape, nil
}

// rotate turns o clockwise.
func (o outline) rotate(radians float64) {
	sin, cos := math.Sincos(radians)
	turn := func(p point) point { return point{p.x*cos - p.y*sin, p.x*sin + p.y*cos} }
	for i, c := range o {
		o[i] = curve{turn(c.control), turn(c.end), c.starts}
	}
}

// bounds returns the top left corner and the size of a box around o.
func (o outline) bounds() (corner, extent point) {
	low, high := point{math.Inf(1), math.Inf(1)}, point{math.Inf(-1), math.Inf(-1)}
	for _, c := range o {
		low = point{min(low.x, c.control.x, c.end.x), min(low.y, c.control.y, c.end.y)}
		high = point{max(high.x, c.control.x, c.end.x), max(high.y, c.control.y, c.end.y)}
	}
	return low, point{high.x - low.x, high.y - low.y}
}

// fill draws o with size pixels to the em.
func (o outline) fill(size float64, ink color.NRGBA) *image.NRGBA {
	corner, extent := o.bounds()
	rect := image.Rectangle{Max: wholePixels(extent.x*size, extent.y*size)}
	at := func(p point) (x, y float32) {
		return float32((p.x - corner.x) * size), float32((p.y - corner.y) * size)
	}
	rasterizer := vector.NewRasterizer(rect.Dx(), rect.Dy())
	for _, c := range o {
		x, y := at(c.end)
		if c.starts {
			rasterizer.MoveTo(x, y)
			continue
		}
		controlX, controlY := at(c.control)
		rasterizer.QuadTo(controlX, controlY, x, y)
	}
	mask := image.NewAlpha(rect)
	rasterizer.Draw(mask, rect, image.Opaque, image.Point{})

	// Strokes that are thinner than a pixel would fade, so the darkest pixel gets the full colour.
	stamp, peak := image.NewNRGBA(rect), int(slices.Max(mask.Pix))
	for i, covered := range mask.Pix {
		alpha := 255
		if peak > 0 {
			alpha = int(covered) * 255 / peak
		}
		*(*[4]byte)(stamp.Pix[4*i:]) = [4]byte{ink.R, ink.G, ink.B, byte(alpha)}
	}
	return stamp
}
