package icc

import (
	"errors"
	"math"
	"sync"

	"github.com/kovidgoyal/imaging/prism/meta/icc"
)

// A word has the linear red, green and blue of sRGB in three lanes. One is 1<<unitBits, and sums may be within ±16.
const (
	laneBits   = 21
	unitBits   = 16
	encodeBits = 14
)

// matrixTable converts RGB with a profile of three curves and a matrix. Light adds up, so each channel's value is
// looked up as a word of linear sRGB, and a pixel is the sum of three words.
type matrixTable [3][256]uint64

// newMatrixConversion returns no tables if the profile is sRGB within a byte's precision.
func newMatrixConversion(profile *icc.Profile) (conversion, error) {
	pipeline, err := profile.CreateTransformerToPCS(icc.PerceptualRenderingIntent, 3, true)
	if err != nil {
		return conversion{}, err
	}
	var table matrixTable
	same, black := true, linearSRGB(pipeline.Transform(0, 0, 0))
	for channel := range table {
		for v := range 256 {
			var in [3]float64
			in[channel] = float64(v) / 255
			for lane, light := range linearSRGB(pipeline.Transform(in[0], in[1], in[2])) {
				light -= black[lane] * 2 / 3 // a pixel has three words, and its black only once
				if !(math.Abs(light) < 5) {
					return conversion{}, errors.New("the profile's colours are out of range")
				}
				table[channel][v] += uint64(int64(math.Round(light*(1<<unitBits)))) << (lane * laneBits)
				same = same && isNear(light, in[lane])
			}
		}
	}
	if same {
		return conversion{}, nil
	}
	return conversion{rgb: &table}, nil
}

// isNear reports whether linear light is an sRGB value, but for the differences among sRGB's many profiles.
func isNear(light, value float64) bool {
	if value == 0 {
		return math.Abs(light) < 0.002
	}
	return math.Abs(encode(light)-value) < 1.0/255
}

// linearSRGB converts from XYZ with the white of D50.
func linearSRGB(x, y, z float64) [3]float64 {
	return [3]float64{
		3.134187*x - 1.617209*y - 0.490694*z,
		-0.978749*x + 1.916130*y + 0.033433*z,
		0.071964*x - 0.228994*y + 1.405754*z,
	}
}

// encode is the curve of sRGB (IEC 61966-2-1).
func encode(light float64) float64 {
	if light <= 0.0031308 {
		return 12.92 * light
	}
	return 1.055*math.Pow(light, 1/2.4) - 0.055
}

var encodeTable = sync.OnceValue(func() *[1<<encodeBits + 1]byte {
	var table [1<<encodeBits + 1]byte
	for i := range table {
		table[i] = toByte(encode(float64(i) / (1 << encodeBits)))
	}
	return &table
})

func toByte(v float64) byte {
	return byte(min(max(int(v*255+0.5), 0), 255))
}

func (t *matrixTable) convert(pixels []byte) {
	const (
		drop = unitBits - encodeBits
		zero = 1 << (laneBits - 1) // keeps negative light from borrowing from the next lane
		bias = (zero + 1<<(drop-1)) * (1 + 1<<laneBits + 1<<(2*laneBits))
	)
	encoded := encodeTable()
	lane := func(word uint64) byte {
		return encoded[min(max(int(word&(1<<laneBits-1))-zero, 0)>>drop, 1<<encodeBits)]
	}
	for p := pixels; len(p) >= 4; p = p[4:] {
		sum := bias + t[0][p[0]] + t[1][p[1]] + t[2][p[2]]
		p[0], p[1], p[2] = lane(sum), lane(sum>>laneBits), lane(sum>>(2*laneBits))
	}
}
