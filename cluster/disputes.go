package cluster

import (
	"maps"
	"slices"
	"time"
)

const (
	// returnsWithin is how long a node may be listed at an old address after a crash. If two
	// addresses have the same name for longer, both nodes are alive.
	returnsWithin = 30 * time.Second
	// disputeLasts is how long a conflict counts after its last sign. Nodes exchange their lists of members more often.
	disputeLasts = 75 * time.Second
)

// dispute is a conflict that was noticed before.
type dispute struct {
	conflict
	since, last time.Time // of its first and its last sign
	logged      bool      // both nodes are alive
}

// NamesUsedTwice returns the sorted names that two living nodes have claimed within about the last minute. Only the
// first of two such nodes is a member.
func (c *Cluster) NamesUsedTwice() (names []string) {
	for name, d := range *c.disputes.Load() {
		if d.logged && c.opts.Now().Sub(d.last) < disputeLasts {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// report records and logs living nodes with the same name. It logs each conflict once, although memberlist
// reports it with every message. A conflict ends when the news list the name at the other address.
func (c *Cluster) report(conflicts map[string]conflict, news map[string]sighting) {
	disputes := maps.Clone(*c.disputes.Load())
	for name, two := range conflicts {
		now, d := c.opts.Now(), disputes[name]
		isNext := d.other != two.other && now.Sub(d.last) >= disputeLasts // a third node at once continues a dispute
		if d.known != two.known || isNext {
			d = dispute{since: now}
		}
		d.conflict = two
		isNew := !d.logged && (two.alive || now.Sub(d.since) >= returnsWithin)
		d.logged, d.last = d.logged || isNew, now
		disputes[name] = d
		if !isNew {
			continue
		}
		c.counters.conflicts.Inc()
		c.opts.Log.Error("two nodes have the same name; the second is ignored until the first is gone for 20 s",
			"name", name, "first", two.known, "second", two.other)
	}
	maps.DeleteFunc(disputes, func(name string, d dispute) bool { return news[name].address == d.other })
	c.disputes.Store(&disputes)
}
