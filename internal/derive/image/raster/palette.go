package raster

import (
	"cmp"
	"image/color"
	"math"
	"slices"
)

// point is a premultiplied colour and its alpha. Transparent and opaque colours have an alpha so far out that their
// nearest entry is always of their own kind.
type point [4]int32

const (
	transparentAlpha = -1024
	opaqueAlpha      = 1024
)

func pointOf(v uint32) point {
	r, g, b, a := int32(v&255), int32(v>>8&255), int32(v>>16&255), int32(v>>24)
	switch a {
	case 0:
		return point{3: transparentAlpha}
	case 255:
		return point{r, g, b, opaqueAlpha}
	}
	return point{(r*a + 127) / 255, (g*a + 127) / 255, (b*a + 127) / 255, a}
}

func (p point) sum() int32 { return p[0] + p[1] + p[2] + p[3] }

// palette is a list of entries, sorted by their sums.
type palette []point

func (p palette) colors() color.Palette {
	colors := make(color.Palette, len(p))
	for i, entry := range p {
		var c [4]byte
		a := float32(min(entry[3], 255))
		premultiplied{float32(entry[0]) * 255, float32(entry[1]) * 255, float32(entry[2]) * 255, a}.store(c[:])
		colors[i] = color.NRGBA{c[0], c[1], c[2], c[3]}
	}
	return colors
}

// choosePalette splits the colours of src into clusters, the widest first, and returns their means.
func choosePalette(src plane, o QuantizeOptions) palette {
	var clusters []cluster
	for _, points := range sample(src, o) {
		if len(points) > 0 {
			clusters = append(clusters, newCluster(points))
		}
	}
	for len(clusters) < o.Colors {
		worst := 0
		for i := range clusters {
			if clusters[i].spread > clusters[worst].spread {
				worst = i
			}
		}
		if clusters[worst].spread == 0 {
			break
		}
		low, high := clusters[worst].split()
		clusters[worst] = low
		clusters = append(clusters, high)
	}
	entries := make(palette, len(clusters))
	for i, c := range clusters {
		for axis, mean := range c.mean {
			entries[i][axis] = int32(math.Round(mean))
		}
	}
	slices.SortStableFunc(entries, func(a, b point) int { return cmp.Compare(a.sum(), b.sum()) })
	return entries
}

// sample returns about 65,000 pixels of src at most: the transparent, the translucent and the opaque ones.
// A kind that src has is never empty.
func sample(src plane, o QuantizeOptions) (kinds [3][]point) {
	step, skip := uint32(src.w*src.h>>16+1), uint32(0)
	random := uint32(1) // uneven steps, so that a regular pattern cannot hide a colour
	for y := range src.h {
		for p := src.row(y); len(p) >= 4; p = p[4:] {
			v := o.read(p)
			kind := (v>>24 + 253) / 254
			if skip > 0 && len(kinds[kind]) > 0 {
				skip--
				continue
			}
			kinds[kind] = append(kinds[kind], pointOf(v))
			random = random*1664525 + 1013904223
			skip = random >> 8 % (2*step - 1)
		}
	}
	return kinds
}

// cluster is a set of colours that share an entry.
type cluster struct {
	points []point
	mean   [4]float64
	axis   int     // the channel that varies most
	spread float64 // the sum of that channel's squared errors
}

func newCluster(points []point) cluster {
	var sums, squares [4]int64
	for _, p := range points {
		for axis, v := range p {
			sums[axis] += int64(v)
			squares[axis] += int64(v * v)
		}
	}
	c, n := cluster{points: points}, int64(len(points))
	for axis, sum := range sums {
		c.mean[axis] = float64(sum) / float64(n)
		if spread := float64(n*squares[axis]-sum*sum) / float64(n); spread > c.spread {
			c.axis, c.spread = axis, spread
		}
	}
	return c
}

// split divides c, whose spread is not 0, at the mean of its axis.
func (c cluster) split() (low, high cluster) {
	n, limit := 0, int32(c.mean[c.axis])
	for i, p := range c.points {
		if p[c.axis] <= limit {
			c.points[i], c.points[n] = c.points[n], p
			n++
		}
	}
	return newCluster(c.points[:n]), newCluster(c.points[n:])
}

// finder finds the nearest entries of a palette, and remembers recent colours.
type finder struct {
	entries palette
	sums    []int32
	// starts has the first entry whose sum is at least the index plus transparentAlpha.
	starts [3*255 + opaqueAlpha - transparentAlpha + 1]uint16
	recent [1 << 13]struct {
		color uint32
		index byte
	}
}

func newFinder(entries palette) *finder {
	// An unused slot maps colour 0 to entry 0. That is right: the transparent entry has the lowest sum.
	f := &finder{entries: entries}
	for _, entry := range entries {
		f.sums = append(f.sums, entry.sum())
	}
	for i := range f.starts {
		start, _ := slices.BinarySearch(f.sums, int32(i)+transparentAlpha)
		f.starts[i] = uint16(start)
	}
	return f
}

func (f *finder) find(v uint32) byte {
	slot := &f.recent[v*2654435761>>19]
	if slot.color != v {
		slot.color, slot.index = v, f.search(pointOf(v))
	}
	return slot.index
}

// search goes both ways from the entries whose sum is that of p. An entry whose sum differs by d is at least d/2 away.
func (f *finder) search(p point) byte {
	sum := p.sum()
	start := int(f.starts[sum-transparentAlpha])
	best := int64(1) << 40 // the squared distance, and the index in the low byte
	for _, way := range [2]struct{ from, step int }{{start, 1}, {start - 1, -1}} {
		for i := way.from; i >= 0 && i < len(f.sums); i += way.step {
			if d := int64(f.sums[i] - sum); d*d > best>>8*4 {
				break
			}
			e := &f.entries[i]
			r, g, b, a := e[0]-p[0], e[1]-p[1], e[2]-p[2], e[3]-p[3]
			best = min(best, int64(r*r+g*g+b*b+a*a)<<8|int64(i))
		}
	}
	return byte(best)
}
