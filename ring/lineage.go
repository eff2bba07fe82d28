package ring

import (
	"cmp"
	"slices"
	"time"

	"rookery/internal/object"
)

// This file finds the former owners of an extent after the cluster has grown. It needs no history of rings, which a new
// node would not have: a partition's owner at any time was the nearest of the members that were there by then.

// lineageSpan is how long before the newest member the order of members still counts.
const lineageSpan = 48 * time.Hour

// lineages returns the lineage of each partition: its nearest member, then the nearest one that is older, and so on.
// It returns nil if the members have entered in the same second.
func (c *circle) lineages() [][]int32 {
	bySince := func(a, b Member) int { return cmp.Compare(a.Since, b.Since) }
	oldest, newest := slices.MinFunc(c.members, bySince).Since, slices.MaxFunc(c.members, bySince).Since
	enough := max(oldest, newest-int64(lineageSpan.Seconds()))
	if newest <= enough {
		return nil
	}
	all := make([][]int32, partitions)
	for p := range all {
		for m := range c.nearest(p) {
			since := c.members[m].Since
			if n := len(all[p]); n == 0 || since < c.members[all[p][n-1]].Since {
				all[p] = append(all[p], m)
			}
			if since <= enough {
				break
			}
		}
	}
	return all
}

// Predecessors returns the members that have owned an extent after a time, until newer members took it over. The one
// that owned it longest since that time comes first. They are found for the last two days at least.
func (s *Snapshot) Predecessors(key object.Key, extent int64, after time.Time) []string {
	if s.lineages == nil {
		return nil
	}
	type tenure struct {
		name    string
		seconds int64
	}
	var tenures []tenure
	lineage := s.lineages[partitionOf(key, extent)]
	for i := 1; i < len(lineage); i++ {
		m, successor := &s.members[lineage[i]], &s.members[lineage[i-1]]
		if seconds := successor.Since - max(m.Since, after.Unix()); seconds > 0 {
			tenures = append(tenures, tenure{m.Name, seconds})
		}
	}
	slices.SortStableFunc(tenures, func(a, b tenure) int { return cmp.Compare(b.seconds, a.seconds) })
	var names []string
	for _, t := range tenures {
		names = append(names, t.name)
	}
	return names
}
