package imagesets

import (
	"encoding/json"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"net/http"
	"path"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
)

func TestEXIFOrientations(t *testing.T) {
	s := openSet(t, "exif-orientation-examples")
	s.each(t, 18, func(t *testing.T, name string) {
		// Each file has its own number drawn in.
		kind, _, _ := strings.Cut(name, "_")
		got := mirror(decode(t, jpeg.Decode, s.get(t, s.read(t, name), "", http.StatusOK)))
		wantPSNR(t, got, decode(t, jpeg.Decode, s.read(t, kind+"_1.jpg")), 22)
	}, "Landscape_?.jpg", "Portrait_?.jpg")
}

func TestPngSuite(t *testing.T) {
	s := openSet(t, "pngsuite")
	s.each(t, 161, func(t *testing.T, name string) {
		file, base := s.read(t, name), strings.TrimSuffix(path.Base(name), ".png")
		var samples []int
		testkit.Must(t, json.Unmarshal(s.read(t, "json/"+base+".json"), &samples))
		got := s.pixels(t, file)
		if len(samples) != len(got.Pix) {
			t.Fatalf("%d samples, want %d", len(got.Pix), len(samples))
		}
		scale, tolerance := 1, 0
		if strings.HasSuffix(base, "16") {
			scale, tolerance = 257, 1
		}
		level := func(i int) uint8 { return uint8((samples[i] + scale/2) / scale) }
		for i := 0; i < len(samples); i += 4 {
			x, y := i/4%got.Rect.Dx(), i/4/got.Rect.Dx()
			if want := (color.NRGBA{level(i), level(i + 1), level(i + 2), level(i + 3)}); !imagetest.Near(got.At(x, y), want, tolerance) {
				t.Fatalf("pixel %d,%d is %v, want %v", x, y, got.At(x, y), want)
			}
		}
	}, "png/[^x]*.png")
}

func TestJPEGSuite(t *testing.T) {
	s := openSet(t, "jpegsuite")
	s.each(t, 119, func(t *testing.T, name string) {
		file, base := s.read(t, name), path.Base(name)
		if base == "32x32x8_dnl.jpg" {
			// Exception: the height follows the scan, so no limit could apply before decoding. libjpeg refuses it too.
			s.get(t, file, "", http.StatusUnsupportedMediaType)
			return
		}
		var size struct{ Width, Height int }
		testkit.Must(t, json.Unmarshal(s.read(t, strings.TrimSuffix(name, "jpg")+"json"), &size))
		got := s.pixels(t, file)
		if got.Rect.Size() != image.Pt(size.Width, size.Height) {
			t.Fatalf("%v, want %v", got.Rect.Size(), size)
		}
		// The set has no pixels to compare with, but its variants show the same pictures as its baseline files.
		reference, least := base, 45.0
		switch {
		case strings.Contains(base, "2x2_"):
			// The reference has all its colours, and this file a quarter or half of them.
			reference, least = "32x32x8_ycbcr.jpg", 17
		case regexp.MustCompile("spectral|successive|restarts|comment").MatchString(base):
			reference = "32x32x8_grayscale.jpg"
		}
		wantPSNR(t, got, decode(t, jpeg.Decode, s.read(t, "jpeg/baseline/"+reference)), least)
	}, "jpeg/baseline/*x8_*.jpg", "jpeg/extended_huffman/*x8_*.jpg", "jpeg/progressive_huffman/*x8_*.jpg")
}

func TestAVIFSamples(t *testing.T) {
	s := openSet(t, "avif-sample-images")
	s.each(t, 72, func(t *testing.T, name string) {
		original := "kimono"
		if strings.HasPrefix(name, "fox") {
			original = "fox"
		}
		original += strings.Join(regexp.MustCompile(`\.(odd-width|odd-height|crop)`).FindAllString(name, -1), "")
		want := decode(t, png.Decode, s.read(t, original+".png"))
		if strings.Contains(name, "monochrome") {
			want = imagetest.Convert(image.NewGray(want.Bounds()), want)
		}
		least := 30.0
		if s.engine == "vips" && name == "kimono.crop.avif" {
			// Exception: libheif places an aperture at half a pixel differently.
			least = 27
		}
		// A PNG of this size would take longer to write than the AVIF takes to read.
		wantPSNR(t, mirror(decode(t, jpeg.Decode, s.get(t, s.read(t, name), "&fmt=jpeg&q=100", http.StatusOK))), want, least)
	}, "fox*.avif", "kimono*.avif")
}

// The set has only profiles. The expected colours are those of Little CMS.
func TestCompactProfiles(t *testing.T) {
	expected := map[string]color.NRGBA{
		"Adobe": {199, 121, 77, 255}, "Apple": {196, 140, 100, 255}, "CGATS001": {199, 136, 74, 255},
		"ColorMatch": {200, 140, 101, 255}, "DCI-P3": {178, 101, 53, 255}, "DisplayP3": {190, 117, 72, 255},
		"ProPhoto": {239, 122, 89, 255}, "Rec2020": {216, 124, 87, 255}, "Rec2020-g24": {206, 101, 60, 255},
		"Rec601NTSC": {185, 133, 94, 255}, "Rec601PAL": {190, 132, 95, 255}, "Rec709": {188, 132, 95, 255},
		"WideGamut": {216, 106, 72, 255}, "sGrey": {120, 120, 120, 255}, "sRGB": {180, 120, 80, 255},
		"scRGB": {219, 182, 152, 255},
	}
	s := openSet(t, "Compact-ICC-Profiles")
	s.each(t, 44, func(t *testing.T, name string) {
		space := regexp.MustCompile(`^profiles/|(Compat)?-v[24].*`).ReplaceAllString(name, "")
		rect := image.Rect(0, 0, 8, 8)
		file := imagetest.PNG(imagetest.Solid(8, 8, color.NRGBA{180, 120, 80, 255}))
		tolerance := 2
		switch space {
		case "sGrey":
			file = imagetest.PNG(imagetest.Convert(image.NewGray(rect), image.NewUniform(color.Gray{120})))
		case "CGATS001":
			// Exception: the profile has a very coarse table, in which Little CMS interpolates mixed inks differently.
			tolerance = 5
			inks := imagetest.Convert(image.NewCMYK(rect), image.NewUniform(color.CMYK{40, 120, 200, 20}))
			file = imagetest.JPEG(inks, imagetest.JPEGOptions{Quality: 100})
		}
		if got := s.pixels(t, imagetest.WithProfile(file, s.read(t, name))).At(4, 4); !imagetest.Near(got, expected[space], tolerance) {
			t.Errorf("%v, want %v", got, expected[space])
		}
	}, "profiles/*.icc")
}
