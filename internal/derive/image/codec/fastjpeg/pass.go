package fastjpeg

// pass is one scan of a progressive file: the coefficients from first to last of every block,
// either down to a bit, or only that bit (T.81 §G.1.2).
type pass struct {
	frame       *frame
	components  []*component
	first, last uint
	refines     bool
	bit         int16

	data   []byte // with padding
	end    uint   // in bits
	reader bitReader
	dc     [3]int16
	empty  uint // how many blocks, from the current one on, have no further symbols
}

// decode returns the marker after the scan and what follows it. The marker is 0 after an error.
func (p *pass) decode(rest, buffer []byte) (marker byte, _ []byte) {
	f := p.frame
	across, down := f.units()
	stride := across
	if luma := &f.components[0]; len(p.components) == 1 && p.components[0] == luma {
		// A component that is alone has units of one block, and none that lie outside the image.
		across, down = divideUp(f.width, 8), divideUp(f.height, 8)
	}
	units, interval := across*down, f.restartInterval
	if interval == 0 {
		interval = units
	}
	for first := 0; first < units; first += interval {
		var data []byte
		data, marker, rest = cutInterval(buffer, rest)
		last := min(first+interval, units)
		if last < units && marker != markerRST0+byte(first/interval%8) {
			return 0, nil
		}
		p.data, p.end = data[:len(data)+padding], 8*uint(len(data))
		p.reader, p.dc, p.empty = bitReader{}, [3]int16{}, 0
		for unit := first; unit < last; unit++ {
			if !p.decodeUnit(unit%across, unit/across, stride) {
				return 0, nil
			}
		}
	}
	return marker, rest
}

// decodeUnit takes the number of interleaved units in a row as stride.
func (p *pass) decodeUnit(x, y, stride int) bool {
	if c := p.components[0]; len(p.components) == 1 {
		return p.decodeBlock(0, &c.blocks[y*stride*c.across+x])
	}
	for i, c := range p.components {
		for n := range c.across * c.down {
			row, column := y*c.down+n/c.across, x*c.across+n%c.across
			if !p.decodeBlock(i, &c.blocks[row*stride*c.across+column]) {
				return false
			}
		}
	}
	return true
}

func (p *pass) decodeBlock(i int, block *[64]int16) bool {
	ok := true
	switch c := p.components[i]; {
	case p.first > 0 && p.refines:
		ok = p.refineAC(c.ac, block)
	case p.first > 0:
		ok = p.readAC(c.ac, block)
	case p.refines:
		block[0] |= int16(p.bits(1)) * p.bit
	default:
		s, difference := p.next(c.dc)
		p.dc[i] += difference
		block[0], ok = p.dc[i]*p.bit, s.advance() == 1
	}
	return ok && 8*p.reader.next-p.reader.count <= p.end
}

// next reads a symbol and its value. A symbol that ends blocks sets p.empty.
func (p *pass) next(c *code) (symbol, int16) {
	r := p.reader.fill(p.data)
	s := c.find(r.bits)
	p.reader = r.skip(s)
	if n := s.countBits(); n > 0 || s.advance() == endOfBlock {
		p.empty = 1<<n + p.bits(n)
	}
	return s, int16(s.value(r.bits))
}

func (p *pass) bits(n uint) uint {
	r := p.reader.fill(p.data)
	p.reader = r.skip(symbol(n))
	return uint(r.bits >> (64 - n))
}

func (p *pass) readAC(c *code, block *[64]int16) bool {
	for k := p.first; p.empty == 0; {
		if k > p.last {
			return true
		}
		if s, value := p.next(c); p.empty == 0 {
			if k += s.advance(); k > p.last+1 {
				return false
			}
			block[k-1] = value * p.bit
		}
	}
	p.empty--
	return true
}

func (p *pass) refineAC(c *code, block *[64]int16) bool {
	k := p.first
	for p.empty == 0 {
		if k > p.last {
			return true
		}
		if s, sign := p.next(c); p.empty == 0 {
			if k = p.correct(block, k, s.advance()-1); k > p.last || max(sign, -sign) > 1 {
				return false
			}
			block[k] = sign * p.bit
			k++
		}
	}
	p.correct(block, k, 64)
	p.empty--
	return true
}

// correct passes over a number of zero coefficients from k on, and returns the index of the next.
// It reads one more bit of each other coefficient on the way.
func (p *pass) correct(block *[64]int16, k, zeros uint) uint {
	r := p.reader
	for ; k <= p.last; k++ {
		value := block[k&63]
		if value == 0 {
			if zeros == 0 {
				break
			}
			zeros--
			continue
		}
		if r.count == 0 {
			r = r.fill(p.data)
		}
		block[k&63] += int16(r.bits>>63) * p.bit * (value>>15 | 1)
		r = r.skip(1)
	}
	p.reader = r
	return k
}
