package fastjpeg

// All numbers are integers, so that every machine gives the same pixels. The quantizer and each of the two passes
// multiply by 1<<precision.
const precision = 13

// cN is cos(Nπ/16).
const (
	c1, c2, c3, c4, c5, c6, c7 = 8035, 7568, 6811, 5793, 4551, 3135, 1598
)

// quantizer has the factor for each coefficient, in coded order. It includes the transform's weights (T.81 §A.3.3).
type quantizer [64]int64

// newQuantizer reads 64 steps of width bytes each.
func newQuantizer(b []byte, width int) *quantizer {
	var q quantizer
	for k, at := range zigzag {
		step := int64(b[k*width])
		if width == 2 {
			step = step<<8 | int64(b[2*k+1])
		}
		switch {
		case at == 0:
			q[k] = step << precision / 8
		case at < 8 || at%8 == 0:
			q[k] = step * c4 / 4
		default:
			q[k] = step << precision / 4
		}
	}
	return &q
}

// transform writes the block's pixels and clears it. A smaller inverse DCT of the lowest frequencies gives the block
// at a smaller size.
func (d *blockDecoder) transform(pix []byte, stride int) {
	b := &d.block
	switch d.side {
	case 1:
		pix[0] = level(b[0] << (2 * precision))
	case 2:
		b[0], b[1] = idct2(b[0], b[1])
		b[8], b[9] = idct2(b[8], b[9])
		for x := range 2 {
			p0, p1 := idct2(b[x], b[8+x])
			pix[x], pix[stride+x] = level(p0), level(p1)
		}
		b[1], b[8], b[9] = 0, 0, 0
	case 4:
		for i := 0; i < 32; i += 8 {
			b[i], b[i+1], b[i+2], b[i+3] = idct4(b[i], b[i+1], b[i+2], b[i+3])
		}
		for x := range 4 {
			p0, p1, p2, p3 := idct4(b[x], b[8+x], b[16+x], b[24+x])
			pix[x], pix[stride+x], pix[2*stride+x], pix[3*stride+x] = level(p0), level(p1), level(p2), level(p3)
		}
		clear(b[:32])
	default:
		var turned [64]int64
		idct8(&turned, b)
		idct8(b, &turned)
		for y := range 8 {
			row := pix[y*stride:][:8]
			for x, v := range b[8*y:][:8] {
				row[x] = level(v)
			}
		}
		clear(b[:])
	}
}

func level(v int64) byte {
	const bits = 3 * precision
	return byte(min(max((v+257<<(bits-1))>>bits, 0), 255))
}

func idct2(x0, x1 int64) (int64, int64) { return x0<<precision + c4*x1, x0<<precision - c4*x1 }

func idct4(x0, x1, x2, x3 int64) (_, _, _, _ int64) {
	x0, x2 = x0<<precision, c4*x2
	x1, x3 = c2*x1+c6*x3, c6*x1-c2*x3
	return x0 + x2 + x1, x0 - x2 + x3, x0 - x2 - x3, x0 + x2 - x1
}

// idct8 transforms the rows of src into the columns of dst.
func idct8(dst, src *[64]int64) {
	for i := range 8 {
		x := (*[8]int64)(src[8*i:])
		e0, e1, e2, e3 := idct4(x[0], x[2], x[4], x[6])
		o0 := c1*x[1] + c3*x[3] + c5*x[5] + c7*x[7]
		o1 := c3*x[1] - c7*x[3] - c1*x[5] - c5*x[7]
		o2 := c5*x[1] - c1*x[3] + c7*x[5] + c3*x[7]
		o3 := c7*x[1] - c5*x[3] + c3*x[5] - c1*x[7]
		dst[i], dst[8+i], dst[16+i], dst[24+i] = e0+o0, e1+o1, e2+o2, e3+o3
		dst[56+i], dst[48+i], dst[40+i], dst[32+i] = e0-o0, e1-o1, e2-o2, e3-o3
	}
}
