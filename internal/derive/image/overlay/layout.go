package overlay

import (
	"image"
	"iter"
	"math"
	"slices"

	"rookery/internal/derive/image/mark"
)

// margin returns the margin of m for a mark of w by h pixels. If both do not fit the output, the margin gives way
// first, down to a twentieth of the shorter side.
func margin(m mark.Mark, w, h float64, output image.Point) int {
	if m.Position == mark.Tiled || m.Position == mark.DiagonalBand {
		return 0
	}
	free := math.Min(float64(output.X)-w, float64(output.Y)-h) / 2
	return min(m.Margin, max(int(math.Max(free, 0)), min(output.X, output.Y)/20))
}

// fit returns the factor, at most 1, that makes a mark of w by h pixels fit the output with its margin.
func fit(m mark.Mark, w, h float64, output image.Point) float64 {
	edges := 2 * margin(m, w, h, output)
	return min(1, float64(output.X-edges)/w, float64(output.Y-edges)/h)
}

// wholePixels rounds a size up, to at least one pixel.
func wholePixels(w, h float64) image.Point {
	const slack = 1e-6 // a size that fit has computed must not gain a pixel
	return image.Pt(max(int(math.Ceil(w-slack)), 1), max(int(math.Ceil(h-slack)), 1))
}

// places yields the top left corner of each copy of a stamp. Copies never overlap, and one is always whole.
func places(m mark.Mark, stamp, output image.Point) iter.Seq[image.Point] {
	step := stamp.Add(image.Pt(m.TileSpacing, m.TileSpacing))
	switch m.Position {
	case mark.Tiled:
		return grid(step, output)
	case mark.DiagonalBand:
		return diagonal(stamp, step, output)
	}
	edge, cell := margin(m, float64(stamp.X), float64(stamp.Y), output), slices.Index(mark.Positions(), m.Position)
	free := output.Sub(stamp).Sub(image.Pt(2*edge, 2*edge))
	return slices.Values([]image.Point{{edge + free.X*(cell%3)/2, edge + free.Y*(cell/3)/2}})
}

func grid(step, output image.Point) iter.Seq[image.Point] {
	return func(yield func(image.Point) bool) {
		for y := 0; y < output.Y; y += step.Y {
			for x := 0; x < output.X; x += step.X {
				if !yield(image.Pt(x, y)) {
					return
				}
			}
		}
	}
}

// diagonal yields a copy at the centre, and others towards both corners. Neighbours are a step apart in one direction.
func diagonal(stamp, step, output image.Point) iter.Seq[image.Point] {
	share := min(float64(step.X)/float64(output.X), float64(step.Y)/float64(output.Y))
	centre, n := output.Sub(stamp).Div(2), int(0.5/share)+1
	return func(yield func(image.Point) bool) {
		for i := -n; i <= n; i++ {
			x, y := float64(i*output.X)*share, float64(i*output.Y)*share
			if !yield(centre.Add(image.Pt(int(math.Round(x)), int(math.Round(y))))) {
				return
			}
		}
	}
}
