package raster

import "image"

// plane is a grid of pixels with one byte for each channel.
type plane struct {
	pix      []byte
	stride   int
	w, h     int
	channels int
}

func newPlane(w, h, channels int) plane {
	return plane{make([]byte, w*h*channels), w * channels, w, h, channels}
}

func (p plane) row(y int) []byte {
	return p.pix[y*p.stride:][:p.w*p.channels]
}

// planeOf returns the pixels of a Gray, CMYK or NRGBA image, without copying them.
func planeOf(img image.Image) plane {
	size := img.Bounds().Size()
	switch img := img.(type) {
	case *image.Gray:
		return plane{img.Pix, img.Stride, size.X, size.Y, 1}
	case *image.CMYK:
		return plane{img.Pix, img.Stride, size.X, size.Y, 4}
	}
	rgba := img.(*image.NRGBA)
	return plane{rgba.Pix, rgba.Stride, size.X, size.Y, 4}
}

// planesOf returns Y, Cb and Cr, without copying them.
func planesOf(img *image.YCbCr) [3]plane {
	r, step := img.Rect, subsampling(img)
	w, h := (r.Max.X+step.X-1)/step.X-r.Min.X/step.X, (r.Max.Y+step.Y-1)/step.Y-r.Min.Y/step.Y
	return [3]plane{
		{img.Y, img.YStride, r.Dx(), r.Dy(), 1},
		{img.Cb, img.CStride, w, h, 1},
		{img.Cr, img.CStride, w, h, 1},
	}
}

// subsampling returns the size of the block of pixels that share a chroma sample.
func subsampling(img *image.YCbCr) image.Point {
	switch img.SubsampleRatio {
	case image.YCbCrSubsampleRatio422:
		return image.Pt(2, 1)
	case image.YCbCrSubsampleRatio420:
		return image.Pt(2, 2)
	case image.YCbCrSubsampleRatio440:
		return image.Pt(1, 2)
	case image.YCbCrSubsampleRatio411:
		return image.Pt(4, 1)
	case image.YCbCrSubsampleRatio410:
		return image.Pt(4, 2)
	}
	return image.Pt(1, 1)
}
