package codec

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"io"

	"github.com/gen2brain/jpegn"
	strictjpeg "github.com/kovidgoyal/imaging/jpeg"

	"rookery/internal/derive/image/probe"
)

// decodeJPEG tries the decoder that can shrink, and then the one that reads more kinds of files.
//
// The first decoder hides damage: it stops, or repeats the last colour. decodeShrunk
// can notice that only in a file with one scan, so other files go to the second at once.
// So do files with four channels, whose colours the first decoder gets wrong.
func decodeJPEG(file []byte, layout *probe.Layout, shrink int) (image.Image, int, error) {
	if layout.Scans > probe.MaxScans {
		return nil, 0, fmt.Errorf("%w: JPEG with more than %d scans", probe.ErrUnsupported, probe.MaxScans)
	}
	if layout.Scans == 1 && !layout.Progressive && !layout.CMYK && !layout.RGB {
		if img := decodeShrunk(layout.BeforeScan, layout.Scan, shrink); img != nil {
			return img, shrink, nil
		}
	}
	img, err := strictjpeg.Decode(bytes.NewReader(file))
	if unsupported := strictjpeg.UnsupportedError(""); errors.As(err, &unsupported) {
		return nil, 0, fmt.Errorf("%w: %w", probe.ErrUnsupported, err)
	} else if err != nil {
		return nil, 0, err
	}
	switch img.(type) {
	case *image.YCbCr, *image.Gray, *image.CMYK:
		return img, 1, nil
	}
	return packed(img), 1, nil
}

// tripwire is 40 bits of ones, stuffed. No Huffman code consists of ones alone (ITU T.81, annex C),
// so a decoder that runs out of a scan's data and into these bytes stops.
const tripwire = "\xff\x00\xff\x00\xff\x00\xff\x00\xff\x00"

// decodeShrunk returns nil unless the first decoder wrote every block.
func decodeShrunk(head, scan []byte, shrink int) image.Image {
	defer func() { _ = recover() }() // The second decoder reports the error.
	file, restarts := withTripwires(head, scan)
	img, err := jpegn.Decode(file, &jpegn.Options{ScaleDenom: shrink})
	if err != nil || !complete(img, 8/shrink, restarts) {
		return nil
	}
	return img
}

// complete looks for blocks that are still zero in the plane that is written last.
// Pure cyan and a grey image's black look the same: the second decoder settles those.
func complete(img image.Image, block int, restarts bool) bool {
	var sample func(x, y int) uint8
	switch img := img.(type) {
	case *image.YCbCr:
		sample = func(x, y int) uint8 { return img.Cr[img.COffset(x, y)] }
	case *image.Gray:
		sample = func(x, y int) uint8 { return img.Pix[img.PixOffset(x, y)] }
	default:
		return false
	}
	last := img.Bounds().Max.Sub(image.Pt(1, 1))
	first := last
	if restarts { // The decoder resumes at each restart marker, so a gap may be anywhere.
		first = image.Point{}
	}
	for y := first.Y / block * block; y <= last.Y; y += block {
		for x := first.X / block * block; x <= last.X; x += block {
			right, bottom := min(x+block-1, last.X), min(y+block-1, last.Y)
			if sample(x, y)|sample(right, y)|sample(x, bottom)|sample(right, bottom) == 0 {
				return false
			}
		}
	}
	return true
}

// withTripwires returns the file with a tripwire at the end of each restart interval and of the scan.
func withTripwires(head, scan []byte) (file *bytes.Buffer, restarts bool) {
	file = bytes.NewBuffer(make([]byte, 0, len(head)+len(scan)+len(scan)/64+64))
	file.Write(head)
	for {
		i := bytes.IndexByte(scan, 0xff)
		if i < 0 {
			break
		}
		file.Write(scan[:i])
		if i+1 == len(scan) || scan[i+1] == 0xff { // a fill byte
			scan = scan[i+1:]
			continue
		}
		if scan[i+1] != 0 {
			file.WriteString(tripwire)
			restarts = true
		}
		file.Write(scan[i : i+2])
		scan = scan[i+2:]
	}
	file.Write(scan)
	file.WriteString(tripwire + "\xff\xd9")
	return file, restarts
}

func encodeJPEG(w io.Writer, img image.Image, quality int) error {
	switch img.(type) {
	case *image.YCbCr, *image.Gray:
	default:
		// The encoder reads RGBA much faster than NRGBA. It ignores alpha.
		img = (*image.RGBA)(packed(img))
	}
	return jpeg.Encode(w, img, &jpeg.Options{Quality: quality})
}
