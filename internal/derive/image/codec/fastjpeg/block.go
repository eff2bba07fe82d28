package fastjpeg

// zigzag maps the order in which coefficients are coded to their index in a block of 8 by 8, row by row.
var zigzag = func() (order [64]uint8) {
	k := 0
	for diagonal := range 15 {
		for i := max(0, diagonal-7); i <= min(diagonal, 7); i++ {
			row := i
			if diagonal%2 == 0 {
				row = diagonal - i
			}
			order[k] = uint8(8*row + diagonal - row)
			k++
		}
	}
	return order
}()

// blockDecoder reads and transforms one block after another.
type blockDecoder struct {
	side   int  // of a block's pixels
	needed uint // how many coefficients, in coded order, cover the top left square of that side

	data   []byte // with padding
	end    uint   // in bits
	reader bitReader
	dc     [3]int64 // the last value of each component

	block [64]int64
}

func newBlockDecoder(side int) *blockDecoder {
	d := &blockDecoder{side: side}
	for zigzag[d.needed] != uint8(9*(side-1)) {
		d.needed++
	}
	d.needed++
	return d
}

// start begins a restart interval. data has room for the padding.
func (d *blockDecoder) start(data []byte) {
	d.data, d.end, d.reader, d.dc = data[:len(data)+padding], 8*uint(len(data)), bitReader{}, [3]int64{}
}

// read decodes the coefficients of the next block, and reports whether they are valid.
func (d *blockDecoder) read(c *component, dc *int64) bool {
	data, ac := d.data, c.ac
	r := d.reader.fill(data)
	s := c.dc.find(r.bits)
	*dc += s.value(r.bits)
	d.block[0] = *dc * c.quantizer[0]
	r = r.skip(s)
	k := s.advance()
	for k < d.needed {
		r = r.fill(data)
		s = ac.find(r.bits)
		if k += s.advance(); k <= d.needed {
			d.block[zigzag[(k-1)&63]&63] = s.value(r.bits) * c.quantizer[(k-1)&63]
		}
		r = r.skip(s)
	}
	for k < 64 { // Most of the time is spent here.
		r = r.fill(data)
		s = ac.find(r.bits)
		r, k = r.skip(s), k+s.advance()
		if k < 64 {
			s = ac.find(r.bits)
			r, k = r.skip(s), k+s.advance()
		}
	}
	d.reader = r
	return (k == 64 || s.advance() == endOfBlock) && 8*r.next-r.count <= d.end
}
