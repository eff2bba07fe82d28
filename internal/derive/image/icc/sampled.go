package icc

import (
	"image"

	"github.com/kovidgoyal/imaging/prism/meta/icc"
)

// grayTable has the sRGB value of each grey.
type grayTable [256]byte

// newGrayTable returns nil if the profile has the curve of sRGB.
func newGrayTable(pipeline *icc.Pipeline) *grayTable {
	var table grayTable
	same := true
	for v := range table {
		in, out := [4]float64{float64(v) / 255}, [4]float64{}
		pipeline.TransformGeneral(out[:], in[:])
		table[v] = toByte(out[1])
		same = same && int(table[v]) >= v-1 && int(table[v]) <= v+1
	}
	if same {
		return nil
	}
	return &table
}

func (t *grayTable) convertGray(img *image.Gray) {
	for y := range img.Rect.Dy() {
		row := img.Pix[y*img.Stride:][:img.Rect.Dx()]
		for x, v := range row {
			row[x] = t[v]
		}
	}
}

func (t *grayTable) convert(pixels []byte) {
	for p := pixels; len(p) >= 4; p = p[4:] {
		p[0], p[1], p[2] = t[p[0]], t[p[1]], t[p[2]]
	}
}

func isGray(pixels []byte) bool {
	for p := pixels; len(p) >= 4; p = p[4:] {
		if p[0] != p[1] || p[0] != p[2] {
			return false
		}
	}
	return true
}

// grid has the sRGB colour of evenly spaced RGB or CMYK values, and interpolates between them.
type grid struct {
	channels int
	// nodes have red, green and blue in three lanes, in sixteenths of a byte's step.
	nodes []uint64
	// steps has for each channel's value: the offset of the node below it (high 32 bits), the way to the next node
	// in 256ths (from bit 20), and the distance to that node in the list.
	steps [4][256]uint64
}

const strideBits = 20

func newGrid(pipeline *icc.Pipeline, channels, side int) *grid {
	g, stride := &grid{channels: channels}, 1
	for channel := range channels {
		for v := range 256 {
			position := (v*(side-1)*256 + 127) / 255
			below := min(position>>8, side-2)
			g.steps[channel][v] = uint64(below*stride)<<32 | uint64(position-below<<8)<<strideBits | uint64(stride)
		}
		stride *= side
	}
	g.nodes = make([]uint64, stride)
	in, out := make([]float64, 4), make([]float64, 4)
	for i := range g.nodes {
		for channel, rest := 0, i; channel < channels; channel, rest = channel+1, rest/side {
			in[channel] = float64(rest%side) / float64(side-1)
		}
		pipeline.TransformGeneral(out, in)
		for lane, v := range out[:3] {
			g.nodes[i] |= uint64(min(max(int(v*255*16+0.5), 0), 255*16)) << (lane * laneBits)
		}
	}
	return g
}

// convert turns RGBA or CMYK pixels into NRGBA. It interpolates in a simplex: from the node below a colour, it walks
// along one axis after another, starting with the axis on which the colour lies farthest.
func (g *grid) convert(pixels []byte) {
	const half = 1 << 11 * (1 + 1<<laneBits + 1<<(2*laneBits))
	for p := pixels; len(p) >= 4; p = p[4:] {
		c, m, y, k := g.steps[0][p[0]], g.steps[1][p[1]], g.steps[2][p[2]], g.steps[3][p[3]] // k is 0 for RGB
		at, rest, sum := uint32((c+m+y+k)>>32), uint32(256), uint64(half)
		for _, step := range descending(uint32(c), uint32(m), uint32(y), uint32(k)) {
			sum += g.nodes[at] * uint64(rest-step>>strideBits)
			at, rest = at+step&(1<<strideBits-1), step>>strideBits
		}
		sum += g.nodes[at] * uint64(rest)
		p[0], p[1], p[2] = byte(sum>>12), byte(sum>>(12+laneBits)), byte(sum>>(12+2*laneBits))
		if g.channels == 4 {
			p[3] = 255
		}
	}
}

func descending(a, b, c, d uint32) [4]uint32 {
	a, b, c, d = max(a, b), min(a, b), max(c, d), min(c, d)
	a, b, c, d = max(a, c), max(b, d), min(a, c), min(b, d)
	return [4]uint32{a, max(b, c), min(b, c), d}
}
