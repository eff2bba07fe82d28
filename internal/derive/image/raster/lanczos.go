package raster

import (
	"encoding/binary"
	"math"
	"slices"
)

// weightBits is the precision of a weight. With a sample's 8 bits, it leaves 2 of 32 for the filter's overshoot.
const weightBits = 22

// taps are the weights of the source pixels, from first on, that make one pixel of the result.
type taps struct {
	first   int
	weights []int32
}

func lanczos(x float64) float64 {
	if x == 0 {
		return 1
	}
	if math.Abs(x) >= 3 {
		return 0
	}
	third := math.Sin(math.Pi * x / 3)
	return 3 * third * third * (3 - 4*third*third) / (math.Pi * math.Pi * x * x) // sin 3t = 3 sin t - 4 sin³ t
}

// lanczosTaps returns the taps of n pixels that cover a span of a line with size pixels. The line's ends repeat.
func lanczosTaps(start, length float64, size, n int) []taps {
	step := length / float64(n)
	scale := min(max(step, 1), float64(size))
	most := min(int(6*scale)+2, size)
	all, store, exact := make([]taps, n), make([]int32, n*most), make([]float64, most)
	for i := range all {
		centre := start + (float64(i)+0.5)*step - 0.5
		low, high := int(math.Ceil(centre-3*scale)), int(math.Floor(centre+3*scale))
		first, last := min(max(low, 0), size-1), min(max(high, 0), size-1)
		clear(exact)
		for x := low; x <= high; x++ {
			exact[min(max(x, first), last)-first] += lanczos((float64(x) - centre) / scale)
		}
		all[i] = fixedTaps(first, exact[:last-first+1], store[i*most:])
	}
	return all
}

// fixedTaps rounds weights into store so that their sum is exactly one, and drops zeros from both ends.
func fixedTaps(first int, exact []float64, store []int32) taps {
	var total, sum float64
	for _, w := range exact {
		total += w
	}
	var given int32
	for i, w := range exact {
		sum += w
		store[i] = int32(math.Round(sum/total*(1<<weightBits))) - given
		given += store[i]
	}
	skip, end := slices.IndexFunc(store, func(w int32) bool { return w != 0 }), len(exact)
	for store[end-1] == 0 {
		end--
	}
	return taps{first + skip, store[skip:end]}
}

// filterStrips resizes eight rows of dst at a time. It filters down the columns, transposes the strip so that the
// same code can filter along the rows, and transposes it back. So it works on 64-bit words, and within the CPU's cache.
func filterStrips(dst, src plane, across, down []taps) {
	if src.w*src.channels < 8 {
		wide := newPlane(8/src.channels, src.h, src.channels)
		for y := range src.h {
			copy(wide.row(y), src.row(y))
		}
		src = wide
	}
	in, out := src.w*src.channels, dst.w*dst.channels
	padded := (max(in, out) + 7) &^ 7
	rows, columns, filtered := make([]byte, 8*padded), make([]byte, 8*padded), make([]byte, 8*padded)
	word := 8 * src.channels
	for top := 0; top < dst.h; top += 8 {
		strip := down[top:min(top+8, dst.h)]
		for y, t := range strip {
			filterRow(rows[y*padded:][:in], src.pix[t.first*src.stride:], src.stride, t.weights)
		}
		for x := 0; x < in; x += 8 {
			transpose(columns[8*x:], 8, rows[x:], padded)
		}
		for x, t := range across {
			filterRow(filtered[x*word:][:word], columns[t.first*word:], word, t.weights)
		}
		for x := 0; x < out; x += 8 {
			transpose(rows[x:], padded, filtered[8*x:], 8)
		}
		for y := range strip {
			copy(dst.row(top+y), rows[y*padded:])
		}
	}
}

// filterRow sets dst, of at least 8 bytes, to the weighted sum of the rows of src.
func filterRow(dst, src []byte, stride int, weights []int32) {
	last := len(dst) - 8
	for x := 0; x < last; x += 8 {
		binary.LittleEndian.PutUint64(dst[x:], filterWord(src[x:], stride, weights))
	}
	binary.LittleEndian.PutUint64(dst[last:], filterWord(src[last:], stride, weights))
}

// filterWord returns the weighted sums of 8 columns. Each accumulator holds two sums of 32 bits. A negative weight
// borrows from the upper sum, but the borrow is repaid by the end, because a bias of 256 keeps every total positive.
func filterWord(src []byte, stride int, weights []int32) uint64 {
	const (
		lanes = 0x000000ff_000000ff
		bias  = (256<<weightBits + 1<<(weightBits-1)) * 0x00000001_00000001
	)
	var a, b, c, d uint64 = bias, bias, bias, bias
	at := 0
	for _, weight := range weights {
		v, w := binary.LittleEndian.Uint64(src[at:at+8:at+8]), uint64(weight)
		a += v & lanes * w
		b += v >> 8 & lanes * w
		c += v >> 16 & lanes * w
		d += v >> 24 & lanes * w
		at += stride
	}
	return clampLanes(a, c) | clampLanes(b, d)<<8
}

// clampLanes turns the biased sums of two accumulators into four bytes, in every other byte of a word.
func clampLanes(low, high uint64) uint64 {
	const tenBits, ones = 0x000003ff_000003ff, 0x0001_0001_0001_0001
	v := low>>weightBits&tenBits | high>>weightBits&tenBits<<16
	return v&(v>>8&ones*0xff) | v>>9&ones*0xff // bit 8 is set from 0 to 255, and bit 9 above
}

// transpose mirrors a block of 8 by 8 bytes at its diagonal.
func transpose(dst []byte, dstStride int, src []byte, srcStride int) {
	const quads, pairs, bytes = 0x00000000_ffffffff, 0x0000ffff_0000ffff, 0x00ff00ff_00ff00ff
	load := func(row int) uint64 { return binary.LittleEndian.Uint64(src[row*srcStride:]) }
	store := func(row int, a, b uint64) {
		a, b = swapBits(a, b, 8, bytes)
		binary.LittleEndian.PutUint64(dst[row*dstStride:], a)
		binary.LittleEndian.PutUint64(dst[(row+1)*dstStride:], b)
	}
	r0, r4 := swapBits(load(0), load(4), 32, quads)
	r1, r5 := swapBits(load(1), load(5), 32, quads)
	r2, r6 := swapBits(load(2), load(6), 32, quads)
	r3, r7 := swapBits(load(3), load(7), 32, quads)
	r0, r2 = swapBits(r0, r2, 16, pairs)
	r1, r3 = swapBits(r1, r3, 16, pairs)
	r4, r6 = swapBits(r4, r6, 16, pairs)
	r5, r7 = swapBits(r5, r7, 16, pairs)
	store(0, r0, r1)
	store(2, r2, r3)
	store(4, r4, r5)
	store(6, r6, r7)
}

// swapBits exchanges the bits of b in mask with the bits of a in mask<<shift.
func swapBits(a, b uint64, shift uint, mask uint64) (uint64, uint64) {
	differ := (a>>shift ^ b) & mask
	return a ^ differ<<shift, b ^ differ
}

// filterAlpha resizes NRGBA pixels, weighting each colour by its alpha. It neither rounds nor clamps before the end:
// premultiplied bytes would lose the colour of faint pixels, and a clamped alpha would leave a bright rim.
func filterAlpha(dst, src plane, across, down []taps) {
	type sum struct{ r, g, b, a int64 }
	line := make([]sum, src.w)
	for y, vertical := range down {
		clear(line)
		for i, weight := range vertical.weights {
			row := src.row(vertical.first + i)
			for x := range line {
				p, s := row[4*x:4*x+4:4*x+4], &line[x]
				if w := int64(weight) * int64(p[3]); w != 0 {
					*s = sum{s.r + w*int64(p[0]), s.g + w*int64(p[1]), s.b + w*int64(p[2]), s.a + w}
				}
			}
		}
		row := dst.row(y)
		for x, horizontal := range across {
			var s sum
			for i, weight := range horizontal.weights {
				p, w := &line[horizontal.first+i], int64(weight)
				s = sum{s.r + w*p.r, s.g + w*p.g, s.b + w*p.b, s.a + w*p.a}
			}
			const unit = 1.0 / (1 << (2 * weightBits))
			total := premultiplied{float32(s.r) * unit, float32(s.g) * unit, float32(s.b) * unit, float32(s.a) * unit}
			total.store(row[4*x:])
		}
	}
}
