package forecast

import "math"

// Part counts the misses and the traffic of a group of objects, such as the small ones. Its arrays have one element for
// each simulated capacity in Factors.
type Part struct {
	Misses  [len(Factors)]float64 `json:"misses"`
	Bytes   [len(Factors)]float64 `json:"bytes"`   // of the misses
	Read    float64               `json:"read"`    // bytes that were read from the disk or S3
	Between float64               `json:"between"` // bytes that came from nodes in other zones
}

func (p *Part) add(other *Part, weight float64) {
	for i := range Factors {
		p.Misses[i] += weight * other.Misses[i]
		p.Bytes[i] += weight * other.Bytes[i]
	}
	p.Read += weight * other.Read
	p.Between += weight * other.Between
}

// Cost is what the readers of some objects cause.
type Cost struct {
	Misses  float64
	Bytes   float64 // from S3
	Between float64 // bytes between zones
}

// Spread says, for small objects and for large ones, whether each zone has its own owners (apart). Otherwise all zones
// share the same owners.
type Spread struct{ SmallApart, LargeApart bool }

// Predict returns the cost with another spread than today's. It is the highest that is likely.
func (c *Counts) Predict(zones int, today, other Spread) Cost {
	large := c.Part
	large.add(&c.Small, -1)
	small := c.Small.predict(float64(zones), today.SmallApart, other.SmallApart)
	rest := large.predict(float64(zones), today.LargeApart, other.LargeApart)
	return Cost{small.Misses + rest.Misses, small.Bytes + rest.Bytes, small.Between + rest.Between}
}

// predict says what changes if zones get owners of their own (apart), or no longer have them.
//
// Apart, each zone has its part of the disks for all objects, and its part of the reads. If objects are
// requested independently of each other, a cache misses the same share of fewer reads. But the first read of
// an object in each zone is a miss too. The largest simulated cache shows how many first reads there are.
func (p *Part) predict(zones float64, today, apart bool) Cost {
	first := len(Factors) - 1
	switch {
	case apart == today:
		return Cost{p.Misses[Today], p.Bytes[Today], p.Between}
	case apart:
		return Cost{
			Misses: at(&p.Misses, 1/zones) + (zones-1)*p.Misses[first],
			Bytes:  at(&p.Bytes, 1/zones) + (zones-1)*p.Bytes[first],
		}
	}
	return Cost{Misses: at(&p.Misses, zones), Bytes: at(&p.Bytes, zones), Between: p.Read * (zones - 1) / zones}
}

// at returns a figure for a cache of any size, between those of the simulated ones.
func at(figures *[len(Factors)]float64, factor float64) float64 {
	for i := 1; i < len(Factors); i++ {
		if factor <= Factors[i] {
			part := math.Log(factor/Factors[i-1]) / math.Log(Factors[i]/Factors[i-1])
			return figures[i-1] + max(0, part)*(figures[i]-figures[i-1])
		}
	}
	return figures[len(Factors)-1]
}
