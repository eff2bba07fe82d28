package icc

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"rookery/internal/derive/image/raster"
)

var (
	srgbColors  = [9]float64{0.43607, 0.22249, 0.01392, 0.38515, 0.71687, 0.09708, 0.14307, 0.06061, 0.71410}
	adobeColors = [9]float64{0.60974, 0.31111, 0.01947, 0.20528, 0.62567, 0.06087, 0.14919, 0.06322, 0.74457}
)

func decode(v float64) float64 {
	if v <= 0.04045 {
		return v / 12.92
	}
	return math.Pow((v+0.055)/1.055, 2.4)
}

func gamma(g float64) func(float64) float64 { return func(v float64) float64 { return math.Pow(v, g) } }

func curve(f func(float64) float64) []byte {
	data := []byte("curv\x00\x00\x00\x00\x00\x00\x01\x00")
	for v := range 256 {
		data = binary.BigEndian.AppendUint16(data, uint16(math.Round(65535*f(float64(v)/255))))
	}
	return data
}

func grayProfile(f func(float64) float64) []byte {
	return writeProfile("mntrGRAYXYZ ", tag{"kTRC", curve(f)})
}

// tableProfile has a table with two nodes a side. light gives the linear sRGB of each corner.
func tableProfile(space string, channels int, light func(in []float64) [3]float64) []byte {
	table := appendFixed(append([]byte("mft2\x00\x00\x00\x00"), byte(channels), 3, 2, 0), 1, 0, 0, 0, 1, 0, 0, 0, 1)
	straight := []byte{0, 0, 255, 255}
	table = slices.Concat(table, []byte{0, 2, 0, 2}, bytes.Repeat(straight, channels))
	for corner := range 1 << channels {
		in := make([]float64, channels)
		for c := range in {
			in[c] = float64(corner >> (channels - 1 - c) & 1)
		}
		for i, rgb := 0, light(in); i < 3; i++ {
			xyz := rgb[0]*srgbColors[i] + rgb[1]*srgbColors[3+i] + rgb[2]*srgbColors[6+i]
			table = binary.BigEndian.AppendUint16(table, uint16(math.Round(xyz*32768)))
		}
	}
	profile := writeProfile("scnr"+space+"XYZ ", tag{"A2B0", append(table, bytes.Repeat(straight, 3)...)})
	profile[8] = 2 // version 4 would raise the black point
	return profile
}

func swapped(in []float64) [3]float64 { return [3]float64{in[1], in[2], in[0]} }

func inks(in []float64) [3]float64 {
	return [3]float64{(1 - in[0]) * (1 - in[3]), (1 - in[1]) * (1 - in[3]), (1 - in[2]) * (1 - in[3])}
}

func randomPixels(low, high int) *image.NRGBA {
	img, random := image.NewNRGBA(image.Rect(0, 0, 50, 50)), rand.New(rand.NewPCG(1, 1))
	for i := range img.Pix {
		img.Pix[i] = byte(low + random.IntN(high-low+1))
	}
	return img
}

// The matrices lead from linear RGB to linear sRGB, and follow from the primaries of each standard.
func TestRGBProfiles(t *testing.T) {
	through := func(f func(float64) float64, m ...float64) func([]float64) [3]float64 {
		return func(in []float64) (out [3]float64) {
			for i, v := range m {
				out[i/3] += v * f(in[i%3])
			}
			return out
		}
	}
	adobe := matrixProfile(adobeColors, curve(gamma(2.2)))
	for name, c := range map[string]struct {
		profile []byte
		light   func([]float64) [3]float64
		low     int
	}{
		"Display P3": {FromCICP(12, 13), through(decode, 1.22494, -0.22494, 0, -0.04206, 1.04206, 0, -0.01964, -0.07864, 1.09827), 0},
		"BT.2020":    {FromCICP(9, 1), through(decode, 1.6605, -0.5876, -0.0728, -0.1246, 1.1329, -0.0083, -0.0182, -0.1006, 1.1187), 0},
		"linear":     {FromCICP(1, 8), through(gamma(1), 1, 0, 0, 0, 1, 0, 0, 0, 1), 0},
		"gamma 2.2":  {FromCICP(1, 4), through(gamma(2.2), 1, 0, 0, 0, 1, 0, 0, 0, 1), 0},
		"Adobe RGB":  {adobe, through(gamma(2.2), 1.39836, -0.39836, 0, 0, 1, 0, 0, -0.04293, 1.04293), 0},
		"table":      {tableProfile("RGB ", 3, swapped), swapped, 16},
	} {
		src := randomPixels(c.low, 255)
		got := ToSRGB(randomPixels(c.low, 255), c.profile).(*image.NRGBA)
		compare(t, name, src.Pix, got.Pix, c.light)
		for i := 3; i < len(got.Pix); i += 4 {
			if got.Pix[i] != src.Pix[i] {
				t.Fatalf("%s: alpha has changed", name)
			}
		}
	}
}

func compare(t *testing.T, name string, src, got []byte, light func([]float64) [3]float64) {
	t.Helper()
	for i := 0; i < len(src); i += 4 {
		for c, want := range light([]float64{float64(src[i]) / 255, float64(src[i+1]) / 255, float64(src[i+2]) / 255, float64(src[i+3]) / 255}) {
			if want = 255 * encode(min(max(want, 0), 1)); math.Abs(float64(got[i+c])-want) > 1.5 {
				t.Fatalf("%s: %v became %v, want %.1f in channel %d", name, src[i:i+4], got[i:i+4], want, c)
			}
		}
	}
}

func TestCMYK(t *testing.T) {
	additive := func(in []float64) [3]float64 {
		return [3]float64{1 - 0.6*in[0] - 0.4*in[3], 1 - 0.6*in[1] - 0.4*in[3], 1 - 0.6*in[2] - 0.4*in[3]}
	}
	got := ToSRGB((*image.CMYK)(randomPixels(0, 220)), tableProfile("CMYK", 4, additive)).(*image.NRGBA)
	compare(t, "with a profile", randomPixels(0, 220).Pix, got.Pix, additive)
	if !got.Opaque() {
		t.Error("black ink became alpha")
	}
	for _, profile := range [][]byte{nil, FromCICP(12, 13)} {
		got := ToSRGB((*image.CMYK)(randomPixels(0, 255)), profile).(*image.NRGBA)
		compare(t, "without", randomPixels(0, 255).Pix, got.Pix, func(in []float64) [3]float64 {
			plain := inks(in)
			return [3]float64{decode(plain[0]), decode(plain[1]), decode(plain[2])}
		})
	}
}

func TestGray(t *testing.T) {
	for v := range 256 {
		gray := &image.Gray{Pix: []byte{byte(v)}, Stride: 1, Rect: image.Rect(0, 0, 1, 1)}
		translucent := raster.Pad(&image.NRGBA{}, 1, 1, image.Point{}, color.NRGBA{byte(v), byte(v), byte(v), 9})
		got := ToSRGB(gray, grayProfile(gamma(1.8))).(*image.Gray).Pix[0]
		if want := 255 * encode(math.Pow(float64(v)/255, 1.8)); math.Abs(float64(got)-want) > 0.6 {
			t.Errorf("%d became %d, want %.1f", v, got, want)
		}
		if rgba := ToSRGB(translucent, grayProfile(gamma(1.8))).(*image.NRGBA).Pix; !bytes.Equal(rgba, []byte{got, got, got, 9}) {
			t.Errorf("%d with alpha became %v", v, rgba)
		}
	}
}

func TestSRGBIsSkipped(t *testing.T) {
	photo := image.NewYCbCr(image.Rect(0, 0, 2, 2), image.YCbCrSubsampleRatio420)
	for i, profile := range [][]byte{nil, FromCICP(1, 13), FromCICP(2, 2), matrixProfile(srgbColors, curve(decode)), grayProfile(decode)} {
		if !IsSRGB(profile) || ToSRGB(photo, profile) != image.Image(photo) {
			t.Errorf("profile %d is not skipped", i)
		}
	}
	if IsSRGB(FromCICP(12, 13)) || IsSRGB(grayProfile(gamma(1.8))) {
		t.Error("another profile counts as sRGB")
	}
}

func TestUnusableProfilesAreIgnoredInLittleMemory(t *testing.T) {
	p3 := FromCICP(12, 13)
	claim := func(profile []byte, at int) []byte {
		return slices.Concat(profile[:at], []byte{0x02, 0, 0, 0}, profile[at+4:])
	}
	sampled := matrixProfile(adobeColors, curve(decode))
	nested := slices.Concat([]byte("mAB \x00\x00\x00\x00\x03\x03\x00\x00\x00\x00\x00\x20"), make([]byte, 16),
		curve(decode), claim(curve(decode), 8))
	dense := binary.BigEndian.AppendUint32([]byte("curv\x00\x00\x00\x00"), maxCurvePoints+2)
	for point := range uint16(maxCurvePoints + 2) {
		dense = binary.BigEndian.AppendUint16(dense, 15*point)
	}
	for name, profile := range map[string][]byte{
		"a dense curve":       matrixProfile(adobeColors, dense),
		"grey":                grayProfile(gamma(1.8)),
		"cut":                 p3[:len(p3)-9],
		"text":                bytes.Repeat([]byte("profile "), 50),
		"a curve as a colour": bytes.Replace(p3, []byte("XYZ \x00\x00\x00\x00"), []byte("curv\x00\x00\x00\x00"), 1),
		"a text as a colour":  bytes.Replace(p3, []byte("XYZ \x00\x00\x00\x00"), []byte("sf32\x00\x00\x00\x00"), 1),
		"huge colours":        matrixProfile([9]float64{9000, 0, 0, 0, 1, 0, 0, 0, 1}, curve(decode)),
		"many tags":           claim(p3, headerBytes),
		"a long tag":          claim(p3, headerBytes+12),
		"a long curve":        claim(sampled, bytes.Index(sampled, []byte("curv"))+8),
		"a long inner curve":  writeProfile("scnrRGB XYZ ", tag{"A2B0", nested}),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := ToSRGB(randomPixels(0, 255), profile).(*image.NRGBA)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > 1<<20 || !bytes.Equal(got.Pix, randomPixels(0, 255).Pix) {
			t.Errorf("%s: the pixels have changed, or %d bytes are too many", name, used)
		}
	}
}

func TestRecentProfilesAreRemembered(t *testing.T) {
	first := conversionFor(FromCICP(12, 13)).rgb
	if conversionFor(FromCICP(12, 13)).rgb != first {
		t.Error("the tables were made again")
	}
	for i := range remembered {
		conversionFor(grayProfile(gamma(1 + float64(i)/10)))
	}
	if conversionFor(FromCICP(12, 13)).rgb == first {
		t.Error("the oldest tables are still kept")
	}
}

func FuzzToSRGB(f *testing.F) {
	f.Add(FromCICP(12, 13))
	f.Add(grayProfile(gamma(1.8)))
	f.Add(tableProfile("RGB ", 3, swapped))
	f.Add(tableProfile("CMYK", 4, inks))
	f.Fuzz(func(t *testing.T, profile []byte) {
		for _, img := range []image.Image{randomPixels(0, 255), (*image.CMYK)(randomPixels(0, 255)), raster.ToGray(randomPixels(0, 255))} {
			if got := ToSRGB(img, profile); got.Bounds() != img.Bounds() || got.ColorModel() == color.CMYKModel {
				t.Errorf("%T became %T of %v", img, got, got.Bounds())
			}
		}
	})
}
