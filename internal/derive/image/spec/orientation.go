package spec

import "image"

// turn returns the EXIF orientation whose correction is the Spec's rotation and flip.
func (s Spec) turn() int {
	if s.Mirror {
		return [...]int{2, 5, 4, 7}[s.Rotate/90]
	}
	return [...]int{1, 6, 3, 8}[s.Rotate/90]
}

// Turned returns a size after, or before, an EXIF orientation is undone.
func Turned(size image.Point, orientation int) image.Point {
	if orientation >= 5 {
		return image.Pt(size.Y, size.X)
	}
	return size
}

// Stored maps a rectangle of the upright source to the source as it is stored. With it an engine can resize first,
// and turn the smaller result.
func (l Layout) Stored(r image.Rectangle) image.Rectangle {
	switch l.Orientation {
	case 2, 3, 6, 7:
		r.Min.X, r.Max.X = l.Upright.X-r.Max.X, l.Upright.X-r.Min.X
	}
	switch l.Orientation {
	case 3, 4, 7, 8:
		r.Min.Y, r.Max.Y = l.Upright.Y-r.Max.Y, l.Upright.Y-r.Min.Y
	}
	return image.Rectangle{Min: Turned(r.Min, l.Orientation), Max: Turned(r.Max, l.Orientation)}
}
